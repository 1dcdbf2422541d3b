/** Splits a stream of byte chunks into UTF-8 lines. */

const newline = 10;
/** Rejects invalid UTF-8, and keeps a leading U+FEFF, which the default decoder drops. */
const decoderOptions = { fatal: true, ignoreBOM: true };

/** Splits a stream of byte chunks into UTF-8 lines. */
export class LineReader {
  readonly #lineBytesMax: number;
  readonly #onLine: (line: string) => void;
  readonly #decoder = new TextDecoder('utf-8', decoderOptions);
  /** The chunks of the incomplete last line. */
  #partialLine: Uint8Array[] = [];
  #partialLineBytes = 0;

  constructor(lineBytesMax: number, onLine: (line: string) => void) {
    this.#lineBytesMax = lineBytesMax;
    this.#onLine = onLine;
  }

  get hasPartialLine(): boolean {
    return this.#partialLineBytes > 0;
  }

  /**
   * Calls `onLine` for each line that ends in this chunk. Throws if a line is too long or not
   * UTF-8.
   */
  push(chunk: Uint8Array): void {
    let from = 0;
    for (let end = chunk.indexOf(newline); end >= 0; end = chunk.indexOf(newline, from)) {
      this.#onLine(this.#decoder.decode(this.#completeLine(chunk.subarray(from, end))));
      from = end + 1;
    }
    if (from === chunk.length) return;
    const part = chunk.slice(from);
    this.#partialLineBytes += part.length;
    if (this.#partialLineBytes > this.#lineBytesMax) {
      throw new RangeError(`a line of more than ${this.#lineBytesMax} bytes`);
    }
    this.#partialLine.push(part);
  }

  #completeLine(last: Uint8Array): Uint8Array {
    if (this.#partialLineBytes === 0) return last;
    const line = new Uint8Array(this.#partialLineBytes + last.length);
    let offset = 0;
    for (const part of [...this.#partialLine, last]) {
      line.set(part, offset);
      offset += part.length;
    }
    this.#partialLine = [];
    this.#partialLineBytes = 0;
    return line;
  }
}
