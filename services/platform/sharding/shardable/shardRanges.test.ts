/** Tests that shard assignments are complete and even, and move as few shards as possible. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
import {
  balanceShards,
  countShardsByGroup,
  ownerOf,
  reassignRange,
  type ShardRange,
} from './shardRanges.js';

const names = ['a', 'b', 'c', 'd', 'e'];
const groups = fc.subarray(names);

/** The owner of each shard. */
const owners = (ranges: readonly ShardRange[], count: number) =>
  Array.from({ length: count }, (_, shard) => ownerOf(ranges, shard));

/** Histories of membership changes and single-shard moves. */
const histories = fc.record({
  count: fc.integer({ min: 1, max: 20 }),
  steps: fc.array(fc.record({ groups, shard: fc.nat(19), to: fc.nat(4) }), { maxLength: 8 }),
});

function play({ count, steps }: typeof histories extends fc.Arbitrary<infer T> ? T : never) {
  let ranges: readonly ShardRange[] = [];
  for (const { groups: present, shard, to } of steps) {
    ranges = balanceShards(ranges, present, count);
    const group = present[to];
    if (group === undefined || shard >= count) continue;
    ranges = reassignRange(ranges, { first: shard, last: shard, group });
    expect(ownerOf(ranges, shard)).toBe(group);
  }
  return ranges;
}

describe('a shard assignment', () => {
  it('is even, complete and sorted, and moves the fewest shards', slow, async () => {
    const check = (history: Parameters<typeof play>[0], present: readonly string[]) => {
      const { count } = history;
      const before = owners(play(history), count);
      const ranges = balanceShards(play(history), present, count);
      const after = owners(ranges, count);
      if (present.length === 0) {
        expect(ranges).toEqual([]);
        return;
      }
      const counts = present.map((group) => countShardsByGroup(ranges).get(group) ?? 0);
      expect(counts.reduce((sum, shardCount) => sum + shardCount, 0)).toBe(count);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
      // Adjacent ranges of one group are merged.
      ranges.forEach(({ group }, i) => expect(group).not.toBe(ranges[i + 1]?.group));
      const moved = after.filter((group, shard) => group !== before[shard]).length;
      expect(moved).toBe(fewestMoves(before, present, count));
    };
    await fc.assert(fc.property(histories, groups, check), { seed: 1, numRuns: 500 });
  });

  it('gives a third group exactly a third of the shards', () => {
    const two = balanceShards([], ['a', 'b'], 16_384);
    const three = balanceShards(two, ['a', 'b', 'c'], 16_384);
    expect(countShardsByGroup(three).get('c')).toBe(5_461);
    expect(three).toHaveLength(4);
  });
});

/** The lower bound on moves: every group keeps its shards, up to its even share. */
function fewestMoves(
  before: readonly (string | undefined)[],
  present: readonly string[],
  count: number,
): number {
  const baseQuota = Math.floor(count / present.length);
  const counts = present.map((group) => before.filter((owner) => owner === group).length);
  const keepOneMore = counts.filter((shardCount) => shardCount > baseQuota).length;
  const kept = counts.reduce((sum, shardCount) => sum + Math.min(shardCount, baseQuota), 0);
  return count - kept - Math.min(keepOneMore, count % present.length);
}
