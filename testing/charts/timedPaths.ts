/**
 * Lets time pass between the events of a path, to test a system's deadlines.
 *
 * A timed path waits until just before each timer, to reveal a deadline that is too early. It also
 * waits before ordinary events, to reveal a timer that is wrongly restarted or kept. At its end it
 * fires the remaining timers and waits longer than any delay, to reveal an uncancelled timer.
 */
import type { EventObject } from 'xstate';
import type { PathStep } from './explore.js';
import type { Model, ModelState } from './model/model.js';
import { PathFailed } from './pathFailedError.js';
import {
  type AnySut,
  allowUnhandled,
  type RunOptions,
  runAndStop,
  waitEvent,
  waitOf,
  withoutStoppedWarning,
} from './systemUnderTest.js';

export interface TimingOptions {
  /** Whether time passes between events, to test deadlines (default true). */
  readonly timing?: boolean;
  /**
   * How early a timer may fire without failing the test, in ms (default 0). Set it if the system's
   * clock also advances while it handles an event.
   */
  readonly toleranceMs?: number;
}

/** One step of a timed path. Without an event, the step fires the next timer. */
export interface TimedMove {
  readonly event?: EventObject | undefined;
  /** How long to wait before the event, as a fraction (0 to 1) of the time until the next timer. */
  readonly wait: number;
  /** If this returns false for the state after the step, the remaining moves are dropped. */
  readonly isExpected?: (state: ModelState) => boolean;
}

/** The most timers that fire after a path's last move. A periodic timer would never end. */
const finalTimersMax = 4;

/** Returns the most calls of `send` on a timed path that passes. Each wait takes two. */
export const timedSendsMax = (moveCount: number): number => 3 * (moveCount + finalTimersMax);

/** How often a wait is doubled before the system counts as ignoring waits. */
const doublingsMax = 8;

/** Replays `moves` with waits between them. Returns the states that the machine went through. */
export function replayTimed(
  model: Model,
  moves: readonly TimedMove[],
  system: AnySut,
  options: TimingOptions & RunOptions,
): Promise<readonly ModelState[]> {
  return runAndStop(system, options, async (sut) => {
    if (system.lacksClock === true) {
      system.doubts.add(
        'deadlines',
        'deadlines were not tested; add `wait` beside `events`, or set `timing: false`',
      );
      return [model.initialState()];
    }
    const replay = new TimedReplay(model, sut, options.toleranceMs);
    try {
      await replay.run(moves);
    } catch (cause) {
      throw new PathFailed(
        replay.sentEvents,
        cause,
        replay.states.at(-1)?.snapshot,
        replay.entries,
      );
    }
    if (replay.cannotWait && options.signal?.aborted !== true) {
      system.doubts.add(
        'deadlines',
        'some deadlines were not tested, because `send` does not let exactly `afterMs` pass ' +
          'for every event; change `send`, or set `timing: false`',
      );
    }
    return replay.states;
  });
}

/** Whether a timer is armed anywhere on a path. */
export function hasTimers(states: readonly ModelState[]): boolean {
  return states.some(({ clock }) => clock.timers.length > 0);
}

/** Returns the steps of a path with waits added. The final event is sent as late as possible. */
export function movesWithWaits(
  steps: readonly PathStep[],
  keyOf: (state: ModelState) => string,
): readonly TimedMove[] {
  return steps.map((step, index) => ({
    event: step.isTimer ? undefined : step.event,
    wait: index === steps.length - 1 ? 1 : 0.5,
    isExpected: (state) => keyOf(state) === keyOf(step),
  }));
}

class TimedReplay {
  readonly sentEvents: EventObject[] = [];
  /** The same events, in the form that `testEvents` replays. */
  readonly entries: EventObject[] = [];
  readonly states: ModelState[] = [];
  readonly #model: Model;
  readonly #sut: AnySut;
  readonly #toleranceMs: number;
  #state: ModelState;
  /** Time that the system refused to wait via `waitEvent`. It is added to the next `afterMs`. */
  #deferredWaitMs = 0;
  /** The total of all waits so far. */
  #waitedMs = 0;
  #longestDelayMs = 0;
  /** The latest due time of any timer so far, including cancelled ones. */
  #latestDueMs = 0;
  /** Set if the system cannot let time pass without firing a timer. The path then ends. */
  cannotWait = false;

  constructor(model: Model, sut: AnySut, toleranceMs = 0) {
    this.#model = model;
    this.#sut = sut;
    this.#toleranceMs = toleranceMs;
    this.#state = model.initialState();
  }

  async run(moves: readonly TimedMove[]): Promise<void> {
    this.#enter(this.#state);
    await this.#check();
    for (const { event, wait, isExpected } of moves) {
      if (this.#state.snapshot.status !== 'active') break;
      await (event === undefined ? this.#fireTimer() : this.#sendEvent(event, wait));
      if (this.cannotWait) return;
      if (isExpected?.(this.#state) === false) break;
    }
    await this.#outlastTimers();
  }

  /** Lets time pass beyond every deadline of the path, so that an uncancelled timer fires. */
  async #outlastTimers(): Promise<void> {
    const untilMs = this.#latestDueMs;
    for (let fired = 0; fired < finalTimersMax && !this.cannotWait; fired++) {
      const { snapshot, clock } = this.#state;
      if (snapshot.status !== 'active' || clock.timers.length === 0)
        return this.#wait(2 * this.#longestDelayMs);
      if (fired > 0 && clock.nowMs >= untilMs) return;
      await this.#fireTimer();
    }
  }

  async #sendEvent(event: EventObject, waitFraction: number): Promise<void> {
    if (!this.#model.canReceive(this.#state, event)) return;
    await this.#wait(Math.floor(waitFraction * this.#safeWaitMs()));
    if (!this.cannotWait) await this.#step(event, this.#model.step(this.#state, event));
  }

  async #fireTimer(): Promise<void> {
    const [timer] = this.#state.clock.timers;
    if (timer === undefined) return;
    await this.#wait(this.#safeWaitMs());
    if (this.cannotWait) return;
    const before = this.#state;
    const next = this.#model.fireNextTimer(before);
    try {
      await this.#step(timer.event, next);
    } catch (error) {
      this.cannotWait = await this.#ignoresWaits(timer.event, before);
      if (!this.cannotWait) throw error;
    }
  }

  /** Returns how long the system can wait without reaching a deadline. */
  #safeWaitMs(): number {
    const { nowMs, timers } = this.#state.clock;
    // With no timer pending, wait only briefly. A wrongly uncancelled timer must not expire yet,
    // because its expiry could go unnoticed.
    if (timers.length === 0) return Math.max(2, this.#longestDelayMs / 4);
    const safeMs = timers.reduce(
      (min, { dueMs }) => Math.min(min, dueMs - 1 - this.#toleranceMs),
      Number.POSITIVE_INFINITY,
    );
    return Math.floor(safeMs - nowMs);
  }

  /** Lets time pass, and checks that nothing has changed. */
  async #wait(ms: number): Promise<void> {
    if (ms <= 0) return;
    // First try a 0 ms wait, to detect systems that reject `waitEvent` or fire a timer on it.
    const isAccepted = await succeeds(() => this.#send(waitEvent, 0));
    this.cannotWait = !(await succeeds(() => this.#check()));
    if (this.cannotWait) return;
    const { clock } = this.#state;
    this.#state = { ...this.#state, clock: { ...clock, nowMs: clock.nowMs + ms } };
    this.#waitedMs += ms;
    this.sentEvents.push({ type: `wait ${ms} ms` });
    this.entries.push(waitOf(ms));
    if (!isAccepted) this.#deferredWaitMs += ms;
    else await this.#send(waitEvent, ms);
    await this.#check();
  }

  /**
   * Whether a timer failed to fire only because the system ignores `afterMs` except on timer
   * events. Such a system stays in the state `before` however long a plain wait is, and catches up
   * when `timerEvent` carries the time. A system with a late deadline moves during a plain wait.
   */
  async #ignoresWaits(timerEvent: EventObject, before: ModelState): Promise<boolean> {
    if (this.#waitedMs === 0) return false;
    for (let doublings = 0; doublings <= doublingsMax; doublings++) {
      await succeeds(() => this.#send(waitEvent, this.#waitedMs * 2 ** doublings));
      if (!(await succeeds(() => this.#sut.check(before.snapshot)))) return false;
    }
    return succeeds(async () => {
      await this.#send(timerEvent, this.#waitedMs);
      await this.#check();
    });
  }

  async #step(event: EventObject, next: ModelState): Promise<void> {
    const afterMs = this.#deferredWaitMs + next.clock.nowMs - this.#state.clock.nowMs;
    this.#deferredWaitMs = 0;
    this.sentEvents.push(event);
    this.entries.push(event);
    this.#enter(next);
    await allowUnhandled(this.#send(event, afterMs), next);
    await this.#check();
  }

  #enter(state: ModelState): void {
    this.#state = state;
    this.states.push(state);
    for (const { delayMs, dueMs } of state.clock.timers) {
      this.#longestDelayMs = Math.max(this.#longestDelayMs, delayMs);
      this.#latestDueMs = Math.max(this.#latestDueMs, dueMs);
    }
  }

  #send(event: EventObject, afterMs: number): unknown {
    const send = () => this.#sut.send(event, { afterMs }, this.#state.snapshot);
    return event === waitEvent ? withoutStoppedWarning(event, send) : send();
  }

  #check(): unknown {
    return this.#sut.check(this.#state.snapshot);
  }
}

async function succeeds(run: () => unknown): Promise<boolean> {
  try {
    await run();
    return true;
  } catch {
    return false;
  }
}
