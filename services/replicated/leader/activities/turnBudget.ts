/**
 * Spreads work on many tasks over turns of the event loop, so that it delays no heartbeat.
 *
 * The budget is renewed only once it is used up, so a leader with little work schedules nothing.
 * One turn can therefore do the rest of one slice and the whole of the next, but no more.
 */
import type { Clock } from '../../../../actors/time/clock.js';
import { limits } from '../../model/limits.js';

export class TurnBudget {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #resume: () => void;
  #spent = 0;
  #isRenewing = false;

  /** `resume` is called in the turn after one in which the budget did not suffice. */
  constructor(clock: Pick<Clock, 'defer'>, resume: () => void) {
    this.#clock = clock;
    this.#resume = resume;
  }

  /** Returns how many of `count` tasks may be handled now. */
  take(count: number): number {
    const granted = Math.min(count, Math.max(0, limits.tasksPerSliceMax - this.#spent));
    this.#spent += granted;
    if (granted === count || this.#isRenewing) return granted;
    this.#isRenewing = true;
    this.#clock.defer(() => {
      [this.#spent, this.#isRenewing] = [0, false];
      this.#resume();
    });
    return granted;
  }
}
