/** Recovers the owners of lost groups' shards. */
import { isGroupLost, type ShardConfiguration } from '../shardConfiguration.js';
import { joined, type ShardRange, within, without } from '../shardRanges.js';
import type { ShardStatus } from '../shardStatus.js';

/**
 * Assigns the shards of lost groups, given the survivors' reports. A shard in flight to a lost
 * group returns to its source, unless another survivor owns it. A shard that no survivor has
 * restarts empty in the group that the plan names.
 */
export function recoverOwners(
  plan: ShardConfiguration,
  reports: Readonly<Record<string, Pick<ShardStatus, 'owned' | 'open'>>>,
): readonly ShardRange[] {
  let missing = plan.ranges;
  const sentToLost: (ShardRange & { readonly at: number })[] = [];
  for (const [group, { owned, open }] of Object.entries(reports)) {
    const toLost = open.filter(({ to }) => isGroupLost(plan, to));
    for (const shards of toLost.reduce(without, owned)) missing = without(missing, shards);
    for (const { first, last, at } of toLost) sentToLost.push({ first, last, group, at });
  }
  const recovered: ShardRange[] = [];
  // A shard may have gone to a lost group more than once. The latest source has the newest data.
  for (const { at: _, ...range } of sentToLost.sort((a, b) => b.at - a.at)) {
    recovered.push(...within(missing, range).map((shards) => ({ ...shards, group: range.group })));
    missing = without(missing, range);
  }
  return joined([...recovered, ...missing]);
}
