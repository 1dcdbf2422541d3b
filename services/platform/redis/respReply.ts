/**
 * Serializes replies as RESP2 or RESP3.
 *
 * Connections share one writer: each writes its replies and then takes them as a few buffers. The
 * buffers are slices of a slab that is never overwritten. A long bulk string is passed on without a
 * copy, so a value that waits for a slow client shares its memory with the store.
 */

import type { ErrorCounts } from './errorCounts.js';
import { FieldReader, MalformedDataError, putBytes } from './protocol/fields.js';
import { errorReply, type Reply, replyType } from './protocol/reply.js';

/** A connection uses RESP2 until the client selects RESP3 with HELLO. */
export type RespVersion = 2 | 3;

const slabBytes = 64 * 1024;
/** Bulk strings longer than this are passed on without a copy. */
const zeroCopyBytesMin = 32 * 1024;
/** Upper bound on the size of a type byte, a length and two line ends. */
const framingBytes = 32;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;
const asciiZero = 0x30;
const asciiT = 0x74;
const minusOne = [0x2d, 0x31] as const;
const textPrefix = [0x74, 0x78, 0x74, 0x3a] as const; // txt:
/** The maximum nesting depth of a reply. No command of this release exceeds it. */
const depthMax = 256;
/** An aggregate of more bytes than this is written in parts of about this size. */
const partBytes = 512 * 1024;
const aggregateTypes: readonly (number | undefined)[] = [
  replyType.array,
  replyType.set,
  replyType.map,
  replyType.pairs,
  replyType.nestedMap,
];

/** Whether a reply is so long that it should be written with `writeInParts`, to avoid a stall. */
export function isLongAggregate(reply: Reply): boolean {
  return reply.length > partBytes && aggregateTypes.includes(reply[0]);
}

export class ReplyWriter {
  #slab = new Uint8Array(slabBytes);
  /** `[#start, #end)` is the part of the output buffer that `take` has not returned yet. */
  #start = 0;
  #offset = 0;
  /** Completed buffers that precede the slab's current range and that `take` has not returned. */
  #buffers: Uint8Array[] = [];
  #bufferedBytes = 0;
  readonly #errors: ErrorCounts | undefined;

  /** `errors` counts the errors that are written, including those inside other replies. */
  constructor(errors?: ErrorCounts) {
    this.#errors = errors;
  }

  /** Bytes written since the last `take`. */
  get length(): number {
    return this.#bufferedBytes + this.#offset - this.#start;
  }

  write(reply: Reply, version: RespVersion): void {
    if (reply[0] === replyType.bulk && reply.length > zeroCopyBytesMin)
      return this.writeLongBulk(reply);
    const lengthBefore = this.#offset - this.#start;
    try {
      this.#write(reply, 0, reply.length, version, 0);
    } catch (error) {
      if (!(error instanceof MalformedDataError)) throw error;
      this.#offset = this.#start + lengthBefore;
      const text = `ERR unreadable reply: ${error.message}. Do all servers run the same release?`;
      this.#writeLine(errorReply(text), 0, errorReply(text).length);
    }
  }

  /** Writes an aggregate reply, and yields after each part. Throws `MalformedDataError`. */
  *writeInParts(reply: Reply, version: RespVersion): Generator<undefined, void> {
    const nestsPairs = this.#writeAggregateHeader(reply, reply[0]!, version);
    const elements = new FieldReader(reply, 1);
    for (let index = 0, partEnd = partBytes; elements.hasMore; index++) {
      if (nestsPairs && index % 2 === 0) this.#writePairHeader();
      elements.next();
      this.#write(reply, elements.start, elements.end, version, 1);
      if (elements.end < partEnd) continue;
      partEnd = elements.end + partBytes;
      yield;
    }
  }

  /** Returns the written buffers in order, and resets the writer. */
  take(): readonly Uint8Array[] {
    this.#addBuffer(this.#slab.subarray(this.#start, this.#offset));
    this.#start = this.#offset;
    const buffers = this.#buffers;
    this.#buffers = [];
    this.#bufferedBytes = 0;
    return buffers;
  }

  writeLongBulk(reply: Reply): void {
    this.#reserve(framingBytes);
    this.#writeHeader(replyType.bulk, reply.length - 1);
    this.#addBuffer(this.#slab.subarray(this.#start, this.#offset));
    this.#start = this.#offset;
    this.#addBuffer(reply.subarray(1));
    this.#reserve(framingBytes);
    this.#writeLineEnd();
  }

  #addBuffer(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#buffers.push(bytes);
    this.#bufferedBytes += bytes.length;
  }

  #write(
    source: Uint8Array,
    start: number,
    end: number,
    version: RespVersion,
    depth: number,
  ): void {
    const type = source[start];
    switch (type) {
      case replyType.status:
      case replyType.integer:
        return this.#writeLine(source, start, end);
      case replyType.error:
        this.#errors?.add(source, start + 1, end);
        return this.#writeLine(source, start, end);
      case replyType.bulk:
        return this.#writeBulk(source, start + 1, end);
      case replyType.double:
      case replyType.bigNumber:
        if (version === 3) return this.#writeLine(source, start, end);
        return this.#writeBulk(source, start + 1, end);
      case replyType.boolean:
        if (version === 3) return this.#writeLine(source, start, end);
        this.#reserve(framingBytes);
        return this.#writeHeader(replyType.integer, source[start + 1] === asciiT ? 1 : 0);
      case replyType.finalError:
        this.#errors?.add(source, start + 2, end);
        return this.#writeLine(source, start + 1, end);
      case replyType.nil:
        return this.#writeNil(replyType.bulk, version);
      case replyType.nilArray:
        return this.#writeNil(replyType.array, version);
      case replyType.verbatim:
        return this.#writeVerbatim(source, start + 1, end, version);
      case replyType.array:
      case replyType.set:
      case replyType.map:
      case replyType.push:
      case replyType.pairs:
      case replyType.nestedMap:
        return this.#writeAggregate(source.subarray(start, end), type, version, depth);
      case replyType.withRespVersion:
        return this.#write(source, start + 2, end, source[start + 1] === 3 ? 3 : 2, depth);
      default:
        throw new MalformedDataError(`its type is ${type ?? 'missing'}`);
    }
  }

  #writeLine(source: Uint8Array, start: number, end: number): void {
    this.#reserve(end - start + framingBytes);
    this.#offset = putBytes(this.#slab, this.#offset, source, start, end);
    this.#writeLineEnd();
  }

  #writeBulk(source: Uint8Array, start: number, end: number): void {
    this.#reserve(end - start + framingBytes);
    this.#writeHeader(replyType.bulk, end - start);
    this.#offset = putBytes(this.#slab, this.#offset, source, start, end);
    this.#writeLineEnd();
  }

  /** Writes a null reply. RESP2 encodes it as a bulk string or array of length -1. */
  #writeNil(type: number, version: RespVersion): void {
    this.#reserve(framingBytes);
    if (version === 3) {
      this.#slab[this.#offset++] = replyType.nil;
    } else {
      this.#slab[this.#offset++] = type;
      for (const byte of minusOne) this.#slab[this.#offset++] = byte;
    }
    this.#writeLineEnd();
  }

  #writeVerbatim(source: Uint8Array, start: number, end: number, version: RespVersion): void {
    if (version === 2) return this.#writeBulk(source, start, end);
    this.#reserve(end - start + framingBytes);
    this.#writeHeader(replyType.verbatim, end - start + textPrefix.length);
    for (const byte of textPrefix) this.#slab[this.#offset++] = byte;
    this.#offset = putBytes(this.#slab, this.#offset, source, start, end);
    this.#writeLineEnd();
  }

  #writeAggregate(reply: Uint8Array, type: number, version: RespVersion, depth: number): void {
    if (depth >= depthMax) throw new MalformedDataError(`it is nested deeper than ${depthMax}`);
    const nestsPairs = this.#writeAggregateHeader(reply, type, version);
    const elements = new FieldReader(reply, 1);
    for (let index = 0; elements.hasMore; index++) {
      if (nestsPairs && index % 2 === 0) this.#writePairHeader();
      elements.next();
      this.#write(reply, elements.start, elements.end, version, depth + 1);
    }
  }

  /** Writes the header. Returns whether each pair of elements must be wrapped in an array. */
  #writeAggregateHeader(reply: Uint8Array, type: number, version: RespVersion): boolean {
    const countingReader = new FieldReader(reply, 1);
    let count = 0;
    for (; countingReader.hasMore; count++) countingReader.next();
    this.#reserve(framingBytes);
    const nestsPairs = type === (version === 3 ? replyType.pairs : replyType.nestedMap);
    const isMap = type === replyType.map || type === replyType.nestedMap;
    if (nestsPairs) this.#writeHeader(replyType.array, Math.floor(count / 2));
    else if (version === 2) this.#writeHeader(replyType.array, count);
    else if (isMap) this.#writeHeader(replyType.map, Math.floor(count / 2));
    else this.#writeHeader(type, count);
    return nestsPairs;
  }

  #writePairHeader(): void {
    this.#reserve(framingBytes);
    this.#writeHeader(replyType.array, 2);
  }

  /** Writes a type byte, a length and a line end. */
  #writeHeader(type: number, length: number): void {
    this.#slab[this.#offset++] = type;
    let scale = 1;
    while (scale * 10 <= length) scale *= 10;
    for (; scale >= 1; scale /= 10) {
      this.#slab[this.#offset++] = asciiZero + (Math.floor(length / scale) % 10);
    }
    this.#writeLineEnd();
  }

  #writeLineEnd(): void {
    this.#slab[this.#offset++] = carriageReturn;
    this.#slab[this.#offset++] = lineFeed;
  }

  /**
   * Ensures space for `bytes` more bytes. If that needs a new buffer, only the bytes that `take`
   * has not returned yet are copied to it.
   */
  #reserve(bytes: number): void {
    if (this.#offset + bytes <= this.#slab.length) return;
    const pendingByteCount = this.#offset - this.#start;
    const slab = new Uint8Array(Math.max(slabBytes, 2 * pendingByteCount + bytes));
    slab.set(this.#slab.subarray(this.#start, this.#offset));
    this.#slab = slab;
    this.#start = 0;
    this.#offset = pendingByteCount;
  }
}
