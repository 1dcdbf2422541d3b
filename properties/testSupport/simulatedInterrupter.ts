/** The interrupter of a simulated server. Machines call `burn` in place of real computation. */
import type { Interrupter } from '../../services/replicated/timeouts/interrupter.js';

export interface SimulatedInterrupterOptions {
  /** The processor time that this server needs for 1 ms of work, in ms. Default: 1. */
  readonly slowness?: number;
  /** If set, the server loses its processor for 300 ms at every this many readings of the clock. */
  readonly stallEvery?: number;
}

/** Stands for an interruption. Unlike a real one it can be caught, so it is thrown repeatedly. */
const interruption = new Error('interrupted');

let running: SimulatedInterrupter | undefined;

/** Uses `ms` of simulated processor time. Throws if no timeout would end an endless computation. */
export function burn(ms: number): void {
  if (running === undefined) throw new Error('a step runs outside the interrupter');
  running.use(ms);
}

export class SimulatedInterrupter implements Interrupter {
  runCount = 0;
  /** The number of runs that had a timeout. */
  timeoutCount = 0;
  interruptionCount = 0;
  readonly #options: SimulatedInterrupterOptions;
  #nowMs = 0;
  #usedMs = 0;
  #readingCount = 0;
  #deadlineMs = Number.POSITIVE_INFINITY;

  constructor(options: SimulatedInterrupterOptions = {}) {
    this.#options = options;
  }

  run(work: () => void, timeoutMs: number): boolean {
    this.runCount++;
    if (Number.isFinite(timeoutMs)) this.timeoutCount++;
    this.#deadlineMs = this.#nowMs + timeoutMs;
    // oxlint-disable-next-line typescript/no-this-alias -- `burn` needs the current server
    running = this;
    try {
      work();
      return true;
    } catch (error) {
      if (error !== interruption) throw error;
      this.interruptionCount++;
      return false;
    } finally {
      running = undefined;
      this.#deadlineMs = Number.POSITIVE_INFINITY;
    }
  }

  nowMs(): number {
    if (++this.#readingCount % (this.#options.stallEvery ?? Number.NaN) === 0) this.#nowMs += 300;
    if (this.#nowMs >= this.#deadlineMs) throw interruption;
    return this.#nowMs;
  }

  usedMs(): number {
    return this.#usedMs;
  }

  use(ms: number): void {
    const { slowness = 1 } = this.#options;
    const usedMs = Math.max(0, Math.min(ms * slowness, this.#deadlineMs - this.#nowMs));
    this.#usedMs += usedMs;
    this.#nowMs =
      usedMs < ms * slowness ? Math.max(this.#nowMs, this.#deadlineMs) : this.#nowMs + usedMs;
    if (this.#nowMs >= this.#deadlineMs) throw interruption;
  }
}
