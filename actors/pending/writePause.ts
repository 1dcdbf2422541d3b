/**
 * Lets a leader keep its log unchanged for a moment, so that a backup can capture several groups at
 * one instant. Requests wait in order meanwhile. A pause is not replicated, and no guarantee
 * depends on it: the backup checks afterwards that the log did not grow.
 */
import type { Cancel, Clock } from '../time/clock.js';

/** The longest pause, in ms. It is well below the timeout of a request. */
export const pauseMsMax = 2_000;

export class WritePause {
  readonly #clock: Clock;
  readonly #backupIds = new Set<string>();
  readonly #queuedCallbacks: (() => void)[] = [];
  #cancelTimeout: Cancel | undefined;
  #isDraining = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether requests are paused. If so, a request must be queued instead of run. */
  get isHolding(): boolean {
    return this.#backupIds.size > 0 || this.#isDraining;
  }

  /** Queues `run` until the pause has ended. Queued callbacks run in order. */
  hold(run: () => void): void {
    this.#queuedCallbacks.push(run);
  }

  /** Starts a pause of at most `ms`, or joins the current one without prolonging it. */
  begin(id: string, ms: number): void {
    this.#backupIds.add(id);
    this.#cancelTimeout ??= this.#clock.schedule(Math.min(ms, pauseMsMax), () => this.endAll());
  }

  end(id: string): void {
    if (this.#backupIds.delete(id) && this.#backupIds.size === 0) this.endAll();
  }

  endAll(): void {
    this.#backupIds.clear();
    this.#cancelTimeout?.();
    this.#cancelTimeout = undefined;
    if (this.#isDraining) return;
    this.#isDraining = true;
    try {
      while (this.#queuedCallbacks.length > 0)
        for (const run of this.#queuedCallbacks.splice(0)) run();
    } finally {
      this.#isDraining = false;
    }
  }
}
