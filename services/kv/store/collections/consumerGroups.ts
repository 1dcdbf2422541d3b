/**
 * The consumer groups of a stream. They are records at the end of the stream's sequence, so
 * snapshots, moves, copies, rollback and memory accounting treat them like its entries.
 *
 * A record is `groupRecordPrefix`, a tag, the group's name, and then:
 *
 * | tag        | rest of the key | value                                             |
 * | ---------- | --------------- | ------------------------------------------------- |
 * | `group`    |                 | last delivered id, number of entries read         |
 * | `consumer` | consumer's name | time of the last attempt, and of the last success |
 * | `pending`  | id              | delivery time, delivery count, consumer's name    |
 * | `owned`    | name, id        | none: an index of the pending entries by consumer |
 *
 * Numbers are signed and have 64 bits; -1 means unknown or never. In a name, a zero byte is written
 * as `00 ff`, and `00 00` ends it. So names sort as in Redis, and the records of a group or
 * consumer are one range, which is counted or removed in O(log n) time.
 *
 * Invariant: each `pending` record has one `owned` record, and its consumer exists.
 */
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { charge } from '../../../platform/redis/protocol/workMeter.js';
import { type ByteSpan, spanOf } from '../byteSpan.js';
import { type EntryBuilder, newEntry, readUint64 } from './entryBuilder.js';
import { findSorted } from './memberTable.js';
import type { Sequence } from './sequence.js';
import {
  groupRecordPrefix,
  idBytes,
  readId,
  type Stream,
  type StreamId,
  withId,
} from './stream.js';

const tag = { group: 1, consumer: 2, pending: 3, owned: 4 } as const;
const nameOffset = groupRecordPrefix.end + 1;
const numberBytes = 8;
/** The metered cost of decoding a record's ids and numbers. */
const decodeSteps = 16;

/** The longest name of a group or consumer, in bytes. Each pending entry repeats both twice. */
export const nameBytesMax = 1_024;

export interface GroupPosition {
  /** The id of the last entry that the group has delivered. */
  readonly lastId: StreamId;
  /** How many of the entries ever added are at or before `lastId`, if that is known. */
  readonly readCount: bigint | undefined;
}

/** Names are Latin-1 strings, and times are in ms of log time. */
export interface Consumer {
  readonly name: string;
  /** When the consumer last tried to read or claim. */
  readonly seenMs: number;
  /** When the consumer last got a new pending entry, or -1 if it never has. */
  readonly activeMs: number;
}

/** An entry that was delivered, and has not been acknowledged. */
export interface PendingEntry {
  readonly id: StreamId;
  readonly consumer: string;
  readonly deliveredMs: number;
  readonly deliveryCount: bigint;
}

export class ConsumerGroup {
  readonly stream: Stream;
  readonly name: string;
  readonly #sequence: Sequence;
  readonly #encodedName: ByteSpan;

  private constructor(stream: Stream, name: string) {
    this.stream = stream;
    this.name = name;
    this.#sequence = stream.sequence;
    this.#encodedName = encodeName(name);
  }

  static find(stream: Stream, name: string): ConsumerGroup | undefined {
    if (stream.groupCount === 0 || name.length > nameBytesMax) return undefined;
    const group = new ConsumerGroup(stream, name);
    return findSorted(stream.sequence, group.#key(tag.group)) < 0 ? undefined : group;
  }

  /** Adds a group that does not exist yet. */
  static create(stream: Stream, name: string, position: GroupPosition): void {
    stream.groupCount++;
    new ConsumerGroup(stream, name).position = position;
  }

  /** Yields the groups of a stream by name. Like all listings, it must end before a change. */
  static *all(stream: Stream): Generator<ConsumerGroup> {
    const cursor = stream.from(stream.size);
    for (let remaining = stream.groupCount; remaining > 0 && cursor.next(); remaining--) {
      const end = cursor.end - idBytes - numberBytes;
      yield new ConsumerGroup(stream, decodeName(cursor.bytes, cursor.start + nameOffset, end));
    }
  }

  /** Removes the group with its consumers and pending entries. */
  destroy(): void {
    for (const recordTag of Object.values(tag)) {
      const [from, to] = this.#ranksOf(this.#key(recordTag));
      this.#sequence.remove(from, to);
    }
    this.stream.groupCount--;
  }

  get position(): GroupPosition {
    const { bytes, start } = this.#get(this.#key(tag.group))!;
    const readCount = readInt64(bytes, start + idBytes);
    return { lastId: readId(bytes, start), readCount: readCount < 0n ? undefined : readCount };
  }

  set position({ lastId, readCount = -1n }: GroupPosition) {
    this.#put(this.#key(tag.group), (record) => withId(record, lastId).uint64(readCount));
  }

  get consumerCount(): number {
    const [from, to] = this.#ranksOf(this.#key(tag.consumer));
    return to - from;
  }

  consumer(name: string): Consumer | undefined {
    if (name.length > nameBytesMax) return undefined;
    const value = this.#get(this.#key(tag.consumer, name));
    return value && decodeConsumer(name, value);
  }

  /** Yields the consumers by name. */
  *consumers(): Generator<Consumer> {
    const [from, to] = this.#ranksOf(this.#key(tag.consumer));
    for (const cursor = this.#sequence.from(from); cursor.next() && cursor.rank < to;) {
      const { bytes, start, end } = cursor;
      const name = decodeName(bytes, start + this.#keyBytes, end - 2 * numberBytes);
      yield decodeConsumer(name, cursor);
    }
  }

  putConsumer({ name, seenMs, activeMs }: Consumer): void {
    this.#put(this.#key(tag.consumer, name), (record) =>
      record.uint64(BigInt(seenMs)).uint64(BigInt(activeMs)),
    );
  }

  /** Removes a consumer that exists, and has no pending entries. */
  removeConsumer(name: string): void {
    this.#remove(this.#key(tag.consumer, name));
  }

  /** Counts the pending entries of the group, or of one consumer. */
  pendingCount(consumer?: string): number {
    const [from, to] = this.#ranksOf(this.#pendingKey(consumer));
    return to - from;
  }

  pending(id: StreamId): PendingEntry | undefined {
    const value = this.#get(withId(this.#key(tag.pending), id));
    return value && decodePending(id, value.bytes, value.start, value.end);
  }

  /** The highest id of a pending entry. There must be one. */
  get lastPendingId(): StreamId {
    const { bytes, start } = this.#sequence.at(this.#ranksOf(this.#key(tag.pending))[1] - 1);
    return readId(bytes, start + this.#keyBytes);
  }

  /** Yields the pending entries of the group, or of one consumer, from the id `first` on. */
  *pendingFrom(first: StreamId, consumer?: string): Generator<PendingEntry> {
    const [, to] = this.#ranksOf(this.#pendingKey(consumer));
    const from = this.#sequence.countBefore(withId(this.#pendingKey(consumer), first));
    for (const cursor = this.#sequence.from(from); cursor.next() && cursor.rank < to;) {
      const { bytes, start, end } = cursor;
      const idOffset = start + this.#keyBytes;
      yield consumer === undefined
        ? decodePending(readId(bytes, idOffset), bytes, idOffset + idBytes, end)
        : this.pending(readId(bytes, end - idBytes))!;
    }
  }

  /** Adds a pending entry, or replaces the one with its id. */
  putPending({ id, consumer, deliveredMs, deliveryCount }: PendingEntry): void {
    const owner = this.pending(id)?.consumer;
    if (owner !== consumer) {
      if (owner !== undefined) this.#remove(withId(this.#key(tag.owned, owner), id));
      this.#put(withId(this.#key(tag.owned, consumer), id), (record) => record);
    }
    this.#put(withId(this.#key(tag.pending), id), (record) =>
      record.uint64(BigInt(deliveredMs)).uint64(deliveryCount).raw(encodeName(consumer)),
    );
  }

  /** Removes a pending entry. Returns whether it existed. */
  removePending(id: StreamId): boolean {
    const owner = this.pending(id)?.consumer;
    if (owner === undefined) return false;
    this.#remove(withId(this.#key(tag.owned, owner), id));
    this.#remove(withId(this.#key(tag.pending), id));
    return true;
  }

  /** The length of a record's prefix, tag and group name. */
  get #keyBytes(): number {
    return nameOffset + this.#encodedName.end;
  }

  #key(recordTag: number, consumer?: string): EntryBuilder {
    const key = newEntry().raw(groupRecordPrefix).byte(recordTag).raw(this.#encodedName);
    return consumer === undefined ? key : key.raw(encodeName(consumer));
  }

  #pendingKey(consumer: string | undefined): EntryBuilder {
    return this.#key(consumer === undefined ? tag.pending : tag.owned, consumer);
  }

  /** Returns the ranks `[from, to)` of the records that start with `key`, which ends in a name. */
  #ranksOf(key: EntryBuilder): [from: number, to: number] {
    const from = this.#sequence.countBefore(key);
    key.bytes[key.end - 1] = 1;
    return [from, this.#sequence.countBefore(key)];
  }

  /** Returns the value of a record. The view is valid until the stream changes. */
  #get(key: ByteSpan): ByteSpan | undefined {
    const rank = findSorted(this.#sequence, key);
    if (rank < 0) return undefined;
    const { bytes, start, end } = this.#sequence.at(rank);
    return { bytes, start: start + key.end, end };
  }

  #put(key: EntryBuilder, withValue: (key: EntryBuilder) => ByteSpan): void {
    const rank = findSorted(this.#sequence, key);
    if (rank < 0) this.#sequence.insert(~rank, withValue(key));
    else this.#sequence.replace(rank, withValue(key));
  }

  #remove(key: ByteSpan): void {
    this.#sequence.remove(this.#sequence.countBefore(key));
  }
}

function encodeName(name: string): ByteSpan {
  charge(8 + name.length);
  return spanOf(latin1Bytes(`${name.replaceAll('\0', '\0\xff')}\0\0`));
}

function decodeName(bytes: Uint8Array, start: number, end: number): string {
  charge(decodeSteps + end - start);
  return latin1(bytes, start, end - 2).replaceAll('\0\xff', '\0');
}

const readInt64 = (bytes: Uint8Array, offset: number): bigint =>
  BigInt.asIntN(64, readUint64(bytes, offset));

function decodeConsumer(name: string, { bytes, end }: ByteSpan): Consumer {
  const seenMs = Number(readInt64(bytes, end - 2 * numberBytes));
  return { name, seenMs, activeMs: Number(readInt64(bytes, end - numberBytes)) };
}

function decodePending(id: StreamId, bytes: Uint8Array, start: number, end: number): PendingEntry {
  return {
    id,
    consumer: decodeName(bytes, start + 2 * numberBytes, end),
    deliveredMs: Number(readInt64(bytes, start)),
    deliveryCount: readInt64(bytes, start + numberBytes),
  };
}
