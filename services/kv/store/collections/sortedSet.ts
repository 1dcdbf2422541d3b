/**
 * A sorted set. Each member has a score entry: the byte 1, the score, and the member.
 *
 * A small set is searched linearly for a member. Once it has outgrown the limits, each member also
 * has an index entry: the byte 0, the member's hash (u32), the member as a field, and the score.
 * All entries are sorted by their bytes, so the index is the first half of the sequence.
 */
import { chargeScan } from '../../../platform/redis/protocol/workMeter.js';
import { areSpansEqual, type ByteSpan, compareBytes } from '../byteSpan.js';
import { newEntry, readScore, scoreBytes } from './entryBuilder.js';
import { findSorted, memberHash } from './memberTable.js';
import type { Cursor, Sequence } from './sequence.js';

const smallSizeMax = 128;
const smallBytesMax = 32 * 1024;
export const indexTag = 0;
const scoreTag = 1;

export class SortedSet {
  readonly sequence: Sequence;
  #isIndexed: boolean;

  constructor(sequence: Sequence) {
    this.sequence = sequence;
    const first = sequence.size > 0 ? sequence.at(0) : undefined;
    this.#isIndexed = first?.bytes[first.start] === indexTag;
  }

  get size(): number {
    return this.sequence.size - this.#indexSize;
  }

  get isIndexed(): boolean {
    return this.#isIndexed;
  }

  get #indexSize(): number {
    return this.#isIndexed ? this.sequence.size / 2 : 0;
  }

  /** Returns a cursor over the score entries. Going backwards, the caller must stop at rank 0. */
  from(rank: number, step: 1 | -1 = 1): Cursor {
    return this.sequence.from(this.#indexSize + rank, step);
  }

  /** Returns the score entry at `rank`. */
  at(rank: number): ByteSpan {
    return this.sequence.at(this.#indexSize + rank);
  }

  score(member: ByteSpan): number | undefined {
    const { sequence } = this;
    if (this.#isIndexed) {
      const rank = findSorted(sequence, indexKey(member));
      return rank < 0 ? undefined : scoreOfIndexEntry(sequence.at(rank));
    }
    for (const cursor = sequence.from(0); cursor.next();)
      if (areSpansEqual(memberOf(cursor), member)) return scoreOf(cursor);
    return undefined;
  }

  /** Returns the number of members that sort before this score and member. */
  rank(member: ByteSpan, score: number): number {
    return this.sequence.countBefore(scoreEntry(member, score)) - this.#indexSize;
  }

  /** Counts the members with a score below `score`, or equal to it if `includesEqual` is set. */
  countBelow(score: number, includesEqual: boolean): number {
    const key = newEntry().byte(scoreTag).score(score);
    if (includesEqual) {
      // Increment the encoded score, which gives the next higher double.
      let offset = key.end - 1;
      while (key.bytes[offset] === 0xff) key.bytes[offset--] = 0;
      key.bytes[offset]!++;
    }
    return this.sequence.countBefore(key) - this.#indexSize;
  }

  /** Like `countBelow`, but compares member names. The members must be in lexicographic order. */
  countBelowMember(member: ByteSpan, includesEqual: boolean): number {
    let low = 0;
    for (let high = this.size; low < high;) {
      const middle = (low + high) >>> 1;
      const { bytes, start, end } = memberOf(this.at(middle));
      chargeScan(Math.min(end - start, member.end - member.start));
      const order = compareBytes(bytes, start, end, member);
      if (order < 0 || (order === 0 && includesEqual)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Adds a member or changes its score. `oldScore` is its current score, if it exists. */
  set(member: ByteSpan, score: number, oldScore: number | undefined): void {
    const { sequence } = this;
    if (oldScore !== undefined) sequence.remove(sequence.countBefore(scoreEntry(member, oldScore)));
    const bytes = sequence.contentBytes + member.end - member.start;
    if (!this.#isIndexed && (sequence.size >= smallSizeMax || bytes > smallBytesMax))
      this.#buildIndex();
    this.#insert(scoreEntry(member, score));
    if (!this.#isIndexed) return;
    const entry = indexKey(member);
    const rank = findSorted(sequence, entry);
    if (rank < 0) sequence.insert(~rank, entry.score(score));
    else sequence.replace(rank, entry.score(score));
  }

  /** Removes a member. `score` must be its current score. */
  remove(member: ByteSpan, score: number): void {
    const { sequence } = this;
    sequence.remove(sequence.countBefore(scoreEntry(member, score)));
    if (this.#isIndexed) sequence.remove(sequence.countBefore(indexKey(member)));
  }

  removeAt(rank: number): void {
    const { sequence } = this;
    const indexRank = this.#isIndexed && sequence.countBefore(indexKey(memberOf(this.at(rank))));
    sequence.remove(this.#indexSize + rank);
    if (indexRank !== false) sequence.remove(indexRank);
  }

  #insert(entry: ByteSpan): void {
    this.sequence.insert(this.sequence.countBefore(entry), entry);
  }

  #buildIndex(): void {
    // Step by two, because each inserted index entry shifts the score entries by one.
    for (let rank = 0; 2 * rank < this.sequence.size; rank++) {
      const entry = this.sequence.at(2 * rank);
      this.#insert(indexKey(memberOf(entry)).score(scoreOf(entry)));
    }
    this.#isIndexed = true;
  }
}

const scoreEntry = (member: ByteSpan, score: number) =>
  newEntry().byte(scoreTag).score(score).raw(member);

const indexKey = (member: ByteSpan) =>
  newEntry().byte(indexTag).uint32(memberHash(member)).field(member);

/** The member of a score entry. */
export function memberOf({ bytes, start, end }: ByteSpan): ByteSpan {
  return { bytes, start: start + 1 + scoreBytes, end };
}

export const scoreOf = ({ bytes, start }: ByteSpan): number => readScore(bytes, start + 1);

export const scoreOfIndexEntry = ({ bytes, end }: ByteSpan): number =>
  readScore(bytes, end - scoreBytes);
