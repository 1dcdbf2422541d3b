/** Measures how long requests take, for metrics. */
import type { Clock } from '../time/clock.js';

export type RequestKind = 'write' | 'read';

/** Receives a request's duration in ms and its outcome, such as `done`, `notDone` or `unknown`. */
export type TimingListener = (kind: RequestKind, outcome: string, ms: number) => void;

type OnOutcome<O> = (outcome: O) => void;

/** Reports request durations to plain listeners. An observable would allocate for each request. */
export class RequestTimer {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #listeners: readonly TimingListener[] = [];

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  listen(listener: TimingListener): () => void {
    this.#listeners = [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  /** Also reports the requests that another timer measures. */
  include(other: RequestTimer): void {
    other.listen((kind, outcome, ms) => {
      for (const listener of this.#listeners) listener(kind, outcome, ms);
    });
  }

  /** Wraps `done` to time the request. Returns `done` unchanged if there are no listeners. */
  time<O extends { readonly type: string }>(kind: RequestKind, done: OnOutcome<O>): OnOutcome<O> {
    if (this.#listeners.length === 0) return done;
    const startedMs = this.#clock.monotonicMs();
    return (outcome) => {
      const ms = this.#clock.monotonicMs() - startedMs;
      for (const listener of this.#listeners) listener(kind, outcome.type, ms);
      done(outcome);
    };
  }
}
