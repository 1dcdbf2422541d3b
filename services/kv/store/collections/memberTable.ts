/**
 * The members of a hash or set. An entry consists of the member's hash (u32), the length-prefixed
 * member, and the value, which is empty in a set.
 *
 * A small table keeps insertion order, as Redis does, and is searched linearly. A large table is
 * sorted by its bytes. The thresholds between small and large determine the order of replies and
 * snapshots, so they must never change.
 */

import { fnvOfBytes } from '../../../../actors/wire/fnv.js';
import { fieldEnd, fieldSize, varintEnd } from '../../../platform/redis/protocol/fields.js';
import { chargeScan } from '../../../platform/redis/protocol/workMeter.js';
import { type ByteSpan, compareBytes, spanOf, startsWith } from '../byteSpan.js';
import { newEntry } from './entryBuilder.js';
import type { Sequence } from './sequence.js';

const smallSizeMax = 512;
const smallBytesMax = 64 * 1024;
export const memberHashBytes = 4;

const isSmall = (size: number, bytes: number): boolean =>
  size <= smallSizeMax && bytes <= smallBytesMax;

export const noValue: ByteSpan = spanOf(new Uint8Array(0));

export class MemberTable {
  readonly sequence: Sequence;

  constructor(sequence: Sequence) {
    this.sequence = sequence;
  }

  get size(): number {
    return this.sequence.size;
  }

  get isSmall(): boolean {
    return isSmall(this.sequence.size, this.sequence.contentBytes);
  }

  /** Returns the member's value. The view is valid until the table changes. */
  get(member: ByteSpan): ByteSpan | undefined {
    const rank = this.#find(keyOf(member));
    return rank < 0 ? undefined : valueOfEntry(this.sequence.at(rank));
  }

  has(member: ByteSpan): boolean {
    return this.#find(keyOf(member)) >= 0;
  }

  /** Sets a member's value. Returns whether the member is new. */
  set(member: ByteSpan, value: ByteSpan): boolean {
    const { sequence } = this;
    const entry = keyOf(member);
    const found = this.#find(entry);
    entry.raw(value);
    const wasSmall = this.isSmall;
    if (found >= 0 && !wasSmall) {
      sequence.replace(found, entry);
      return false;
    }
    let rank = found < 0 ? ~found : found;
    if (found >= 0) sequence.remove(rank);
    if (wasSmall && !isSmall(sequence.size + 1, sequence.contentBytes + fieldSize(entry.end))) {
      this.#sort();
      rank = sequence.countBefore(entry);
    }
    sequence.insert(rank, entry);
    return found < 0;
  }

  /** Adds a member to a set. Returns false if it was already present. */
  add(member: ByteSpan): boolean {
    if (this.isSmall) return !this.has(member) && this.set(member, noValue);
    const entry = keyOf(member);
    const found = this.#find(entry);
    if (found < 0) this.sequence.insert(~found, entry);
    return found < 0;
  }

  /** Removes a member. Returns whether it existed. */
  remove(member: ByteSpan): boolean {
    const rank = this.#find(keyOf(member));
    if (rank >= 0) this.sequence.remove(rank);
    return rank >= 0;
  }

  /** Returns the entry's index. If it is absent, returns `~index` of where it would be inserted. */
  #find(key: ByteSpan): number {
    const { sequence } = this;
    if (!this.isSmall) return findSorted(sequence, key);
    for (const cursor = sequence.from(0); cursor.next();)
      if (startsWith(cursor, key)) return cursor.rank;
    return ~sequence.size;
  }

  #sort(): void {
    const { sequence } = this;
    const entries: ByteSpan[] = [];
    for (const cursor = sequence.from(0); cursor.next();)
      entries.push({ bytes: cursor.bytes, start: cursor.start, end: cursor.end });
    entries.sort(({ bytes, start, end }, other) => compareBytes(bytes, start, end, other));
    // `entries` stay valid, because removing all entries leaves their buffers unchanged.
    sequence.remove(0, sequence.size);
    for (const entry of entries) sequence.insert(sequence.size, entry);
  }
}

const keyOf = (member: ByteSpan) => newEntry().uint32(memberHash(member)).field(member);

/** Returns the index of the entry that starts with `key`, or else `~index` of where it belongs. */
export function findSorted(sequence: Sequence, key: ByteSpan): number {
  const rank = sequence.countBefore(key);
  return rank < sequence.size && startsWith(sequence.at(rank), key) ? rank : ~rank;
}

/** Returns the member of an entry. `skippedBytes` is the number of bytes before the hash. */
export function memberOfEntry({ bytes, start }: ByteSpan, skippedBytes = 0): ByteSpan {
  const offset = start + skippedBytes + memberHashBytes;
  return { bytes, start: varintEnd(bytes, offset), end: fieldEnd(bytes, offset) };
}

export function valueOfEntry({ bytes, start, end }: ByteSpan): ByteSpan {
  return { bytes, start: fieldEnd(bytes, start + memberHashBytes), end };
}

/** Returns a member's FNV-1a hash. Hashes are stored, so this function must never change. */
export function memberHash({ bytes, start, end }: ByteSpan): number {
  chargeScan(end - start);
  return fnvOfBytes(bytes, start, end);
}
