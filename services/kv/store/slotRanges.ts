/** Encodes slot ranges as command arguments, and finds the keys in slot ranges. */

import type { CommandReader } from '../../platform/redis/protocol/commandEncoding.js';
import { hashCount, slotCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { charge } from '../../platform/redis/protocol/workMeter.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import type { Keyspace } from './keyspace.js';
import type { Leaf } from './leaf.js';
import type { ByteSpan } from './record.js';

const hashesPerSlot = hashCount / slotCount;

/** The hash range `[begin, end)` of a range of slots. */
export const hashRangeOf = ({ first, last }: Shards) => ({
  begin: first * hashesPerSlot,
  end: (last + 1) * hashesPerSlot,
});

export const slotOfHash = (hash: number) => Math.floor(hash / hashesPerSlot);

/** Encodes ranges as the trailing arguments of a command. */
export const rangeArguments = (ranges: readonly Shards[]): readonly Uint8Array[] =>
  ranges.flatMap(({ first, last }) => [latin1Bytes(String(first)), latin1Bytes(String(last))]);

/** Reads the remaining arguments as slot ranges. Returns undefined (all slots) if none remain. */
export function readRanges(command: CommandReader): readonly Shards[] | undefined {
  if (!command.hasMore) return undefined;
  const ranges: Shards[] = [];
  while (command.hasMore) {
    ranges.push({ first: Number(command.integer()), last: Number(command.integer()) });
  }
  return ranges;
}

export function countKeysIn(keyspace: Keyspace, ranges: readonly Shards[]): number {
  let count = 0;
  for (const range of ranges) {
    const { begin, end } = hashRangeOf(range);
    keyspace.visitLeaves(begin, (leaf, first) => {
      const endIndex = countKeysBelow(leaf, end);
      count += Math.max(0, endIndex - first);
      return endIndex < leaf.size || undefined;
    });
  }
  // Leaves differ between servers, so charge for the regions and the keys instead.
  charge(1_024 * Math.min(ranges.length, 16) + 16 * ranges.length + (count >>> 6));
  return count;
}

/** Returns the key at zero-based position `rank` within the ranges, in hash order. */
export function keyAtRank(
  keyspace: Keyspace,
  ranges: readonly Shards[],
  rank: number,
): ByteSpan | undefined {
  let remaining = rank;
  for (const range of ranges) {
    const { begin, end } = hashRangeOf(range);
    const foundKey = keyspace.visitLeaves(begin, (leaf, first) => {
      const endIndex = countKeysBelow(leaf, end);
      if (first + remaining < endIndex) return leaf.keyAt(first + remaining);
      remaining -= Math.max(0, endIndex - first);
      return endIndex < leaf.size ? 'none' : undefined;
    });
    if (foundKey !== undefined && foundKey !== 'none') return foundKey;
  }
  return undefined;
}

function countKeysBelow(leaf: Leaf, end: number): number {
  return leaf.size === 0 || leaf.hashAt(leaf.size - 1) < end ? leaf.size : leaf.indexOf(end);
}
