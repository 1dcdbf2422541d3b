/** Waits, with a deadline, for this server to apply a log index. */

import type { ReadDone } from '../pending/readQueue.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';

/** The server to wait for, and the deadline on its monotonic clock. */
export interface Patience {
  readonly actor: ServerActor;
  readonly clock: Clock;
  readonly deadlineMs: number;
}

/** Calls `done` once: when `index` is applied locally, or with the reason why it was not. */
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
    done(`this server did not apply index ${index} in time`);
  });
}
