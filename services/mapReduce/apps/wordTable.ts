/**
 * A hash table that counts words. It avoids allocating a string per occurrence, because those
 * allocations would dominate the run time. The table scans and stores UTF-8, so a lookup touches
 * only a few contiguous bytes.
 */
import { splitRun } from './words.js';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The number of bytes scanned at a time. The buffer grows for longer words. */
const scanBytes = 16 * 1024;
/** The newline byte, which terminates each stored word. */
const lineFeed = 10;
/** The layout of an entry: the word's hash, its offset in the word buffer, and its count. */
const [hashField, offsetField, countField, entryWidth] = [0, 1, 2, 3];

/** Character classes. A letter can start a word. A mark or zero-width joiner only continues one. */
const [nonLetter, letter, joiner] = [0, 1, 2];
/** A lookup table with the character class of each code point below 0x3000. */
let characterClasses: Uint8Array | undefined;

function classOf(code: number): number {
  const character = String.fromCodePoint(code);
  if (/^\p{L}$/u.test(character)) return letter;
  return /^[\p{M}\u200c\u200d]$/u.test(character) ? joiner : nonLetter;
}

export class WordTable {
  /** The scan buffer: an unfinished word from the previous chunk, followed by new text. */
  #scanBuffer = new Uint8Array(scanBytes);
  /** The bytes of all words, each followed by a newline. */
  #words = new Uint8Array(2 ** 16);
  #wordsLength = 0;
  /** The entries, indexed from 1. */
  #entries = new Int32Array(entryWidth * 2 ** 12);
  #entryCount = 0;
  /** Open-addressed hash slots, at most half in use. Each holds an entry index, or 0 if free. */
  #slots = new Int32Array(2 ** 12);

  /** Empties the table but keeps its capacity. */
  clear(): void {
    this.#slots.fill(0);
    this.#entryCount = 0;
    this.#wordsLength = 0;
  }

  /** Calls `onWord` with each word and a count. A word may repeat; the caller sums its counts. */
  forEach(onWord: (word: string, count: number) => void): void {
    const runs = decoder.decode(this.#words.subarray(0, this.#wordsLength)).split('\n');
    for (let entryIndex = 1; entryIndex <= this.#entryCount; entryIndex++) {
      const count = this.#entries[entryWidth * entryIndex + countField]!;
      for (const word of splitRun(runs[entryIndex - 1]!)) onWord(word, count);
    }
  }

  /** Counts the words of `text`. A word is a sequence of letters and their combining marks. */
  addAll(text: string): void {
    characterClasses ??= Uint8Array.from({ length: 0x3000 }, (_, code) => classOf(code));
    let carriedBytes = 0;
    for (let offset = 0; offset < text.length;) {
      if (this.#scanBuffer.length < 2 * carriedBytes)
        this.#scanBuffer = withDoubledCapacity(this.#scanBuffer);
      const freeSpace = this.#scanBuffer.subarray(carriedBytes);
      // The slice may end with half a surrogate pair. That is safe: the half needs three bytes,
      // which do not fit, so `encodeInto` leaves it for the next iteration.
      const part = text.slice(offset, offset + freeSpace.length);
      const { read, written } = encoder.encodeInto(part, freeSpace);
      offset += read;
      carriedBytes = this.#scan(carriedBytes + written, offset === text.length);
    }
  }

  /**
   * Counts the words in the scan buffer. Moves an unfinished last word to the start of the buffer,
   * and returns that word's length.
   */
  #scan(length: number, isLast: boolean): number {
    const text = this.#scanBuffer;
    const classOfByte = characterClasses!;
    let multiByteClass = nonLetter;
    let from = -1;
    let hash = 0;
    for (let offset = 0; offset < length; offset++) {
      const byte = text[offset]!;
      let characterClass = classOfByte[byte];
      if (byte >= 0x80) {
        // Continuation bytes have the class of their leading byte.
        if (byte >= 0xc0) multiByteClass = classOfMultiByte(text, offset);
        characterClass = multiByteClass;
      }
      if (characterClass === letter || (characterClass === joiner && from >= 0)) {
        if (from < 0) {
          from = offset;
          hash = 0;
        }
        hash = (Math.imul(hash, 31) + byte) | 0;
      } else if (from >= 0) {
        this.#countWord(from, offset, hash);
        from = -1;
      }
    }
    if (from < 0) return 0;
    if (isLast) this.#countWord(from, length, hash);
    else text.copyWithin(0, from, length);
    return length - from;
  }

  #countWord(from: number, to: number, hash: number): void {
    const entries = this.#entries;
    const slots = this.#slots;
    const mask = slots.length - 1;
    let offset = (hash ^ (hash >>> 15)) & mask;
    for (; slots[offset] !== 0; offset = (offset + 1) & mask) {
      const entryOffset = entryWidth * slots[offset]!;
      if (
        entries[entryOffset + hashField] !== hash ||
        !this.#matchesStoredWord(entries[entryOffset + offsetField]!, from, to)
      )
        continue;
      entries[entryOffset + countField]!++;
      return;
    }
    slots[offset] = ++this.#entryCount;
    this.#insertEntry(from, to, hash);
    if (2 * this.#entryCount > mask) this.#growSlots();
  }

  /** Whether the stored word at `begin` equals the scanned bytes from `from` to `to`. */
  #matchesStoredWord(begin: number, from: number, to: number): boolean {
    const text = this.#scanBuffer;
    const words = this.#words;
    let offset = begin;
    for (let next = from; next < to; next++) if (words[offset++] !== text[next]) return false;
    return words[offset] === lineFeed;
  }

  #insertEntry(from: number, to: number, hash: number): void {
    const begin = this.#wordsLength;
    const end = begin + to - from;
    while (this.#words.length <= end) this.#words = withDoubledCapacity(this.#words);
    this.#words.set(this.#scanBuffer.subarray(from, to), begin);
    this.#words[end] = lineFeed;
    this.#wordsLength = end + 1;
    const entryOffset = entryWidth * this.#entryCount;
    if (this.#entries.length < entryOffset + entryWidth)
      this.#entries = withDoubledCapacity(this.#entries);
    this.#entries.set([hash, begin, 1], entryOffset);
  }

  #growSlots(): void {
    this.#slots = new Int32Array(2 * this.#slots.length);
    const mask = this.#slots.length - 1;
    for (let entryIndex = 1; entryIndex <= this.#entryCount; entryIndex++) {
      const hash = this.#entries[entryWidth * entryIndex + hashField]!;
      let offset = (hash ^ (hash >>> 15)) & mask;
      while (this.#slots[offset] !== 0) offset = (offset + 1) & mask;
      this.#slots[offset] = entryIndex;
    }
  }
}

function classOfMultiByte(text: Uint8Array, offset: number): number {
  const [first, second, third, fourth] = [
    text[offset]!,
    text[offset + 1]!,
    text[offset + 2]!,
    text[offset + 3]!,
  ];
  const low = second & 0x3f;
  if (first < 0xe0) return characterClasses![((first & 0x1f) << 6) | low]!;
  const code = ((first & 0x0f) << 12) | (low << 6) | (third & 0x3f);
  const codePoint =
    first < 0xf0 ? code : ((first & 0x07) << 18) | ((code & 0xfff) << 6) | (fourth & 0x3f);
  return codePoint < characterClasses!.length ? characterClasses![codePoint]! : classOf(codePoint);
}

function withDoubledCapacity<T extends Uint8Array | Int32Array>(array: T): T {
  const larger = new (array.constructor as new (length: number) => T)(2 * array.length);
  larger.set(array);
  return larger;
}
