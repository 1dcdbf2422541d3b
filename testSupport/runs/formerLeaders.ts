/** The invariant Former Leaders Stop: the work of a `lead` hook ends with its leadership. */
import type { LeaderCleanup, LeaderContext } from '../../actors/applying/leaderContext.js';
import { boundMembers } from '../../services/platform/sharding/shardable/delegateMembers.js';
import { Violated } from './programChecks.js';

/** Calls `lead`, and reports each timer that its cleanup has left and that then proposes. */
export function leadChecked<C>(
  context: LeaderContext<C>,
  lead: (context: LeaderContext<C>) => LeaderCleanup | undefined,
  fail: (violation: Violated) => void,
): LeaderCleanup {
  let [hasEnded, isInLateTimer] = [false, false];
  const schedule = (ms: number, run: () => void) =>
    context.clock.schedule(ms, () => {
      isInLateTimer = hasEnded;
      run();
      isInLateTimer = false;
    });
  const cleanup = lead({
    ...context,
    clock: { ...boundMembers(context.clock), schedule },
    propose(command, onSettled) {
      if (isInLateTimer)
        fail(new Violated('Former Leaders Stop', `a timer proposes ${JSON.stringify(command)}`));
      context.propose(command, onSettled);
    },
  });
  return () => {
    cleanup?.();
    hasEnded = true;
  };
}
