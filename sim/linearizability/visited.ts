/**
 * The memo table of the search. A configuration is a set of linearized operations and the resulting
 * state.
 *
 * An operation with an unknown outcome may still take effect later, so linearizing fewer of them
 * never rules out an order. A configuration therefore counts as visited if an earlier configuration
 * has the same completed operations, the same state, and a subset of its operations with an unknown
 * outcome.
 */
import { draw } from '../random.js';

const wordBits = 32;
const fullWord = 0xffffffff;
/**
 * The number of words in an entry's header. They hold the two halves of the hash, the state, the
 * previous entry in the same bucket, and the offset and length of the stored range of `#completed`.
 */
const headerWords = 6;
/** The size limit of the entry array, in words (1 GiB). Growing the array copies all entries. */
const wordsMax = 2 ** 28;

function zobristKey(i: number): number {
  return draw(1, 0, i, 0);
}

export class VisitedConfigurations {
  readonly #limit: number;
  /** A bitset of the linearized operations with a known outcome. `#unknown` holds the others. */
  readonly #completed: Uint32Array;
  readonly #unknown: Uint32Array;
  /**
   * The range of words of `#completed` that an entry stores: the words before `#firstWord` are all
   * ones, and those from `#endWord` on are zero. The range is short, since operations are
   * linearized roughly in call order.
   */
  #firstWord = 0;
  #endWord = 0;
  readonly #zobristKeys: Uint32Array;
  #hashLow = 0;
  #hashHigh = 0;
  #entries = new Uint32Array(1024);
  #usedWords = 0;
  /** For each hash bucket, the offset of its newest entry plus one; 0 if empty. */
  #buckets = new Uint32Array(1024);
  #count = 0;

  /**
   * `completedCount` and `unknownCount` are the numbers of operations with a known and an unknown
   * outcome. `limit` is the maximum number of configurations. `randomWord` supplies the keys for
   * Zobrist hashing, which affect only speed.
   */
  constructor(
    completedCount: number,
    unknownCount: number,
    limit: number,
    randomWord = zobristKey,
  ) {
    this.#limit = limit;
    this.#completed = new Uint32Array(Math.ceil(completedCount / wordBits));
    this.#unknown = new Uint32Array(Math.ceil(unknownCount / wordBits));
    // Operations with an unknown outcome are not hashed, so entries that differ only in those
    // operations share a bucket.
    this.#zobristKeys = new Uint32Array(2 * completedCount).map((_, i) => randomWord(i));
  }

  get count(): number {
    return this.#count;
  }

  get isFull(): boolean {
    const entryWordsMax = headerWords + this.#completed.length + this.#unknown.length;
    return this.#count >= this.#limit || this.#usedWords + entryWordsMax > wordsMax;
  }

  /** Adds a completed operation to the current configuration, or removes it. */
  toggleCompleted(operation: number): void {
    const word = operation >>> 5;
    this.#completed[word]! ^= 1 << (operation & 31);
    this.#hashLow ^= this.#zobristKeys[2 * operation]!;
    this.#hashHigh ^= this.#zobristKeys[2 * operation + 1]!;
    this.#firstWord = Math.min(this.#firstWord, word);
    while (this.#completed[this.#firstWord] === fullWord) this.#firstWord++;
    this.#endWord = Math.max(this.#endWord, word + 1, this.#firstWord);
    while (this.#endWord > this.#firstWord && this.#completed[this.#endWord - 1] === 0)
      this.#endWord--;
  }

  /** Adds or removes an operation of unknown outcome. Such operations are numbered separately. */
  toggleUnknown(operation: number): void {
    this.#unknown[operation >>> 5]! ^= 1 << (operation & 31);
  }

  hasUnknown(operation: number): boolean {
    return (this.#unknown[operation >>> 5]! & (1 << (operation & 31))) !== 0;
  }

  /** Stores the current configuration, or returns false if it was visited. Requires `!isFull`. */
  add(state: number): boolean {
    const low = (this.#hashLow ^ Math.imul(state + 1, 0x9e3779b1)) >>> 0;
    const high = (this.#hashHigh ^ Math.imul(state + 1, 0x85ebca6b)) >>> 0;
    const bucket = low & (this.#buckets.length - 1);
    for (let entry = this.#buckets[bucket]!; entry !== 0; entry = this.#entries[entry + 2]!) {
      const offset = entry - 1;
      const isSameHash = this.#entries[offset] === low && this.#entries[offset + 1] === high;
      if (isSameHash && this.#subsumes(offset, state)) return false;
    }
    this.#appendEntry(low, high, state, bucket);
    return true;
  }

  /** Whether the contents of the entry at `offset` make the current configuration redundant. */
  #subsumes(offset: number, state: number): boolean {
    const entries = this.#entries;
    const length = this.#endWord - this.#firstWord;
    if (entries[offset + 2] !== state || entries[offset + 4] !== this.#firstWord) return false;
    if (entries[offset + 5] !== length) return false;
    const bitsOffset = offset + headerWords;
    for (let i = 0; i < length; i++) {
      if (entries[bitsOffset + i] !== this.#completed[this.#firstWord + i]) return false;
    }
    return this.#unknown.every(
      (current, i) => (entries[bitsOffset + length + i]! & ~current) === 0,
    );
  }

  #appendEntry(low: number, high: number, state: number, bucket: number): void {
    const offset = this.#usedWords;
    const length = this.#endWord - this.#firstWord;
    this.#usedWords += headerWords + length + this.#unknown.length;
    while (this.#usedWords > this.#entries.length) this.#growEntries();
    const header = [low, high, state, this.#buckets[bucket]!, this.#firstWord, length];
    this.#entries.set(header, offset);
    this.#entries.set(
      this.#completed.subarray(this.#firstWord, this.#endWord),
      offset + headerWords,
    );
    this.#entries.set(this.#unknown, offset + headerWords + length);
    this.#buckets[bucket] = offset + 1;
    if (++this.#count > this.#buckets.length) this.#rehash();
  }

  #growEntries(): void {
    const grownEntries = new Uint32Array(this.#entries.length * 2);
    grownEntries.set(this.#entries);
    this.#entries = grownEntries;
  }

  #rehash(): void {
    this.#buckets = new Uint32Array(this.#buckets.length * 4);
    const entries = this.#entries;
    for (let offset = 0; offset < this.#usedWords;) {
      const bucket = entries[offset]! & (this.#buckets.length - 1);
      entries[offset + 3] = this.#buckets[bucket]!;
      this.#buckets[bucket] = offset + 1;
      offset += headerWords + entries[offset + 5]! + this.#unknown.length;
    }
  }
}
