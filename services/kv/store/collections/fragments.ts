/**
 * Splits a large collection into several records, for snapshots and moves, and joins them again.
 *
 * A fragment is a record whose value holds whole entries: the fewest that reach 32 KiB, or the
 * key's length if that is more. The fragments of a key are consecutive, and repeat its version and
 * expiry time. The last one has the collection's type, and the others have `fragmentType`.
 */

import { fieldSize, putBytes, putVarint } from '../../../platform/redis/protocol/fields.js';
import { areSpansEqual, type ByteSpan, spanOf } from '../byteSpan.js';
import {
  fragmentType,
  putRecordHeader,
  type RecordReader,
  recordHeaderSize,
  type StoredValue,
  type Value,
  valueType,
} from '../record.js';
import { structureLimits } from '../structureLimits.js';
import { collectionValue } from './collection.js';
import { Sequence } from './sequence.js';

/** A record that holds part of a large collection. It is valid until the collection changes. */
export class Fragment {
  /** The size of the record, in bytes. */
  readonly size: number;
  /** The index of the entry that starts the next fragment. Undefined in the last fragment. */
  readonly nextRank: number | undefined;
  readonly #key: ByteSpan;
  readonly #item: StoredValue;
  readonly #runs: readonly ByteSpan[];
  readonly #valueBytes: number;

  /** Creates the fragment that starts with the collection's entry at index `rank`. */
  constructor(key: ByteSpan, item: StoredValue, rank: number) {
    const { sequence } = item.tree!;
    const bytesMin = Math.max(structureLimits.fragmentBytesMin, key.end - key.start);
    const { runs, nextRank } = sequence.packedRuns(rank, bytesMin);
    this.#key = key;
    this.#item = item;
    this.#runs = runs;
    this.#valueBytes = runs.reduce((sum, { start, end }) => sum + end - start, 1);
    this.size = recordHeaderSize(key, item.version, item.expiresAt) + fieldSize(this.#valueBytes);
    this.nextRank = nextRank < sequence.size ? nextRank : undefined;
  }

  /** Writes the record, and returns its end offset. */
  put(target: Uint8Array, from: number): number {
    const { version, expiresAt, type } = this.#item;
    let offset = putRecordHeader(target, from, this.#key, version, expiresAt);
    offset = putVarint(target, offset, this.#valueBytes);
    target[offset++] = this.nextRank === undefined ? type : fragmentType;
    for (const { bytes, start, end } of this.#runs)
      offset = putBytes(target, offset, bytes, start, end);
    return offset;
  }
}

/** A collection that is being reassembled from fragments. Its last fragment has not arrived yet. */
export class PartialCollection {
  readonly key: ByteSpan;
  readonly version: number;
  readonly sequence: Sequence;

  constructor(key: ByteSpan, version: number, sequence: Sequence) {
    this.key = spanOf(key.bytes.slice(key.start, key.end));
    this.version = version;
    this.sequence = sequence;
  }
}

/**
 * Returns the value of a record, or the collection so far if more fragments follow. `partial` is
 * the previous record's result. It is dropped if this record does not continue it, which happens
 * when a key expires while it is being moved. Throws `MalformedDataError`.
 */
export function joinRecord(
  partial: PartialCollection | undefined,
  key: ByteSpan,
  record: RecordReader,
  generation: number,
): Value | PartialCollection {
  const { type, version } = record;
  if (type === valueType.string) return record;
  const isContinued = partial?.version === version && areSpansEqual(partial.key, key);
  const sequence = isContinued ? partial.sequence.writable(generation) : new Sequence(generation);
  sequence.appendPacked(record);
  if (type === fragmentType) return new PartialCollection(key, version, sequence);
  return collectionValue(type, sequence);
}
