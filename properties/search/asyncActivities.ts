/**
 * Detects activities that await promises. A simulation is synchronous, so they would never end, and
 * the search would pass without seeing any state behind them.
 */
import { isPromiseLogic } from '../../machines/xstate/xstateInternals.js';
import type { OfferedAttempt } from '../../services/replicated/leader/activities/activityRun.js';
import { attachSearch, type Searchable } from '../../services/replicated/leader/searchHooks.js';
import { logicNameOf } from '../../services/replicated/step/activity.js';

/** Returns the name of an attempt's logic among the `actors` of its machine. */
export function activityNameOf({ pending: { activity } }: OfferedAttempt): string {
  const name = logicNameOf(activity.source);
  // Logic that is written inline has no name, but its invocation has an id.
  return name.startsWith('xstate.') ? activity.id : name;
}

/**
 * Calls `play`, which must pass each state machine through `guard`. Throws afterwards if one of
 * them has started an async activity.
 */
export function rejectingAsyncActivities<T>(play: (guard: <M>(machine: M) => M) => T): T {
  let name: string | undefined;
  const intercept = (attempt: OfferedAttempt): boolean => {
    if (!isPromiseLogic(attempt.logic)) return false;
    name ??= activityNameOf(attempt);
    return true;
  };
  const result = play((machine) => {
    (machine as Partial<Searchable>)[attachSearch]?.({ intercept });
    return machine;
  });
  if (name === undefined) return result;
  throw new TypeError(
    `the activity ${name} is async, so it cannot finish in this search; ` +
      'use assertActorLaws, which runs activities in virtual time',
  );
}
