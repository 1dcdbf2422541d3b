/** Splits byte chunks into lines that end with LF or CRLF. The last line needs no terminator. */

import { assertUtf8 } from '../input/nodeUtf8.js';
import { PermanentFailure } from '../job/assignment.js';

const lineFeed = 10;
const carriageReturn = 13;

const lineBytesMaxDefault = 128 * 1024 * 1024;

export interface LineSplitterOptions {
  /** The input's name, for error messages. */
  readonly name: string;
  /** The byte offset of the first line. Default: 0. */
  readonly from?: number;
  /** The maximum line length, in bytes. Default: 128 MiB. */
  readonly lineBytesMax?: number;
}

export class LineSplitter {
  readonly #name: string;
  readonly #lineBytesMax: number;
  #from: number;
  #to: number;
  #bytes: Buffer = Buffer.alloc(0);
  #offset = 0;
  /** The chunks of an incomplete line. */
  #partialChunks: Buffer[] = [];
  #partialByteCount = 0;
  /** The last returned line, and the buffer and offset that hold its bytes. */
  #line = '';
  #lineBytes: Buffer = this.#bytes;
  #lineOffset = 0;

  constructor({ name, from = 0, lineBytesMax = lineBytesMaxDefault }: LineSplitterOptions) {
    this.#name = name;
    this.#lineBytesMax = lineBytesMax;
    this.#from = from;
    this.#to = from;
  }

  /** The byte offset of the last returned line. */
  get from(): number {
    return this.#from;
  }

  /** The byte offset of the next line. */
  get to(): number {
    return this.#to;
  }

  /** The byte offset of the next chunk to push. Valid once `next` has returned undefined. */
  get end(): number {
    return this.#to + this.#partialByteCount;
  }

  /** Throws if the last returned line is not valid UTF-8. Call before the next `push`. */
  assertValidUtf8(): void {
    const end = this.#lineOffset + this.#to - this.#from;
    const bytes = this.#lineBytes.subarray(this.#lineOffset, end);
    assertUtf8(this.#line, bytes, this.#name, this.#from);
  }

  /** Supplies the next chunk, which must stay unchanged until `next` returns undefined again. */
  push(bytes: Buffer): void {
    this.#bytes = bytes;
    this.#offset = 0;
  }

  /** Returns the next line, or undefined if more bytes are needed. Throws if a line is too long. */
  next(): string | undefined {
    const end = this.#bytes.indexOf(lineFeed, this.#offset);
    if (end < 0) {
      this.#savePartial();
      return undefined;
    }
    return this.#takeLine(end, end + 1);
  }

  /** Returns the unterminated last line, if any. Call at the end of the input. */
  last(): string | undefined {
    return this.#partialByteCount === 0 ? undefined : this.#takeLine(this.#offset, this.#offset);
  }

  #takeLine(end: number, next: number): string {
    const [partial, offset] = [this.#partialChunks, this.#offset];
    this.#from = this.#to;
    this.#to += this.#partialByteCount + next - offset;
    this.#offset = next;
    if (partial.length === 0) return this.#decodeLine(this.#bytes, offset, end);
    this.#partialChunks = [];
    this.#partialByteCount = 0;
    const lineBytes = Buffer.concat([...partial, this.#bytes.subarray(offset, end)]);
    return this.#decodeLine(lineBytes, 0, lineBytes.length);
  }

  #savePartial(): void {
    const rest = this.#bytes.subarray(this.#offset);
    if (rest.length === 0) return;
    this.#partialByteCount += rest.length;
    if (this.#partialByteCount > this.#lineBytesMax) {
      throw new PermanentFailure(
        `${this.#name} has a line of more than ${this.#lineBytesMax} bytes`,
      );
    }
    // Copy the bytes, because the caller reuses its buffer.
    this.#partialChunks.push(Buffer.from(rest));
    this.push(Buffer.alloc(0));
  }

  #decodeLine(bytes: Buffer, from: number, end: number): string {
    const hasCarriageReturn = end > from && bytes[end - 1] === carriageReturn;
    this.#lineBytes = bytes;
    this.#lineOffset = from;
    this.#line = bytes.toString('utf8', from, hasCarriageReturn ? end - 1 : end);
    return this.#line;
  }
}
