/**
 * An incremental parser for RESP requests, which are the same in RESP2 and RESP3: an array of bulk
 * strings, or an inline line.
 *
 * Feed chunks to `push`. When `next` returns true, the parser's own fields hold the request. After
 * a protocol error, which is worded as in Redis, the parser reads nothing more.
 */

import { type RedisLimits, unauthenticatedLimits } from './limits.js';
import { IncomingBytes } from './protocol/incomingBytes.js';
import { parseInteger } from './protocol/integer.js';
import type { Request } from './protocol/request.js';

export type ParserLimits = Pick<
  RedisLimits,
  'argumentsMax' | 'bulkBytesMax' | 'lineBytesMax' | 'requestBytesMax'
>;

const star = 0x2a;
const dollar = 0x24;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;
const asciiZero = 0x30;
const asciiNine = 0x39;
const unknownLength = -1;
/** Offset arrays longer than this are released instead of being reused for the next request. */
const reusedOffsetsMax = 1024;

export class RequestParser implements Request {
  bytes: Uint8Array = new Uint8Array(0);
  count = 0;
  starts: number[] = [];
  ends: number[] = [];
  /** Text of the error reply after a protocol error. */
  protocolError: string | undefined = undefined;
  /** Whether the client has authenticated. Until it has, it may send only small requests. */
  isAuthenticated = true;

  readonly #limits: ParserLimits;
  readonly #incoming = new IncomingBytes();
  /** Start offset of the current request, and the read offset. */
  #requestStart = 0;
  #offset = 0;
  /** The offset at which the search for a line end resumes, so that no byte is scanned twice. */
  #searchedEnd = 0;
  /** Number of arguments still to read. If 0, a request starts at `#offset`. */
  #remainingArguments = 0;
  #bulkLength = unknownLength;

  constructor(limits: ParserLimits) {
    this.#limits = limits;
  }

  /** Adds received bytes. The caller must not modify `chunk` afterwards. */
  push(chunk: Uint8Array): void {
    const isInBulk = this.#bulkLength !== unknownLength;
    const neededEnd = isInBulk ? this.#offset + this.#bulkLength + 2 : 0;
    const shift = this.#incoming.push(chunk, this.#requestStart, neededEnd);
    if (shift === 0) return;
    this.#requestStart -= shift;
    this.#offset -= shift;
    this.#searchedEnd = Math.max(0, this.#searchedEnd - shift);
    for (let index = 0; index < this.count; index++) {
      this.starts[index]! -= shift;
      this.ends[index]! -= shift;
    }
  }

  /** Bytes received but not yet parsed. */
  get unparsedBytes(): number {
    return this.#incoming.receivedEnd - this.#offset;
  }

  /** The memory of the receive buffer, and of the offsets of an incomplete request's arguments. */
  get heldBytes(): number {
    const { bytes, receivedEnd } = this.#incoming;
    return Math.max(bytes.length, receivedEnd) + 16 * this.count;
  }

  /** Parses the next request. Returns false if none is complete. */
  next(): boolean {
    while (this.protocolError === undefined) {
      if (this.#remainingArguments > 0) return this.#readArguments();
      this.#requestStart = this.#offset;
      this.count = 0;
      if (this.starts.length > reusedOffsetsMax) {
        this.starts = [];
        this.ends = [];
      }
      if (this.#offset === this.#incoming.end) return this.#releaseBuffer();
      const isArray = this.#incoming.bytes[this.#offset] === star;
      if (!(isArray ? this.#readArrayHeader() : this.#readInline())) return false;
      if (!isArray && this.count > 0) return true;
    }
    return false;
  }

  #releaseBuffer(): false {
    this.#incoming.clear();
    // Do not keep the last request's buffer alive while the client is idle.
    this.bytes = this.#incoming.bytes;
    this.#requestStart = 0;
    this.#offset = 0;
    this.#searchedEnd = 0;
    return false;
  }

  /**
   * Reads the array header that starts a request. Returns false if the line is incomplete or
   * invalid. An empty array is skipped.
   */
  #readArrayHeader(): boolean {
    const count = this.#readNumber('too big mbulk count string');
    if (count === undefined) return false;
    if (Number.isNaN(count) || count > this.#limits.argumentsMax) {
      return this.#fail('invalid multibulk length');
    }
    if (count > unauthenticatedLimits.argumentsMax && !this.isAuthenticated) {
      return this.#fail('unauthenticated multibulk length');
    }
    this.#remainingArguments = Math.max(0, count);
    return true;
  }

  #readArguments(): boolean {
    const { bytes, end } = this.#incoming;
    while (this.#remainingArguments > 0) {
      if (this.#bulkLength === unknownLength && !this.#readBulkHeader()) return false;
      const bulkEnd = this.#offset + this.#bulkLength;
      if (bulkEnd + 2 > end) return false;
      this.starts[this.count] = this.#offset;
      this.ends[this.count] = bulkEnd;
      this.count++;
      this.#offset = bulkEnd + 2;
      this.#bulkLength = unknownLength;
      this.#remainingArguments--;
    }
    this.bytes = bytes;
    return true;
  }

  #readBulkHeader(): boolean {
    const typeByte = this.#incoming.bytes[this.#offset]!;
    const length = this.#readNumber('too big bulk count string');
    if (length === undefined) return false;
    if (typeByte !== dollar)
      return this.#fail(`expected '$', got '${String.fromCharCode(typeByte)}'`);
    if (!(length >= 0 && length <= this.#limits.bulkBytesMax)) {
      return this.#fail('invalid bulk length');
    }
    if (length > unauthenticatedLimits.bulkBytesMax && !this.isAuthenticated) {
      return this.#fail('unauthenticated bulk length');
    }
    if (this.#offset + length - this.#requestStart > this.#limits.requestBytesMax) {
      return this.#fail(`too big request, more than ${this.#limits.requestBytesMax} bytes`);
    }
    this.#bulkLength = length;
    return true;
  }

  /**
   * Reads the line at `#offset` as a type byte and a number. Returns NaN if the number is invalid,
   * and undefined if the line is incomplete or too long. A line that is too long also causes a
   * protocol error with `tooLongMessage`.
   */
  #readNumber(tooLongMessage: string): number | undefined {
    const { bytes, end } = this.#incoming;
    let value = 0;
    let offset = this.#offset + 1;
    for (; offset < end; offset++) {
      const byte = bytes[offset]!;
      if (byte < asciiZero || byte > asciiNine) break;
      value = value * 10 + (byte - asciiZero);
    }
    const digitCount = offset - this.#offset - 1;
    const isCanonical =
      digitCount > 0 && (digitCount === 1 || bytes[this.#offset + 1] !== asciiZero);
    if (isCanonical && offset + 1 < end && bytes[offset] === carriageReturn) {
      this.#offset = offset + 2;
      return value;
    }
    return this.#readNumberSlowly(tooLongMessage);
  }

  /** The slow path of `#readNumber`, for an incomplete line or a negative or invalid number. */
  #readNumberSlowly(tooLongMessage: string): number | undefined {
    const lineEnd = this.#findInLine(carriageReturn, tooLongMessage);
    if (lineEnd === undefined || lineEnd + 1 >= this.#incoming.end) return undefined;
    const value = parseInteger(this.#incoming.bytes, this.#offset + 1, lineEnd);
    this.#offset = lineEnd + 2;
    return value === undefined ? Number.NaN : Number(value);
  }

  /** Parses an inline request. An empty line sets `count` to 0. */
  #readInline(): boolean {
    const lineEnd = this.#findInLine(lineFeed, 'too big inline request');
    if (lineEnd === undefined) return false;
    const { bytes } = this.#incoming;
    const hasReturn = lineEnd > this.#offset && bytes[lineEnd - 1] === carriageReturn;
    const words = splitInline(bytes, this.#offset, hasReturn ? lineEnd - 1 : lineEnd);
    if (words === undefined) return this.#fail('unbalanced quotes in request');
    this.#offset = lineEnd + 1;
    this.bytes = words.bytes;
    this.starts = words.starts;
    this.ends = words.ends;
    this.count = words.starts.length;
    return true;
  }

  /** Returns the offset of `byte` in the line that starts at `#offset`, if it has arrived. */
  #findInLine(byte: number, tooLongMessage: string): number | undefined {
    const { bytes, end } = this.#incoming;
    const lineEndMax = this.#offset + this.#limits.lineBytesMax;
    const from = Math.max(this.#searchedEnd, this.#offset);
    const to = Math.min(end, lineEndMax + 1);
    const foundIndex = bytes.subarray(from, to).indexOf(byte);
    if (foundIndex >= 0) return from + foundIndex;
    this.#searchedEnd = to;
    if (end > lineEndMax) this.#fail(tooLongMessage);
    return undefined;
  }

  #fail(message: string): false {
    this.protocolError = `ERR Protocol error: ${message}`;
    return this.#releaseBuffer();
  }
}

const space = 0x20;
const doubleQuote = 0x22;
const singleQuote = 0x27;
const backslash = 0x5c;

/** Maps the character after a backslash to the byte that it stands for. */
const escapes: Readonly<Record<number, number>> = {
  0x6e: 0x0a, // n
  0x72: 0x0d, // r
  0x74: 0x09, // t
  0x62: 0x08, // b
  0x61: 0x07, // a
};

/** The unquoted words of a line, concatenated in `bytes`. */
export interface InlineWords {
  readonly bytes: Uint8Array;
  readonly starts: number[];
  readonly ends: number[];
}

/**
 * Splits an inline request, as typed with telnet, into words. Returns undefined for unbalanced
 * quotes. Double quotes support the escapes `\n \r \t \b \a \\ \"` and `\xhh`. Single quotes
 * support only `\'`.
 */
export function splitInline(line: Uint8Array, start: number, end: number): InlineWords | undefined {
  const words: InlineWords = { bytes: new Uint8Array(end - start), starts: [], ends: [] };
  let offset = start;
  let writeOffset = 0;
  for (;;) {
    while (offset < end && isSpace(line[offset]!)) offset++;
    if (offset >= end) return words;
    words.starts.push(writeOffset);
    // A quote may open inside a word, but a closing quote must be followed by whitespace.
    while (offset < end && !isSpace(line[offset]!)) {
      const byte = line[offset]!;
      if (byte !== doubleQuote && byte !== singleQuote) {
        words.bytes[writeOffset++] = byte;
        offset++;
        continue;
      }
      const quoted = unquote(line, offset, end, words.bytes, writeOffset);
      if (quoted === undefined) return undefined;
      offset = quoted.offset;
      writeOffset = quoted.written;
      if (offset < end && !isSpace(line[offset]!)) return undefined;
    }
    words.ends.push(writeOffset);
  }
}

/** Unescapes the quoted text at `start` into `target`. Returns undefined if it is unterminated. */
function unquote(
  line: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  from: number,
): { offset: number; written: number } | undefined {
  const quote = line[start]!;
  let written = from;
  for (let offset = start + 1; offset < end; offset++) {
    const byte = line[offset]!;
    if (byte === quote) return { offset: offset + 1, written };
    if (byte !== backslash || offset + 1 >= end) {
      target[written++] = byte;
    } else if (quote === singleQuote) {
      if (line[offset + 1] === singleQuote) offset++;
      target[written++] = line[offset]!;
    } else if (line[offset + 1] === 0x78 && hexByte(line, offset + 2, end) !== undefined) {
      target[written++] = hexByte(line, offset + 2, end)!;
      offset += 3;
    } else {
      offset++;
      target[written++] = escapes[line[offset]!] ?? line[offset]!;
    }
  }
  return undefined;
}

/** Whether a byte separates words, as ASCII whitespace and NUL do. */
function isSpace(byte: number): boolean {
  return byte === space || (byte >= 0x09 && byte <= 0x0d) || byte === 0;
}

function hexByte(line: Uint8Array, offset: number, end: number): number | undefined {
  if (offset + 2 > end) return undefined;
  const high = hexDigit(line[offset]!);
  const low = hexDigit(line[offset + 1]!);
  return high === undefined || low === undefined ? undefined : high * 16 + low;
}

function hexDigit(byte: number): number | undefined {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x61 + 10 : undefined;
}
