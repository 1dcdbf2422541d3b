/** Splits a stream of byte chunks into UTF-8 lines. */

const newline = 10;
/** Rejects invalid UTF-8, and keeps a leading U+FEFF, which the default decoder drops. */
const decoding = { fatal: true, ignoreBOM: true };

/** Splits a stream of byte chunks into UTF-8 lines. */
export class LineReader {
  readonly #lineBytesMax: number;
  readonly #take: (line: string) => void;
  readonly #decoder = new TextDecoder('utf-8', decoding);
  /** The chunks of the incomplete last line. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;

  constructor(lineBytesMax: number, take: (line: string) => void) {
    this.#lineBytesMax = lineBytesMax;
    this.#take = take;
  }

  get hasRest(): boolean {
    return this.#restBytes > 0;
  }

  /**
   * Calls `onLine` for each line that ends in this chunk. Throws if a line is too long or not
   * UTF-8.
   */
  push(chunk: Uint8Array): void {
    let from = 0;
    for (let end = chunk.indexOf(newline); end >= 0; end = chunk.indexOf(newline, from)) {
      this.#take(this.#decoder.decode(this.#joined(chunk.subarray(from, end))));
      from = end + 1;
    }
    if (from === chunk.length) return;
    const part = chunk.slice(from);
    this.#restBytes += part.length;
    if (this.#restBytes > this.#lineBytesMax) {
      throw new RangeError(`a line of more than ${this.#lineBytesMax} bytes`);
    }
    this.#rest.push(part);
  }

  #joined(last: Uint8Array): Uint8Array {
    if (this.#restBytes === 0) return last;
    const line = new Uint8Array(this.#restBytes + last.length);
    let at = 0;
    for (const part of [...this.#rest, last]) {
      line.set(part, at);
      at += part.length;
    }
    this.#rest = [];
    this.#restBytes = 0;
    return line;
  }
}
