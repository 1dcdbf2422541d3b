/** Waits, with a deadline, for this server to apply a log index. */

import type { ReadDone } from '../pending/readQueue.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';

/** The server to wait for, and the deadline on its monotonic clock. */
export interface ApplyWaitOptions {
  readonly actor: ServerActor;
  readonly clock: Clock;
  readonly deadlineMs: number;
}

/** Calls `done` once: when `index` is applied locally, or with the reason why it was not. */
export function whenAppliedLocally(index: number, options: ApplyWaitOptions, done: ReadDone): void {
  const { actor, clock, deadlineMs } = options;
  if (actor.lastApplied >= index) return done(undefined);
  let cancelTimer: Cancel = () => {};
  const cancelWait = actor.whenApplied(index, (rejection) => {
    cancelTimer();
    done(rejection);
  });
  cancelTimer = clock.schedule(Math.max(0, deadlineMs - clock.monotonicMs()), () => {
    cancelWait();
    done(`this server did not apply index ${index} in time`);
  });
}
