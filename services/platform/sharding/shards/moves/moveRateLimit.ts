/**
 * Limits the rate at which a group sends shard data. It is a leaky bucket: a move starts only when
 * the bytes of earlier moves have drained. Shards thus stay available during the wait.
 */
import type { Clock } from '../../../../../actors/time/clock.js';

export class MoveRateLimit {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #bytesPerSecond: () => number | undefined;
  #pendingBytes = 0;
  #drainedUntilMs = 0;

  /** `bytesPerSecond` returns the current limit, or undefined if there is none. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, bytesPerSecond: () => number | undefined) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** The size limit for one move, in bytes. It is 250 ms of the rate, which avoids bursts. */
  get moveBytesMax(): number {
    return (this.#bytesPerSecond() ?? Number.POSITIVE_INFINITY) / 4;
  }

  /** Returns the time until the next move may start, in ms. */
  delayMs(): number {
    const bytesPerMs = this.#drain();
    return bytesPerMs === undefined ? 0 : Math.floor(this.#pendingBytes / bytesPerMs);
  }

  record(bytes: number): void {
    this.#drain();
    this.#pendingBytes += bytes;
  }

  /** Subtracts the bytes that drained since the last call. Returns the rate in bytes per ms. */
  #drain(): number | undefined {
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - this.#drainedUntilMs;
    const bytesPerSecond = this.#bytesPerSecond();
    this.#drainedUntilMs = nowMs;
    if (bytesPerSecond === undefined) {
      this.#pendingBytes = 0;
      return undefined;
    }
    this.#pendingBytes = Math.max(0, this.#pendingBytes - (elapsedMs * bytesPerSecond) / 1_000);
    return bytesPerSecond / 1_000;
  }
}
