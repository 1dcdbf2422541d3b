/** Checks that after the faults, no group keeps shards that its plan assigns to another group. */
import { clipRanges } from '../../../services/shardable/shardRanges.js';
import type { ShardedStateMachine } from '../../../services/shards/sharded.js';
import type { ShardStatus } from '../../../services/shards/shardStatus.js';
import type { AppliedInGroup, GroupsLaw, GroupsWatch } from '../../../sim/groups/groupsLaw.js';

export const planConvergence: GroupsLaw = {
  name: 'The Plan Becomes True',
  sentence: 'Once the faults are over, every shard is in the group that the plan assigns it to.',
  watch: () => new PlanConvergenceWatch(),
};

type Machine = ShardedStateMachine<any, any, any, any>;

class PlanConvergenceWatch implements GroupsWatch {
  readonly sometimes = {
    'every shard was where the plan had it': 0,
    'a group that left became empty': 0,
    'what a lost group had was found out': 0,
  };
  /** The newest status of each group, and its applied index. */
  readonly #groups = new Map<string, { readonly index: number; readonly status: ShardStatus }>();

  appliedIn({ group, index, machine }: AppliedInGroup): undefined {
    if (index <= (this.#groups.get(group)?.index ?? 0)) return;
    this.#groups.set(group, { index, status: (machine as Machine).shardStatus() });
  }

  isWaiting(): boolean {
    return this.#findMismatch() !== undefined;
  }

  allLeftAlone(): string | undefined {
    const mismatch = this.#findMismatch();
    const plans = [...this.#groups.values()].map(({ status }) => status.plan);
    if (mismatch !== undefined || plans.every(({ number }) => number === 0)) return mismatch;
    this.sometimes['every shard was where the plan had it']++;
    if (plans.some(({ emptied }) => emptied !== undefined)) {
      this.sometimes['a group that left became empty']++;
    }
    if (plans.some(({ anew }) => anew !== undefined)) {
      this.sometimes['what a lost group had was found out']++;
    }
    return undefined;
  }

  #findMismatch(): string | undefined {
    for (const [group, { status }] of this.#groups) {
      const { owned, plan } = status;
      if (plan.seeking !== undefined)
        return `${group} is still waiting to learn what other groups own`;
      const foreignRanges = plan.ranges.filter((range) => range.group !== group);
      const [misplacedRange] = owned.flatMap((range) => clipRanges(foreignRanges, range));
      if (misplacedRange === undefined || Object.hasOwn(plan.lost ?? {}, group)) continue;
      const { first, last, group: to } = misplacedRange;
      return `shards ${first} to ${last} are in ${group}, but belong in ${to}`;
    }
    return undefined;
  }
}
