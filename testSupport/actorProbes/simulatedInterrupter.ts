/** The interrupter of a simulated server. Machines call `burn` in place of real computation. */
import type { Interrupter } from '../../services/replicated/sandbox/interrupter.js';

export interface SimulatedInterrupterOptions {
  /** The processor time that this server needs for 1 ms of work, in ms. Default: 1. */
  readonly slowness?: number;
  /** If set, the server loses its processor for 300 ms at every this many readings of the clock. */
  readonly stallEvery?: number;
  /** Returns the time that a step takes besides what it burns, in ms. */
  readonly stepMs?: () => number;
  /** Receives the time that a step has just taken, in ms. */
  readonly onWork?: (ms: number) => void;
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
  stepCount = 0;
  interruptionCount = 0;
  readonly #options: SimulatedInterrupterOptions;
  #nowMs = 0;
  #readingCount = 0;
  /** The processor time that the current step has left, in ms. Negative once it is interrupted. */
  #remainingMs = 0;

  constructor(options: SimulatedInterrupterOptions = {}) {
    this.#options = options;
  }

  run(work: () => void): boolean {
    this.#remainingMs = 0;
    // oxlint-disable-next-line typescript/no-this-alias -- `burn` needs the current server
    running = this;
    try {
      work();
    } catch (error) {
      if (error !== interruption) throw error;
    } finally {
      running = undefined;
    }
    if (this.#remainingMs < 0) this.interruptionCount++;
    return this.#remainingMs >= 0;
  }

  beginStep(limitMs: number): void {
    this.stepCount++;
    this.#remainingMs = limitMs;
    this.#pass(this.#options.stepMs?.() ?? 0);
  }

  endStep(): void {
    if (this.#remainingMs < 0) throw interruption;
  }

  nowMs(): number {
    if (++this.#readingCount % (this.#options.stallEvery ?? Number.NaN) === 0) this.#nowMs += 300;
    return this.#nowMs;
  }

  use(ms: number): void {
    const usedMs = ms * (this.#options.slowness ?? 1);
    this.#pass(Math.max(0, Math.min(usedMs, this.#remainingMs)));
    this.#remainingMs -= usedMs;
    this.endStep();
  }

  #pass(ms: number): void {
    this.#nowMs += ms;
    if (ms > 0) this.#options.onWork?.(ms);
  }
}
