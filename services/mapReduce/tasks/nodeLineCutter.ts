/**
 * Splits a stream of byte chunks into lines. A line ends with LF or CRLF, and the last one may have
 * no terminator.
 */
import { assertUtf8 } from '../input/nodeUtf8.js';

const lineEnd = 10;
const carriageReturn = 13;

/** The default maximum line length, in bytes. */
const lineBytesMaxDefault = 128 * 1024 * 1024;

export interface LineCutterOptions {
  /** The input's name, for error messages. */
  readonly name: string;
  /** The byte offset of the first line. Default: 0. */
  readonly from?: number;
  /** Default: 128 MiB. */
  readonly lineBytesMax?: number;
}

export class LineCutter {
  readonly #name: string;
  readonly #lineBytesMax: number;
  #from: number;
  #to: number;
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;
  /** The chunks of an incomplete line. */
  #begun: Buffer[] = [];
  #begunBytes = 0;
  /** The last returned line, and the buffer and offset that hold its bytes. */
  #line = '';
  #lineBytes: Buffer = this.#bytes;
  #lineAt = 0;

  constructor({ name, from = 0, lineBytesMax = lineBytesMaxDefault }: LineCutterOptions) {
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
    return this.#to + this.#begunBytes;
  }

  /** Throws if the last returned line is not valid UTF-8. Call before the next `push`. */
  assertText(): void {
    const end = this.#lineAt + this.#to - this.#from;
    const bytes = this.#lineBytes.subarray(this.#lineAt, end);
    assertUtf8(this.#line, bytes, this.#name, this.#from);
  }

  /** Supplies the next chunk, which must stay unchanged until `next` returns undefined again. */
  push(bytes: Buffer): void {
    this.#bytes = bytes;
    this.#at = 0;
  }

  /** Returns the next line, or undefined if more bytes are needed. Throws if a line is too long. */
  next(): string | undefined {
    const end = this.#bytes.indexOf(lineEnd, this.#at);
    if (end < 0) {
      this.#hold();
      return undefined;
    }
    return this.#cut(end, end + 1);
  }

  /** Returns the unterminated last line, if any. Call at the end of the input. */
  last(): string | undefined {
    return this.#begunBytes === 0 ? undefined : this.#cut(this.#at, this.#at);
  }

  #cut(end: number, next: number): string {
    const [begun, at] = [this.#begun, this.#at];
    this.#from = this.#to;
    this.#to += this.#begunBytes + next - at;
    this.#at = next;
    if (begun.length === 0) return this.#textOf(this.#bytes, at, end);
    this.#begun = [];
    this.#begunBytes = 0;
    const whole = Buffer.concat([...begun, this.#bytes.subarray(at, end)]);
    return this.#textOf(whole, 0, whole.length);
  }

  #hold(): void {
    const rest = this.#bytes.subarray(this.#at);
    if (rest.length === 0) return;
    this.#begunBytes += rest.length;
    if (this.#begunBytes > this.#lineBytesMax) {
      throw new Error(`${this.#name} has a line of more than ${this.#lineBytesMax} bytes`);
    }
    // Copy the bytes, because the caller reuses its buffer.
    this.#begun.push(Buffer.from(rest));
    this.push(Buffer.alloc(0));
  }

  #textOf(bytes: Buffer, from: number, end: number): string {
    const isReturned = end > from && bytes[end - 1] === carriageReturn;
    this.#lineBytes = bytes;
    this.#lineAt = from;
    this.#line = bytes.toString('utf8', from, isReturned ? end - 1 : end);
    return this.#line;
  }
}
