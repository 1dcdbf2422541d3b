/** Tells the operator which data was lost when shard ownership was reconciled after a recovery. */
import type { ShardRange, Shards } from '../../shardable/shardRanges.js';
import type { Reconciliation } from './reconcileOwners.js';

const listedRangesMax = 8;

/** Returns one sentence for each loss. `noun` is the plural for shards, such as `slots`. */
export function describeLosses(reconciled: Reconciliation, noun: string): readonly string[] {
  const rollbacks = Object.entries(reconciled.groups).flatMap(([group, { asOfMs }]) => {
    if (asOfMs === undefined) return [];
    const writes = `writes that ${group} acknowledged after ${new Date(asOfMs).toISOString()}`;
    return `${writes} are lost, also where they were part of a transaction`;
  });
  const describeByGroup = (ranges: readonly ShardRange[], text: (group: string) => string) =>
    [...new Set(ranges.map(({ group }) => group))].map((name) => {
      const groupRanges = ranges.filter(({ group }) => group === name);
      return `${noun} ${rangesText(groupRanges)} ${text(name)}`;
    });
  return [
    ...rollbacks,
    ...describeByGroup(reconciled.emptied, (group) => `lost all data, and start empty in ${group}`),
    ...describeByGroup(
      reconciled.discarded,
      (group) => `belong to other groups; ${group} has dropped its outdated copy`,
    ),
  ];
}

/** Formats ranges as `0-99, 200`, and abbreviates a long list. */
export function rangesText(ranges: readonly Shards[]): string {
  const listedRanges = ranges
    .slice(0, listedRangesMax)
    .map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`));
  const restCount = ranges.length - listedRanges.length;
  return listedRanges.join(', ') + (restCount > 0 ? ` and ${restCount} more ranges` : '');
}
