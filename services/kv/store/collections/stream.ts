/**
 * A Redis stream. An entry is its id (u128), followed by its length-prefixed names and values.
 *
 * The first entry is a header, so that an empty stream still has a key. The header has the id 0-0,
 * which no real entry can have. It holds the last id, the highest deleted id, and the number of
 * entries ever added (u64).
 */
import type { ByteSpan } from '../byteSpan.js';
import { type EntryBuilder, newEntry, readUint64 } from './entryBuilder.js';
import type { Cursor, Sequence } from './sequence.js';

/** A stream entry's id: a time in ms in the upper 64 bits, and a sequence number in the lower. */
export type StreamId = bigint;

export const idBytes = 16;
export const idPartMax = 2n ** 64n - 1n;
export const idMax: StreamId = 2n ** 128n - 1n;

export const streamId = (timeMs: bigint, number: bigint): StreamId => (timeMs << 64n) | number;
export const formatId = (id: StreamId): string => `${id >> 64n}-${id & idPartMax}`;

export interface StreamHeader {
  readonly lastId: StreamId;
  readonly deletedIdMax: StreamId;
  readonly addedCount: bigint;
}

export class Stream {
  readonly sequence: Sequence;

  constructor(sequence: Sequence) {
    this.sequence = sequence;
  }

  /** The number of stream entries, not counting the header. */
  get size(): number {
    return Math.max(0, this.sequence.size - 1);
  }

  get header(): StreamHeader {
    if (this.sequence.size === 0) return { lastId: 0n, deletedIdMax: 0n, addedCount: 0n };
    const { bytes, start } = this.sequence.at(0);
    return {
      lastId: readId(bytes, start + idBytes),
      deletedIdMax: readId(bytes, start + 2 * idBytes),
      addedCount: readUint64(bytes, start + 3 * idBytes),
    };
  }

  set header({ lastId, deletedIdMax, addedCount }: StreamHeader) {
    const entry = withId(withId(entryWithId(0n), lastId), deletedIdMax).uint64(addedCount);
    if (this.sequence.size === 0) this.sequence.insert(0, entry);
    else this.sequence.replace(0, entry);
  }

  /** Returns a cursor over the entries. Going backwards, the caller must stop at rank 0. */
  from(rank: number, step: 1 | -1 = 1): Cursor {
    return this.sequence.from(1 + rank, step);
  }

  at(rank: number): ByteSpan {
    return this.sequence.at(1 + rank);
  }

  idAt(rank: number): StreamId {
    return idOf(this.at(rank));
  }

  /** Returns the number of entries with a lower id. `id` may exceed `idMax`. */
  countBefore(id: StreamId): number {
    if (id > idMax) return this.size;
    return Math.max(0, this.sequence.countBefore(entryWithId(id)) - 1);
  }

  /** Appends an entry that was built with `entryWithId`. The stream must already have a header. */
  append(entry: ByteSpan): void {
    this.sequence.insert(this.sequence.size, entry);
  }

  remove(from: number, to: number): void {
    this.sequence.remove(1 + from, 1 + to);
  }
}

const withId = (entry: EntryBuilder, id: StreamId) => entry.uint64(id >> 64n).uint64(id);

export const entryWithId = (id: StreamId): EntryBuilder => withId(newEntry(), id);

export const idOf = ({ bytes, start }: ByteSpan): StreamId => readId(bytes, start);

const readId = (bytes: Uint8Array, offset: number): StreamId =>
  streamId(readUint64(bytes, offset), readUint64(bytes, offset + 8));
