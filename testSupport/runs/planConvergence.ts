/** Checks that after the faults, no group keeps shards that its plan assigns to another group. */

import { NewestShardStatuses, type ShardView } from '../../properties/laws/shards/moveLaws.js';
import { clipRanges } from '../../services/platform/sharding/shardable/shardRanges.js';
import {
  incarnationsOf,
  lastRecoveryOf,
  pendingRecoveryOf,
} from '../../services/platform/sharding/shards/shardConfiguration.js';
import type { GroupsLaw } from '../../sim/groups/groupsLaw.js';

export function planConvergence(view: ShardView): GroupsLaw {
  return {
    name: 'The Plan Becomes True',
    sentence: 'Once the faults are over, every shard is in the group that the plan assigns it to.',
    watch() {
      const sometimes = {
        'every shard was where the plan had it': 0,
        'a group that left became empty': 0,
        'what a lost group had was found out': 0,
      };
      const states = new NewestShardStatuses(view);
      return {
        sometimes,
        appliedIn: (applied) => void states.record(applied),
        isWaiting: () => findMismatch(states) !== undefined,
        allLeftAlone() {
          const mismatch = findMismatch(states);
          const plans = states.all.map(([, { plan }]) => plan);
          if (mismatch !== undefined || plans.every(({ number }) => number === 0)) return mismatch;
          sometimes['every shard was where the plan had it']++;
          if (plans.some((plan) => incarnationsOf(plan) !== undefined)) {
            sometimes['a group that left became empty']++;
          }
          if (plans.some((plan) => lastRecoveryOf(plan) !== undefined)) {
            sometimes['what a lost group had was found out']++;
          }
          return undefined;
        },
      };
    },
  };
}

function findMismatch(states: NewestShardStatuses): string | undefined {
  for (const [group, { owned, plan }] of states.all) {
    if (pendingRecoveryOf(plan) !== undefined)
      return `${group} is still waiting to learn what other groups own`;
    const foreignRanges = plan.ranges.filter((range) => range.group !== group);
    const [misplacedRange] = owned.flatMap((range) => clipRanges(foreignRanges, range));
    if (misplacedRange === undefined || Object.hasOwn(plan.lost ?? {}, group)) continue;
    const { first, last, group: to } = misplacedRange;
    return `shards ${first} to ${last} are in ${group}, but belong in ${to}`;
  }
  return undefined;
}
