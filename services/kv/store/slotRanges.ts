/** Encodes slot ranges as command arguments, and finds the keys in slot ranges. */
import type { Shards } from '../../shards/shardRanges.js';
import { placeCount } from './keyPlace.js';
import { slotCount } from './keySlot.js';
import type { Keyspace } from './keyspace.js';
import type { CommandReader } from './kvCommand.js';
import { latin1Bytes } from './latin1.js';
import type { Leaf } from './leaf.js';
import type { Span } from './record.js';

const placesOfSlot = placeCount / slotCount;

/** The hash range `[begin, end)` of a range of slots. */
export const placesOf = ({ first, last }: Shards) => ({
  begin: first * placesOfSlot,
  end: (last + 1) * placesOfSlot,
});

/** The slot that a hash belongs to. */
export const slotOfPlace = (place: number) => Math.floor(place / placesOfSlot);

/** Encodes ranges as the trailing arguments of a command. */
export const rangeArguments = (ranges: readonly Shards[]): readonly Uint8Array[] =>
  ranges.flatMap(({ first, last }) => [latin1Bytes(String(first)), latin1Bytes(String(last))]);

/**
 * Reads the remaining arguments as ranges. Returns undefined, meaning all slots, if none remain.
 */
export function rangesLeft(command: CommandReader): readonly Shards[] | undefined {
  if (!command.hasMore) return undefined;
  const ranges: Shards[] = [];
  while (command.hasMore) {
    ranges.push({ first: Number(command.integer()), last: Number(command.integer()) });
  }
  return ranges;
}

/** Counts the keys in the ranges. */
export function countIn(keyspace: Keyspace, ranges: readonly Shards[]): number {
  let count = 0;
  for (const range of ranges) {
    const { begin, end } = placesOf(range);
    keyspace.visitLeaves(begin, (leaf, first) => {
      const behind = endIn(leaf, end);
      count += Math.max(0, behind - first);
      return behind < leaf.size || undefined;
    });
  }
  return count;
}

/** Returns the key at zero-based position `rank` within the ranges, in hash order. */
export function keyIn(
  keyspace: Keyspace,
  ranges: readonly Shards[],
  rank: number,
): Span | undefined {
  let left = rank;
  for (const range of ranges) {
    const { begin, end } = placesOf(range);
    const found = keyspace.visitLeaves(begin, (leaf, first) => {
      const behind = endIn(leaf, end);
      if (first + left < behind) return leaf.keyAt(first + left);
      left -= Math.max(0, behind - first);
      return behind < leaf.size ? 'none' : undefined;
    });
    if (found !== undefined && found !== 'none') return found;
  }
  return undefined;
}

/** Counts the keys of a leaf whose hash is below `end`. */
function endIn(leaf: Leaf, end: number): number {
  return leaf.size === 0 || leaf.placeAt(leaf.size - 1) < end ? leaf.size : leaf.indexOf(end);
}
