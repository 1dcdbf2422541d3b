/** Waits for the state of this server to have come to an index, but not for ever. */

import type { ReadDone } from '../pending/readQueue.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';

/** Who waits, and until when, monotonic ms. */
export interface Patience {
  readonly actor: ServerActor;
  readonly clock: Clock;
  readonly deadlineMs: number;
}

/** Calls `done` once: when `index` is applied here, or with why it is not. */
export function whenAppliedHere(index: number, patience: Patience, done: ReadDone): void {
  const { actor, clock, deadlineMs } = patience;
  if (actor.lastApplied >= index) return done(undefined);
  let cancel: Cancel = () => {};
  const forget = actor.whenApplied(index, (refusal) => {
    cancel();
    done(refusal);
  });
  cancel = clock.schedule(Math.max(0, deadlineMs - clock.monotonicMs()), () => {
    forget();
    done(`this server has not come to index ${index} in time`);
  });
}
