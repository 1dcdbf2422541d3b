/** Test fixture: machines whose log stays at an earlier feature level. */
import { floorLevel } from '../../../actors/capabilities.js';
import { boundMembers } from '../../platform/sharding/shardable/delegateMembers.js';
import { encodeRelease } from '../model/semanticsVersions.js';
import type { Replicated } from '../replicate.js';

/**
 * Below the floor, the servers only write and apply the entries of calls and timers, to test their
 * replay. The leader runs no activities or other tasks.
 */
export function atLevel<R extends Replicated<any>>(level: number, machines: R): R {
  return new Proxy(machines, {
    apply(target, _, [id, surroundings]) {
      const inner = target(id, surroundings);
      if (level < floorLevel)
        return {
          ...boundMembers(inner),
          elected: () => (level > 1 ? adoptionOf(level) : undefined),
          lead: () => () => {},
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

/** Returns the command with which a release below the floor adopted its rules. */
export function adoptionOf(rules: number): object {
  return { duty: 'upgrade', release: encodeRelease({ release: 0, rules }) };
}
