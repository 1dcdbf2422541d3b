/** Test fixture: machines whose log stays at an earlier feature level. */
import { boundMembers } from '../../platform/sharding/shardable/delegateMembers.js';
import type { Replicated } from '../replicate.js';

export function atLevel<R extends Replicated<any>>(level: number, machines: R): R {
  return new Proxy(machines, {
    apply(target, _, [id, surroundings]) {
      const inner = target(id, surroundings);
      return {
        ...boundMembers(inner),
        elected: () => inner.elected!(level),
        lookAhead: (log: any) => inner.lookAhead!({ ...log, lowestKnownLevel: () => level }),
        lead: (context: any) => inner.lead!({ ...context, level: () => level }),
      };
    },
  });
}
