/** Measures how long requests take, for metrics. */
import type { Clock } from '../time/clock.js';
import { type Observable, Subject } from './rxjsImports.js';

export interface RequestTiming {
  readonly kind: 'write' | 'read';
  /** The `type` of the request's outcome, such as `done`, `notDone` or `unknown`. */
  readonly outcome: string;
  readonly ms: number;
}

type OnOutcome<O> = (outcome: O) => void;

export class RequestTimer {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timings = new Subject<RequestTiming>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  get timings$(): Observable<RequestTiming> {
    return this.#timings;
  }

  /** Starts timing a request, and returns its callback. Returns `done` without a subscriber. */
  time<O extends { readonly type: string }>(
    kind: RequestTiming['kind'],
    done: OnOutcome<O>,
  ): OnOutcome<O> {
    if (!this.#timings.observed) return done;
    const startedMs = this.#clock.monotonicMs();
    return (outcome) => {
      const ms = this.#clock.monotonicMs() - startedMs;
      this.#timings.next({ kind, outcome: outcome.type, ms });
      done(outcome);
    };
  }
}
