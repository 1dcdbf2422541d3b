/**
 * Stores the values of many keys as JSON bytes outside the heap, with little overhead per value and
 * no garbage.
 *
 * A key's values form a circular linked list of records in memory chunks. A record has one word
 * with the next record's address, one word with its length and a start-of-value flag, and the
 * bytes. A chain is identified by its last record, which points to the first. A value that does not
 * fit into its chunk continues in another record.
 */
import { pushAll } from '../../../machines/basics/arrays.js';

/** The chunk size in 32-bit words: 256 KiB. */
const chunkWords = 2 ** 16;
/** A new record goes into a new chunk if the current chunk has fewer free words than this. */
const freeWordsMin = 16;
const headerWords = 2;
/** Values are read back in batches. A batch ends once it reaches this many bytes. */
const batchBytes = 32 * 1024;
/** Up to this length, a plain loop copies or encodes faster than the built-in functions. */
const loopCopyLengthMax = 48;
const comma = 44;

interface Chunk {
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
}

/** The pool of unused chunks. Reuse saves memory, because the GC is slow to free chunks. */
const freeChunks: Chunk[] = [];

export class ValueChains {
  readonly #chunks: Chunk[] = [];
  readonly #encoder = new TextEncoder();
  /** Builds the text of one batch of values. All readers share it; it is empty between batches. */
  readonly #batchBuilder = new TextBuilder();
  /** The address at which the next record will be written, in 32-bit words. */
  #nextAddress = 0;

  /** The memory used by the values of all keys, in bytes. */
  get bytes(): number {
    return 4 * this.#nextAddress;
  }

  /** Appends a value to a key's linked list (`chain`), or starts one. Returns its new address. */
  append(chain: number | undefined, json: string): number {
    let tail = chain;
    let unwrittenJson = json;
    for (let startFlag = 1; unwrittenJson !== ''; startFlag = 0) {
      const chunk = this.#currentChunk();
      const address = this.#nextAddress;
      const from = address % chunkWords;
      const { read, written } = this.#encode(unwrittenJson, chunk.bytes, 4 * (from + headerWords));
      chunk.words[from + 1] = 2 * written + startFlag;
      if (tail === undefined) chunk.words[from] = address;
      else {
        const { words } = this.#chunkAt(tail);
        const wordOffset = tail % chunkWords;
        chunk.words[from] = words[wordOffset]!;
        words[wordOffset] = address;
      }
      tail = address;
      this.#nextAddress += headerWords + Math.ceil(written / 4);
      unwrittenJson = read === unwrittenJson.length ? '' : unwrittenJson.slice(read);
    }
    return tail!;
  }

  /** Yields the values of a chain (one key's linked list) in order, in comma-separated batches. */
  *jsonBatches(chain: number): Generator<string> {
    const text = this.#batchBuilder;
    for (let address = chain; ;) {
      const previousChunk = this.#chunkAt(address);
      address = previousChunk.words[address % chunkWords]!;
      const { words, bytes } = this.#chunkAt(address);
      const wordOffset = address % chunkWords;
      const header = words[wordOffset + 1]!;
      if (header % 2 === 1) {
        if (text.length >= batchBytes) yield text.take();
        else if (text.length > 0) text.add(separator, 0, 1);
      }
      const from = 4 * (wordOffset + headerWords);
      text.add(bytes, from, from + (header >>> 1));
      if (address === chain) break;
    }
    yield text.take();
  }

  /** Discards all stored values and returns their memory to the pool. */
  clear(): void {
    this.#nextAddress = 0;
    pushAll(freeChunks, this.#chunks.splice(0));
  }

  #chunkAt(address: number): Chunk {
    return this.#chunks[Math.floor(address / chunkWords)]!;
  }

  /** Returns the chunk for the next record, allocating it if necessary. */
  #currentChunk(): Chunk {
    const freeWords = chunkWords - (this.#nextAddress % chunkWords);
    if (freeWords < freeWordsMin) this.#nextAddress += freeWords;
    const chunkIndex = Math.floor(this.#nextAddress / chunkWords);
    if (chunkIndex === this.#chunks.length) this.#chunks.push(freeChunks.pop() ?? newChunk());
    return this.#chunks[chunkIndex]!;
  }

  /** Writes as much of `text` as fits into `bytes`, as UTF-8, starting at offset `from`. */
  #encode(text: string, bytes: Uint8Array, from: number): { read: number; written: number } {
    if (text.length <= Math.min(loopCopyLengthMax, bytes.length - from)) {
      let index = 0;
      for (; index < text.length; index++) {
        const codeUnit = text.charCodeAt(index);
        if (codeUnit > 127) break;
        bytes[from + index] = codeUnit;
      }
      if (index === text.length) return { read: index, written: index };
    }
    return this.#encoder.encodeInto(text, bytes.subarray(from));
  }
}

function newChunk(): Chunk {
  const words = new Uint32Array(chunkWords);
  return { words, bytes: new Uint8Array(words.buffer) };
}

const separator = Uint8Array.of(comma);
const decoder = new TextDecoder();

/** Accumulates bytes and decodes them as one string. */
class TextBuilder {
  readonly #defaultBuffer = new Uint8Array(2 * batchBytes);
  #bytes = this.#defaultBuffer;
  length = 0;

  add(bytes: Uint8Array, from: number, to: number): void {
    const length = this.length + to - from;
    if (length > this.#bytes.length) {
      const largerBuffer = new Uint8Array(2 * length);
      largerBuffer.set(this.#bytes.subarray(0, this.length));
      this.#bytes = largerBuffer;
    }
    if (to - from > loopCopyLengthMax) this.#bytes.set(bytes.subarray(from, to), this.length);
    else
      for (let index = from; index < to; index++)
        this.#bytes[this.length + index - from] = bytes[index]!;
    this.length = length;
  }

  take(): string {
    const text = decoder.decode(this.#bytes.subarray(0, this.length));
    this.length = 0;
    // Release a buffer that was enlarged for a long value.
    this.#bytes = this.#defaultBuffer;
    return text;
  }
}
