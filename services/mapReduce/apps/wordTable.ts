/**
 * A hash table that counts words without allocating a string per occurrence, which would dominate
 * the run time. It scans and stores UTF-8, so a lookup touches a few contiguous bytes.
 */
import { wordsIn } from './words.js';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The number of bytes scanned at a time. The buffer grows for longer words. */
const partLength = 16 * 1024;
/** Terminates each stored word. */
const lineEnd = 10;
/** The layout of an entry: the word's hash, its offset in the word buffer, and its count. */
const [hashAt, fromAt, countAt, factCount] = [0, 1, 2, 3];

/** Character classes. A letter starts a word; a mark or joiner can only continue one. */
const [other, letter, joined] = [0, 1, 2];
/** The character classes of the code points below 0x3000. */
let kinds: Uint8Array | undefined;

function kindTable(): Uint8Array {
  return Uint8Array.from({ length: 0x3000 }, (_, code) => kindOf(code));
}

function kindOf(code: number): number {
  const character = String.fromCodePoint(code);
  if (/^\p{L}$/u.test(character)) return letter;
  return /^[\p{M}\u200c\u200d]$/u.test(character) ? joined : other;
}

export class WordTable {
  /** The scan buffer: an unfinished word from the previous chunk, followed by new text. */
  #text = new Uint8Array(partLength);
  /** The bytes of all words, each followed by a newline. */
  #words = new Uint8Array(2 ** 16);
  #wordsLength = 0;
  /** The entries, indexed from 1. */
  #facts = new Int32Array(factCount * 2 ** 12);
  #count = 0;
  /** Open addressing: an entry index, or 0 for a free slot. The load factor is at most 0.5. */
  #slots = new Int32Array(2 ** 12);

  /** Empties the table but keeps its capacity. */
  clear(): void {
    this.#slots.fill(0);
    this.#count = 0;
    this.#wordsLength = 0;
  }

  /**
   * Reports words and their counts. A word may be reported more than once, and its counts add up.
   */
  forEach(tell: (word: string, count: number) => void): void {
    const runs = decoder.decode(this.#words.subarray(0, this.#wordsLength)).split('\n');
    for (let place = 1; place <= this.#count; place++) {
      const count = this.#facts[factCount * place + countAt]!;
      for (const word of wordsIn(runs[place - 1]!)) tell(word, count);
    }
  }

  /** Counts each run of letters and their marks. */
  addAll(text: string): void {
    kinds ??= kindTable();
    let held = 0;
    for (let at = 0; at < text.length; ) {
      if (this.#text.length < 2 * held) this.#text = doubled(this.#text);
      const room = this.#text.subarray(held);
      // A surrogate cut off at the end needs three bytes, which do not fit, so it is not read yet.
      const part = text.slice(at, at + room.length);
      const { read, written } = encoder.encodeInto(part, room);
      at += read;
      held = this.#look(held + written, at === text.length);
    }
  }

  /** Counts the buffered words. Moves an unfinished one to the front and returns its length. */
  #look(length: number, isLast: boolean): number {
    const text = this.#text;
    const kindOfByte = kinds!;
    let wide = other;
    let from = -1;
    let hash = 0;
    for (let at = 0; at < length; at++) {
      const byte = text[at]!;
      let kind = kindOfByte[byte];
      if (byte >= 0x80) {
        // Continuation bytes have the class of their leading byte.
        if (byte >= 0xc0) wide = wideKind(text, at);
        kind = wide;
      }
      if (kind === letter || (kind === joined && from >= 0)) {
        if (from < 0) {
          from = at;
          hash = 0;
        }
        hash = (Math.imul(hash, 31) + byte) | 0;
      } else if (from >= 0) {
        this.#add(from, at, hash);
        from = -1;
      }
    }
    if (from < 0) return 0;
    if (isLast) this.#add(from, length, hash);
    else text.copyWithin(0, from, length);
    return length - from;
  }

  #add(from: number, to: number, hash: number): void {
    const facts = this.#facts;
    const slots = this.#slots;
    const last = slots.length - 1;
    let at = (hash ^ (hash >>> 15)) & last;
    for (; slots[at] !== 0; at = (at + 1) & last) {
      const fact = factCount * slots[at]!;
      if (facts[fact + hashAt] !== hash || !this.#isAt(facts[fact + fromAt]!, from, to)) continue;
      facts[fact + countAt]!++;
      return;
    }
    slots[at] = ++this.#count;
    this.#begin(from, to, hash);
    if (2 * this.#count > last) this.#grow();
  }

  /** Whether the stored word at `begin` equals the scanned bytes from `from` to `to`. */
  #isAt(begin: number, from: number, to: number): boolean {
    const text = this.#text;
    const words = this.#words;
    let at = begin;
    for (let next = from; next < to; next++) if (words[at++] !== text[next]) return false;
    return words[at] === lineEnd;
  }

  #begin(from: number, to: number, hash: number): void {
    const begin = this.#wordsLength;
    const end = begin + to - from;
    while (this.#words.length <= end) this.#words = doubled(this.#words);
    this.#words.set(this.#text.subarray(from, to), begin);
    this.#words[end] = lineEnd;
    this.#wordsLength = end + 1;
    const fact = factCount * this.#count;
    if (this.#facts.length < fact + factCount) this.#facts = doubled(this.#facts);
    this.#facts.set([hash, begin, 1], fact);
  }

  #grow(): void {
    this.#slots = new Int32Array(2 * this.#slots.length);
    const last = this.#slots.length - 1;
    for (let place = 1; place <= this.#count; place++) {
      const hash = this.#facts[factCount * place + hashAt]!;
      let at = (hash ^ (hash >>> 15)) & last;
      while (this.#slots[at] !== 0) at = (at + 1) & last;
      this.#slots[at] = place;
    }
  }
}

/** The class of the multi-byte character that starts at `offset`. */
function wideKind(text: Uint8Array, at: number): number {
  const [first, second, third, fourth] = [text[at]!, text[at + 1]!, text[at + 2]!, text[at + 3]!];
  const low = second & 0x3f;
  if (first < 0xe0) return kinds![((first & 0x1f) << 6) | low]!;
  const code = ((first & 0x0f) << 12) | (low << 6) | (third & 0x3f);
  const whole =
    first < 0xf0 ? code : ((first & 0x07) << 18) | ((code & 0xfff) << 6) | (fourth & 0x3f);
  return whole < kinds!.length ? kinds![whole]! : kindOf(whole);
}

function doubled<T extends Uint8Array | Int32Array>(array: T): T {
  const twice = new (array.constructor as new (length: number) => T)(2 * array.length);
  twice.set(array);
  return twice;
}
