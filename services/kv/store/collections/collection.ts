/** Converts between a key's stored value and its sequence of entries. */

import { putBytes } from '../../../platform/redis/protocol/fields.js';
import type { ByteSpan } from '../byteSpan.js';
import { type StoredValue, TreeValue, type Value } from '../record.js';
import { Sequence } from './sequence.js';
import { blockBytesMax } from './treeNodes.js';

/** Returns the entries of a collection, for reading. */
export function sequenceOf(item: StoredValue): Sequence {
  return item.tree?.sequence ?? Sequence.ofPacked(-1, item);
}

/** Returns a collection's entries for writing. Data of an older generation is copied on write. */
export function writableSequenceOf(item: StoredValue | undefined, generation: number): Sequence {
  if (item === undefined) return new Sequence(generation);
  return item.tree?.sequence.writable(generation) ?? Sequence.ofPacked(generation, item);
}

/** Converts a non-empty sequence to the value that is stored under its key. */
export function collectionValue(type: number, sequence: Sequence): Value {
  if (sequence.contentBytes > blockBytesMax) return new TreeValue(type, sequence);
  const { runs } = sequence.packedRuns(0, blockBytesMax);
  const { bytes, start, end } = runs.length === 1 ? runs[0]! : join(runs, sequence.contentBytes);
  return { bytes, start, end, type };
}

function join(runs: readonly ByteSpan[], length: number): ByteSpan {
  const joined = new Uint8Array(length);
  let offset = 0;
  for (const { bytes, start, end } of runs) offset = putBytes(joined, offset, bytes, start, end);
  return { bytes: joined, start: 0, end: length };
}
