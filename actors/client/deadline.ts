/** Makes `timeoutMs` and `signal` cover a whole call that consists of several requests or waits. */
import { RaftError } from '../raftError.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { CallOptions } from './asyncClient.js';

/** The platform's timers fire at once if their delay is longer than this. */
export const timerMsMax = 2 ** 31 - 1;

export class Deadline<O extends CallOptions = CallOptions> {
  readonly #clock: Clock;
  readonly #options: O;
  readonly #endMs: number;

  /** Copies the options. Without `timeoutMs`, each request has its connection's default. */
  constructor(clock: Clock, options: O | undefined) {
    this.#clock = clock;
    this.#options = { ...options } as O;
    const timeoutMs = options?.timeoutMs;
    this.#endMs = timeoutMs === undefined ? Infinity : clock.monotonicMs() + timeoutMs;
  }

  /** Returns the options for the next request. Throws `notDone` if the call is over. */
  nextOptions(): O {
    this.#options.signal?.throwIfAborted();
    if (this.#endMs === Infinity) return this.#options;
    const timeoutMs = this.#remainingMs();
    if (timeoutMs <= 0) throw this.#timeoutError();
    return { ...this.#options, timeoutMs };
  }

  /** Waits for something that has no effect on the cluster, or rejects when the call is over. */
  async wait<T>(promise: Promise<T>): Promise<T> {
    const { signal } = this.#options;
    let abort = (): void => {};
    let cancelTimer: Cancel = () => {};
    const ended = new Promise<never>((_, reject) => {
      const { timeoutMs = Infinity } = this.nextOptions();
      abort = () => reject(signal!.reason);
      signal?.addEventListener('abort', abort);
      const expireAfter = (ms: number): void => {
        cancelTimer = this.#clock.schedule(Math.min(ms, timerMsMax), () =>
          ms > timerMsMax ? expireAfter(ms - timerMsMax) : reject(this.#timeoutError()),
        );
      };
      if (timeoutMs < Infinity) expireAfter(timeoutMs);
    });
    try {
      return await Promise.race([ended, promise]);
    } finally {
      cancelTimer();
      signal?.removeEventListener('abort', abort);
    }
  }

  #remainingMs(): number {
    return Math.ceil(this.#endMs - this.#clock.monotonicMs());
  }

  #timeoutError(): RaftError {
    return new RaftError('RAFT_TIMEOUT', 'notDone', `no result in ${this.#options.timeoutMs} ms`);
  }
}
