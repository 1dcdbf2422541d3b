/**
 * Tells an activity that kills its workers (a poison pill) from those that only ran beside it.
 *
 * An activity that has lost two processes is a *suspect*. A worker starts suspects one at a time,
 * each once the previous one has ended or has survived a short probation. After another loss, the
 * suspect that began last goes first. So one that kills at once dies alone from then on, and the
 * attempts of workers that were killed from outside soon run side by side again.
 *
 * An activity may also kill slowly. So the last attempt that `interruptionsMax` allows never shares
 * a worker with another such attempt of its group.
 */
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import type { Activity } from '../../model/state/instance.js';

const suspectLosses = 2;
/** The probation after two losses, and after more, in ms. */
const [firstProbationMs, laterProbationMs] = [250, 1_000];

export function isSuspect(losses: number): boolean {
  return losses >= suspectLosses;
}

/** Returns the number of interruptions that an activity has if its current claim is lost. */
export function lossesOf({ claim, interruptions = 0 }: Activity): number {
  return interruptions + Number(claim !== undefined && !claim.isOffer);
}

/** Sorts the most likely culprit first. */
export function bySuspicion(a: Activity, b: Activity): number {
  return lossesOf(b) - lossesOf(a) || (b.claim?.token ?? 0) - (a.claim?.token ?? 0);
}

interface Probation {
  readonly token: number;
  readonly cancel: Cancel;
  isOver: boolean;
}

export class Probations {
  readonly #clock: Clock;
  readonly #onOver: () => void;
  readonly #byNumber = new Map<number, Probation>();

  constructor(clock: Clock, onOver: () => void) {
    this.#clock = clock;
    this.#onOver = onOver;
  }

  /** Call it for each attempt that has begun on a worker. Idempotent. */
  start({ number, claim, interruptions = 0 }: Activity): void {
    if (!isSuspect(interruptions) || this.#byNumber.get(number)?.token === claim!.token) return;
    this.remove(number);
    const durationMs = interruptions === suspectLosses ? firstProbationMs : laterProbationMs;
    const cancel = this.#clock.schedule(durationMs, () => {
      probation.isOver = true;
      this.#onOver();
    });
    const probation: Probation = { token: claim!.token, cancel, isOver: false };
    this.#byNumber.set(number, probation);
  }

  /** Whether a claimed activity keeps its worker from starting another suspect. */
  isPending({ number, claim, interruptions = 0 }: Activity): boolean {
    const probation = this.#byNumber.get(number);
    return isSuspect(interruptions) && !(probation?.isOver && probation.token === claim!.token);
  }

  remove(number: number): void {
    this.#byNumber.get(number)?.cancel();
    this.#byNumber.delete(number);
  }
}
