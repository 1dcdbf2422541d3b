/**
 * Records: how a key and what it holds are laid out in memory, and in snapshots.
 *
 * The key as a piece, the version and the expiry (ms; 0: none) as numbers, and the value as a
 * piece: the reply that GET gives, whose first byte is its type. A long value is held apart, in
 * storage of its own; in memory its piece is then empty, which no reply is.
 */

import { type Reply, replyType } from '../redis/reply.js';
import {
  MalformedPieces,
  numberEnd,
  numberSize,
  PieceReader,
  pieceEnd,
  pieceSize,
  putBytes,
  putNumber,
} from './pieces.js';

/** The expiry of what does not expire. */
export const never = Number.POSITIVE_INFINITY;

/** From this length on a value is held apart: moving it would cost more than a memory block. */
export const apartBytesMin = 4 * 1024;

/** Bytes from `start` to `end`, to be read at once and not kept. */
export interface Span {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** A byte string to be put. */
export interface Value extends Span {
  /**
   * The type byte stands before `start`, which is 1, and the bytes may be kept: nothing before
   * `end` will change. They may be longer, for APPEND to go on in.
   */
  readonly isApart?: boolean;
  /** A long one that stays where it is. */
  readonly kept?: KeptValue | undefined;
}

/** From this length on a value is kept in the bytes of the command that brought it; */
const keptBytesMin = 64 * 1024;
/** but not where they are a small part of what would stay in memory with it. */
const otherBytesMax = 1 / 8;

/** `value`, which is part of a command: nobody changes its bytes any more. */
export function ofCommand(value: Span): Value {
  const length = value.end - value.start;
  if (length < keptBytesMin) return value;
  const { byteLength } = value.bytes.buffer;
  return byteLength - length > byteLength * otherBytesMax ? value : new KeptValue(value);
}

/**
 * A long value that stays where it came. To copy megabytes takes long, most of all into memory that
 * was never used, so that is left to the first who wants it as a reply.
 */
export class KeptValue implements Value {
  bytes: Uint8Array;
  start: number;
  end: number;
  isApart = false;

  constructor({ bytes, start, end }: Span) {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
  }

  get kept(): KeptValue {
    return this;
  }

  get reply(): Reply {
    if (!this.isApart) {
      // As long as before: so much is counted as held.
      const bytes = new Uint8Array(this.bytes.length);
      bytes[0] = replyType.bulk;
      bytes.set(this.bytes.subarray(this.start, this.end), 1);
      this.end += 1 - this.start;
      this.start = 1;
      this.bytes = bytes;
      this.isApart = true;
    }
    return this.bytes.subarray(0, this.end);
  }
}

/** What a key holds. Its bytes do not change, whatever becomes of the key. */
export class Item implements Value {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly isApart: boolean;
  /** Index of the entry that changed the key last. */
  readonly version: number;
  /** Log time in ms, or `never`. */
  readonly expiresAt: number;
  readonly kept: KeptValue | undefined;

  constructor(value: Span, isApart: boolean, version: number, expiresAt: number, kept?: KeptValue) {
    this.bytes = value.bytes;
    this.start = value.start;
    this.end = value.end;
    this.isApart = isApart;
    this.version = version;
    this.expiresAt = expiresAt;
    this.kept = kept;
  }

  /** The reply that GET gives, to be written out and let go: it holds its neighbours in memory. */
  get value(): Reply {
    return this.kept?.reply ?? this.bytes.subarray(this.start - 1, this.end);
  }

  /** The same for an answer that may be remembered. */
  get ownValue(): Reply {
    return this.isApart || this.kept !== undefined ? this.value : this.value.slice();
  }
}

/**
 * How the key of the record at `offset` compares with `key`, byte by byte: below, above or 0. The
 * beginning of a key comes before it.
 */
export function recordKeyOrder(bytes: Uint8Array, offset: number, key: Span): number {
  let start = offset + 1;
  let length = bytes[offset]!;
  if (length >= 0x80) {
    const reader = new PieceReader(bytes, offset);
    reader.next();
    start = reader.start;
    length = reader.end - start;
  }
  const keyLength = key.end - key.start;
  const shorter = Math.min(length, keyLength);
  for (let index = 0; index < shorter; index++) {
    const difference = bytes[start + index]! - key.bytes[key.start + index]!;
    if (difference !== 0) return difference;
  }
  return length - keyLength;
}

/** The position behind the record at `offset`, which must be whole. */
export function recordEnd(bytes: Uint8Array, offset: number): number {
  const expiryAt = numberEnd(bytes, pieceEnd(bytes, offset));
  return pieceEnd(bytes, numberEnd(bytes, expiryAt));
}

/** Reads records from memory. */
export class RecordReader extends PieceReader {
  keyStart = 0;
  keyEnd = 0;
  version = 0;
  /** Log time in ms, or `never`. */
  expiresAt = never;

  /**
   * Reads the next record; `start` and `end` are then those of the value's piece, which is empty
   * where the value is held apart. Throws `MalformedPieces`.
   */
  record(): void {
    this.next();
    this.keyStart = this.start;
    this.keyEnd = this.end;
    this.version = this.number();
    const expiry = this.number();
    this.expiresAt = expiry === 0 ? never : expiry;
    this.next();
  }
}

/** Reads a record, and moves past the type byte of its value. Throws `MalformedPieces`. */
export function readValue(record: RecordReader): void {
  record.record();
  if (record.start === record.end || record.bytes[record.start] !== replyType.bulk) {
    throw new MalformedPieces('a value is none that this release knows; use a newer release');
  }
  record.start++; // past the type byte
}

/** Bytes of the record without its value. */
export function headSize(key: Span, version: number, expiresAt: number): number {
  const numbers = numberSize(version) + numberSize(writtenExpiry(expiresAt));
  return pieceSize(key.end - key.start) + numbers;
}

/** Writes the record without its value, and answers the position behind it. */
export function putHead(
  target: Uint8Array,
  from: number,
  key: Span,
  version: number,
  expiresAt: number,
): number {
  let at = putNumber(target, from, key.end - key.start);
  at = putBytes(target, at, key.bytes, key.start, key.end);
  at = putNumber(target, at, version);
  return putNumber(target, at, writtenExpiry(expiresAt));
}

/** Bytes that {@link putValue} takes. */
export const valueSize = (value: Span) => pieceSize(1 + value.end - value.start);

/** Writes a value as a piece, and answers the position behind it. */
export function putValue(target: Uint8Array, from: number, value: Span): number {
  const at = putValueHead(target, from, value);
  return putBytes(target, at, value.bytes, value.start, value.end);
}

/** Writes what stands before the value's own bytes, and answers where they go. */
export function putValueHead(target: Uint8Array, from: number, value: Span): number {
  const at = putNumber(target, from, 1 + value.end - value.start);
  target[at] = replyType.bulk;
  return at + 1;
}

const writtenExpiry = (expiresAt: number) => (expiresAt === never ? 0 : expiresAt);
