/** Test fixture: machines whose log stays at an earlier feature level. */

import type { LeaderCleanup, LeaderContext } from '../../../actors/applying/leaderContext.js';
import { floorLevel } from '../../../actors/capabilities.js';
import { boundMembers } from '../../platform/sharding/shardable/delegateMembers.js';
import type { Instances } from '../instances.js';
import { attachSearch } from '../leader/searchHooks.js';
import { encodeVersions } from '../model/semanticsVersions.js';
import type { Replicated } from '../replicate.js';

/** Below the floor, these servers write a log like an earlier release's, to test its replay. */
export function atLevel<R extends Replicated<any>>(level: number, machines: R): R {
  return new Proxy(machines, {
    apply(target, _, [id, surroundings]) {
      const inner = target(id, surroundings);
      if (level < floorLevel)
        return {
          ...boundMembers(inner),
          elected: () => (level > 1 ? adoptionOf(level) : undefined),
          lead: (context: any) => leadAtAnyLevel(inner as unknown as Instances, context),
          stateReports: { ...boundMembers(inner.stateReports!), holdsReads: () => false },
        };
      return {
        ...boundMembers(inner),
        elected: () => inner.elected!(level),
        lookAhead: (log: any) => inner.lookAhead!({ ...log, lowestKnownLevel: () => level }),
        lead: (context: any) => inner.lead!({ ...context, level: () => level }),
      };
    },
  });
}

/** Runs the leader's tasks at the level that the log has, and never raises that level. */
export function leadAtAnyLevel(instances: Instances, context: LeaderContext<any>): LeaderCleanup {
  const { store } = instances[attachSearch]();
  Object.defineProperty(store, 'isBelowFloor', { value: false, configurable: true });
  const stepDown = instances.lead({
    ...context,
    propose(command, onSettled) {
      if (!('rules' in command)) context.propose(command, onSettled);
    },
  });
  Reflect.deleteProperty(store, 'isBelowFloor');
  return stepDown;
}

/** Returns the command with which a release below the floor adopted its rules. */
export function adoptionOf(level: number): object {
  return { duty: 'upgrade', release: encodeVersions({ release: 0, rules: level }) };
}
