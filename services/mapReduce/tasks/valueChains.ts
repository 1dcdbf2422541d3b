/**
 * Stores the values of many keys as JSON bytes outside the heap, with little overhead per value and
 * no garbage.
 *
 * A key's values form a circular linked list of records in memory chunks. A record has one word
 * with the next record's address, one word with its length and a start-of-value flag, and the
 * bytes. A chain is identified by its last record, which points to the first. A value that does not
 * fit into its chunk continues in another record.
 */

/** The chunk size in 32-bit words: 256 KiB. */
const chunkWords = 2 ** 16;
/** No record starts in a chunk that has fewer free words than this. */
const leastWords = 16;
const headWords = 2;
/** A batch of values ends once it reaches this many bytes. */
const textBytes = 32 * 1024;
/** Up to this length, a loop copies or encodes faster than the built-in functions. */
const shortLength = 48;
const comma = 44;

interface Chunk {
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
}

/**
 * A pool of free chunks. Without it, old and new chunks would coexist for a while, because the
 * garbage collector frees such memory on a background thread.
 */
const spare: Chunk[] = [];

export class ValueChains {
  readonly #chunks: Chunk[] = [];
  readonly #encoder = new TextEncoder();
  /** Empty between batches, so concurrent readers can share it. */
  readonly #text = new ByteText();
  /** The address of the next record, in words. */
  #end = 0;

  /** The memory used by all chains. */
  get bytes(): number {
    return 4 * this.#end;
  }

  /** Appends a value to a chain, or starts a new one. Returns the chain's new address. */
  append(chain: number | undefined, json: string): number {
    let tail = chain;
    let rest = json;
    for (let begins = 1; rest !== ''; begins = 0) {
      const chunk = this.#open();
      const at = this.#end;
      const from = at % chunkWords;
      const { read, written } = this.#encode(rest, chunk.bytes, 4 * (from + headWords));
      chunk.words[from + 1] = 2 * written + begins;
      if (tail === undefined) chunk.words[from] = at;
      else {
        const { words } = this.#chunkAt(tail);
        const place = tail % chunkWords;
        chunk.words[from] = words[place]!;
        words[place] = at;
      }
      tail = at;
      this.#end += headWords + Math.ceil(written / 4);
      rest = read === rest.length ? '' : rest.slice(read);
    }
    return tail!;
  }

  /** Yields a chain's values in order, in comma-separated batches. */
  *texts(chain: number): Generator<string> {
    const text = this.#text;
    for (let at = chain; ; ) {
      const before = this.#chunkAt(at);
      at = before.words[at % chunkWords]!;
      const { words, bytes } = this.#chunkAt(at);
      const place = at % chunkWords;
      const head = words[place + 1]!;
      if (head % 2 === 1) {
        if (text.length >= textBytes) yield text.take();
        else if (text.length > 0) text.add(separator, 0, 1);
      }
      const from = 4 * (place + headWords);
      text.add(bytes, from, from + (head >>> 1));
      if (at === chain) break;
    }
    yield text.take();
  }

  /** Invalidates all chains and returns their memory to the pool. */
  clear(): void {
    this.#end = 0;
    spare.push(...this.#chunks.splice(0));
  }

  #chunkAt(address: number): Chunk {
    return this.#chunks[Math.floor(address / chunkWords)]!;
  }

  /** Returns the chunk for the next record, allocating it if necessary. */
  #open(): Chunk {
    const left = chunkWords - (this.#end % chunkWords);
    if (left < leastWords) this.#end += left;
    const number = Math.floor(this.#end / chunkWords);
    if (number === this.#chunks.length) this.#chunks.push(spare.pop() ?? newChunk());
    return this.#chunks[number]!;
  }

  /** Encodes as much of the text as fits. */
  #encode(text: string, bytes: Uint8Array, from: number): { read: number; written: number } {
    if (text.length <= Math.min(shortLength, bytes.length - from)) {
      let at = 0;
      for (; at < text.length; at++) {
        const unit = text.charCodeAt(at);
        if (unit > 127) break;
        bytes[from + at] = unit;
      }
      if (at === text.length) return { read: at, written: at };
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
class ByteText {
  readonly #usual = new Uint8Array(2 * textBytes);
  #bytes = this.#usual;
  length = 0;

  add(bytes: Uint8Array, from: number, to: number): void {
    const length = this.length + to - from;
    if (length > this.#bytes.length) {
      const longer = new Uint8Array(2 * length);
      longer.set(this.#bytes.subarray(0, this.length));
      this.#bytes = longer;
    }
    if (to - from > shortLength) this.#bytes.set(bytes.subarray(from, to), this.length);
    else for (let at = from; at < to; at++) this.#bytes[this.length + at - from] = bytes[at]!;
    this.length = length;
  }

  take(): string {
    const text = decoder.decode(this.#bytes.subarray(0, this.length));
    this.length = 0;
    // Release a buffer that was enlarged for a long value.
    this.#bytes = this.#usual;
    return text;
  }
}
