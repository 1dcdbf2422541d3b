/** Ranges of shards as plain lists, for the models of fuzzers. */

import { type Dice } from '../../../../testSupport/runs/dice.js';
import { type ShardRange, type Shards } from '../shardable/shardRanges.js';

export function numbersBelow(count: number): number[] {
  return Array.from({ length: count }, (_, number) => number);
}

export function shardsIn(ranges: readonly Shards[]): number[] {
  return ranges.flatMap(({ first, last }) => numbersBelow(last - first + 1).map((n) => first + n));
}

/** Returns the group of each shard, given ranges without gaps. */
export function ownersIn(ranges: readonly ShardRange[]): string[] {
  return ranges.flatMap((range) => shardsIn([range]).map(() => range.group));
}

/** Returns the fewest ranges that hold these shards, in ascending order. */
export function rangesOf(shards: Iterable<number>): Shards[] {
  const sorted = [...new Set(shards)].sort((a, b) => a - b);
  const lasts = sorted.filter((shard) => !sorted.includes(shard + 1));
  const firsts = sorted.filter((shard) => !sorted.includes(shard - 1));
  return firsts.map((first, position) => ({ first, last: lasts[position]! }));
}

export function drawRange(dice: Dice, shardCount: number): Shards {
  const first = dice.between(0, shardCount - 1);
  return { first, last: Math.min(shardCount - 1, first + dice.pick([0, 0, 1, 2])) };
}
