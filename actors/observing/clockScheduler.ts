/** An RxJS scheduler on a `Clock`, so that time operators follow a virtual clock. */
import type { SchedulerAction, SchedulerLike } from 'rxjs';
import type { Cancel, Clock } from '../time/clock.js';
import { Subscription } from './rxjsImports.js';

/**
 * Returns a scheduler for RxJS time operators, as in `delay(20, scheduler)`. Its `now()` is the
 * clock's monotonic time, like the `atMs` of an RPC.
 */
export function clockScheduler(clock: Pick<Clock, 'monotonicMs' | 'schedule'>): SchedulerLike {
  return {
    now: () => clock.monotonicMs(),
    schedule: <T>(work: Work<T>, delayMs?: number, state?: T) =>
      new ClockAction(clock, work).schedule(state, delayMs),
  };
}

type Work<T> = (this: SchedulerAction<T>, state: T) => void;

/** A scheduled RxJS action. It runs once per call of `schedule`, and may reschedule itself. */
class ClockAction<T> extends Subscription implements SchedulerAction<T> {
  readonly #clock: Pick<Clock, 'schedule'>;
  readonly #work: Work<T>;
  #cancel: Cancel | undefined;

  constructor(clock: Pick<Clock, 'schedule'>, work: Work<T>) {
    super();
    this.#clock = clock;
    this.#work = work;
    this.add(() => this.#cancel?.());
  }

  schedule(state?: T, delayMs = 0): Subscription {
    if (this.closed) return this;
    this.#cancel?.();
    this.#cancel = this.#clock.schedule(Math.max(0, delayMs), () => {
      this.#cancel = undefined;
      this.#work.call(this, state as T);
    });
    return this;
  }
}
