/**
 * A Redis stream. An entry is its id (u128), followed by its length-prefixed names and values.
 *
 * The first entry is a header, so that an empty stream still has a key. The header has the id 0-0,
 * which no real entry can have. It holds the last id, the highest deleted id, and the number of
 * entries ever added (u64).
 *
 * If the stream has consumer groups, the header ends with their number (u32), and their records
 * (`consumerGroups.ts`) follow the entries.
 */
import { type ByteSpan, compareBytes, spanOf } from '../byteSpan.js';
import { type EntryBuilder, newEntry, readUint32, readUint64 } from './entryBuilder.js';
import type { Cursor, Sequence } from './sequence.js';

/** A stream entry's id: a time in ms in the upper 64 bits, and a sequence number in the lower. */
export type StreamId = bigint;

export const idBytes = 16;
export const idPartMax = 2n ** 64n - 1n;
export const idMax: StreamId = 2n ** 128n - 1n;

export const streamId = (timeMs: bigint, number: bigint): StreamId => (timeMs << 64n) | number;
export const formatId = (id: StreamId): string => `${id >> 64n}-${id & idPartMax}`;

const groupCountOffset = 3 * idBytes + 8;

/**
 * The start of each record of a consumer group. It sorts after the entry with the highest id,
 * because no length prefix of a field starts with four such bytes.
 */
export const groupRecordPrefix: ByteSpan = spanOf(new Uint8Array(idBytes + 4).fill(0xff));

export const isGroupRecord = ({ bytes, start, end }: ByteSpan): boolean =>
  compareBytes(bytes, start, end, groupRecordPrefix) > 0;

export interface StreamHeader {
  readonly lastId: StreamId;
  readonly deletedIdMax: StreamId;
  readonly addedCount: bigint;
}

export class Stream {
  readonly sequence: Sequence;
  #size: number;
  #groupCount = 0;

  constructor(sequence: Sequence) {
    this.sequence = sequence;
    this.#size = Math.max(0, sequence.size - 1);
    if (this.#size === 0) return;
    const { bytes, start, end } = sequence.at(0);
    if (end - start <= groupCountOffset) return;
    this.#groupCount = readUint32(bytes, start + groupCountOffset);
    this.#size = sequence.countBefore(groupRecordPrefix) - 1;
  }

  /** The number of stream entries, not counting the header and the consumer groups. */
  get size(): number {
    return this.#size;
  }

  get groupCount(): number {
    return this.#groupCount;
  }

  set groupCount(count: number) {
    const { header } = this;
    this.#groupCount = count;
    this.header = header;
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
    if (this.#groupCount > 0) entry.uint32(this.#groupCount);
    if (this.sequence.size === 0) this.sequence.insert(0, entry);
    else this.sequence.replace(0, entry);
  }

  /** Returns a cursor over the entries. The caller must stop at the first or last one. */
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

  /** Returns the entry with this id, if there is one. */
  find(id: StreamId): ByteSpan | undefined {
    const rank = this.countBefore(id);
    const entry = rank < this.size ? this.at(rank) : undefined;
    return entry !== undefined && idOf(entry) === id ? entry : undefined;
  }

  /** Appends an entry that was built with `entryWithId`. The stream must already have a header. */
  append(entry: ByteSpan): void {
    this.sequence.insert(++this.#size, entry);
  }

  remove(from: number, to: number): void {
    this.sequence.remove(1 + from, 1 + to);
    this.#size -= to - from;
  }
}

export const withId = (entry: EntryBuilder, id: StreamId): EntryBuilder =>
  entry.uint64(id >> 64n).uint64(id);

export const entryWithId = (id: StreamId): EntryBuilder => withId(newEntry(), id);

export const idOf = ({ bytes, start }: ByteSpan): StreamId => readId(bytes, start);

export const readId = (bytes: Uint8Array, offset: number): StreamId =>
  streamId(readUint64(bytes, offset), readUint64(bytes, offset + 8));
