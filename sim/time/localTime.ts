/** The clocks of one host: a monotonic clock that can drift, and a wall clock that can jump. */
import type { Clock } from '../../actors/time/clock.js';
import type { VirtualClock } from './virtualClock.js';

/** The wall-clock time at which every simulation starts: 2020-01-01. */
export const epochMs = 1_577_836_800_000;

/** An active clock fault. `amount` returns its current size: ms for a jump, percent for drift. */
interface ClockFault {
  readonly amount: () => number;
  readonly mattered: () => void;
}

export class LocalTime {
  /** @internal Called when a drift has begun or ended. */
  onRateChange: (() => void) | undefined;
  readonly #clock: VirtualClock;
  /** The speed of the local clock, in local ms per virtual ms. */
  #rate = 1;
  /** The virtual and the local time of the last rate change, in ms. */
  #rateChangeVirtualMs = 0;
  #rateChangeLocalMs = 0;
  readonly #drifts = new Set<ClockFault>();
  readonly #jumps = new Set<ClockFault>();
  readonly #loads = new Set<ClockFault>();
  /** The virtual time at which the step that takes time ends, in ms. */
  #busyUntilMs = 0;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  get monotonicMs(): number {
    return this.#rateChangeLocalMs + (this.#virtualMs - this.#rateChangeVirtualMs) * this.#rate;
  }

  get #virtualMs(): number {
    return Math.max(this.#clock.nowMs, this.#busyUntilMs);
  }

  /**
   * Lets the current step take time: the rest of it runs with the clocks of the virtual time
   * `endMs`. The caller must pause the process until then.
   */
  stayBusyUntil(endMs: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, endMs);
  }

  /** Adds runnable tasks to each processor. Returns a function that removes them. */
  addLoad(tasks: number, onEffect: () => void): () => void {
    const load = { amount: () => tasks, mattered: onEffect };
    this.#loads.add(load);
    return () => this.#loads.delete(load);
  }

  /** Returns the number of runnable tasks per processor. */
  measureLoad(): number {
    let tasks = 0;
    for (const { amount, mattered: onEffect } of this.#loads) {
      tasks += amount();
      onEffect();
    }
    return tasks;
  }

  get wallMs(): number {
    let ms = epochMs + Math.floor(this.monotonicMs);
    for (const { amount, mattered: onEffect } of this.#jumps) {
      const jumpMs = amount();
      ms += jumpMs;
      if (jumpMs !== 0) onEffect();
    }
    return ms;
  }

  /** Shifts the wall clock by `ms`. Returns a function that undoes the shift. */
  jump(ms: number, onEffect: () => void): () => void {
    return this.#addJump({ amount: () => ms, mattered: onEffect });
  }

  /** Moves both clocks forward for good. Timers follow, so those that are overdue fire next. */
  skip(ms: number): void {
    this.#rateChangeLocalMs += ms;
    this.#clock.bringForward(this, ms / this.#rate);
  }

  /** Alternately shifts the wall clock by `ms` and back, every `everyMs`. */
  strobe(ms: number, everyMs: number, onEffect: () => void): () => void {
    const startMs = this.#clock.nowMs;
    const isAhead = () => Math.floor((this.#clock.nowMs - startMs) / everyMs) % 2 === 0;
    return this.#addJump({ amount: () => (isAhead() ? ms : 0), mattered: onEffect });
  }

  /** Changes the clock's rate by `percent`. Returns a function that ends the drift. */
  drift(percent: number, onEffect: () => void): () => void {
    const drift = { amount: () => percent, mattered: onEffect };
    this.#drifts.add(drift);
    this.#updateRate();
    return () => {
      this.#drifts.delete(drift);
      this.#updateRate();
    };
  }

  /** Converts a local duration to virtual ms. Rounds up to 1/1,024 ms, so time always advances. */
  toVirtualMs(ms: number): number {
    for (const { amount, mattered: onEffect } of this.#drifts) if (amount() !== 0) onEffect();
    return this.#virtualMs - this.#clock.nowMs + Math.ceil((ms / this.#rate) * 1_024) / 1_024;
  }

  #updateRate(): void {
    this.#rateChangeLocalMs = this.monotonicMs;
    this.#rateChangeVirtualMs = this.#virtualMs;
    this.#rate = 1;
    for (const { amount } of this.#drifts) this.#rate *= 1 + amount() / 100;
    this.onRateChange?.();
  }

  #addJump(jump: ClockFault): () => void {
    this.#jumps.add(jump);
    return () => this.#jumps.delete(jump);
  }
}

export interface ClockedProcess {
  /** Whether the process is alive. The timers of a dead process do not fire. */
  readonly isAlive: () => boolean;
  /** Runs a due timer as soon as the process is able to. */
  readonly wake: (run: () => void) => void;
  /** Delay of work deferred to the next event-loop tick, in virtual ms. Default 0. */
  readonly turnMs?: number | undefined;
}

/** Returns a process's `Clock`: the host's local time, and timers that die with the process. */
export function processClock(
  clock: VirtualClock,
  time: LocalTime,
  { isAlive, wake, turnMs = 0 }: ClockedProcess,
): Clock {
  const scheduleIfAlive = (ms: number, run: () => void) =>
    clock.schedule(ms, () => {
      if (isAlive()) wake(run);
    });
  return {
    monotonicMs: () => time.monotonicMs,
    wallMs: () => time.wallMs,
    schedule: (ms, run) => {
      let isCancelled = false;
      const timer = scheduleIfAlive(time.toVirtualMs(ms), () => isCancelled || run());
      timer.owner = time;
      return () => {
        isCancelled = true;
        timer.run = undefined;
      };
    },
    crowd: () => time.measureLoad(),
    defer: (run) => scheduleIfAlive(turnMs, run),
  };
}
