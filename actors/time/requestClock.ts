/**
 * The clock of request timeouts. It stands still while the server applies one long entry in slices.
 *
 * Such an entry is committed and its work is bounded, so its own request and those behind it will
 * get their results. A timeout would only turn them into unknown outcomes.
 */
import type { Cancel, Clock } from './clock.js';

export type TimeoutClock = Pick<Clock, 'monotonicMs' | 'schedule'>;

/** While the clock stands still, a due timer checks it no more often than this, in ms. */
const recheckMsMin = 20;

export class RequestClock implements TimeoutClock {
  readonly #clock: TimeoutClock;
  /** The total length of the pauses that have ended, in ms. */
  #pausedMs = 0;
  /** This clock's time, while it stands still. */
  #frozenMs: number | undefined;

  constructor(clock: TimeoutClock) {
    this.#clock = clock;
  }

  monotonicMs(): number {
    return this.#frozenMs ?? this.#clock.monotonicMs() - this.#pausedMs;
  }

  get isPaused(): boolean {
    return this.#frozenMs !== undefined;
  }

  setPaused(isPaused: boolean): void {
    if (isPaused) this.#frozenMs ??= this.monotonicMs();
    else if (this.#frozenMs !== undefined) {
      this.#pausedMs = this.#clock.monotonicMs() - this.#frozenMs;
      this.#frozenMs = undefined;
    }
  }

  schedule(delayMs: number, run: () => void): Cancel {
    const dueMs = this.monotonicMs() + delayMs;
    const pausedMs = this.#pausedMs;
    const check = (): void => {
      const hasPaused = this.#frozenMs !== undefined || this.#pausedMs !== pausedMs;
      const remainingMs = dueMs - this.monotonicMs();
      if (!hasPaused || remainingMs <= 0) run();
      else cancel = this.#clock.schedule(Math.max(remainingMs, recheckMsMin), check);
    };
    let cancel = this.#clock.schedule(delayMs, check);
    return () => cancel();
  }
}
