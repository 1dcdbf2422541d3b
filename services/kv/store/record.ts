/**
 * The record format: how a key and its value are laid out in memory and in snapshots.
 *
 * A record has the key as a field, the version and the expiry time (ms, 0 for none) as varints, and
 * the value as a field. The value is stored as the reply to GET, including the type byte. Long
 * values are stored out of line; in memory their field is empty, which a reply never is.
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

/** Expiry time of a key that does not expire. */
export const never = Number.POSITIVE_INFINITY;

/** Values of at least this size get their own buffer, which is cheaper than moving them. */
export const apartBytesMin = 4 * 1024;

/** A transient view of `bytes[start, end)`. It must not be retained. */
export interface Span {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** A value to be stored. */
export interface Value extends Span {
  /**
   * Whether the value has its own buffer, which the store may retain. If so, `start` is 1, the type
   * byte precedes it, and the bytes before `end` never change. APPEND uses the capacity after
   * `end`.
   */
  readonly isApart?: boolean;
  /** Set if the value is borrowed from a command's buffer. */
  readonly kept?: KeptValue | undefined;
}

/** Values of at least this size are borrowed from their command's buffer instead of copied. */
const keptBytesMin = 64 * 1024;
/** A value is not borrowed if more than this fraction of the buffer is other data. */
const otherBytesMax = 1 / 8;

/** Prepares a command's argument for storage. The command's bytes must not change afterwards. */
export function ofCommand(value: Span): Value {
  const length = value.end - value.start;
  if (length < keptBytesMin) return value;
  const { byteLength } = value.bytes.buffer;
  return byteLength - length > byteLength * otherBytesMax ? value : new KeptValue(value);
}

/**
 * A long value that still lives in its command's buffer. Copying megabytes is slow, especially into
 * fresh memory, so the copy is deferred until the value is first needed as a reply.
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
      // Allocate the same length as before, because memory accounting has counted that length.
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

/** A key's value, version and expiry. Later writes to the key do not change its bytes. */
export class Item implements Value {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly isApart: boolean;
  /** Index of the entry that last wrote the key. */
  readonly version: number;
  /** Log time in ms, or `noExpiry`. */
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

  /** The reply to GET, as a view. It retains the leaf's buffer, so it must not be kept for long. */
  get value(): Reply {
    return this.kept?.reply ?? this.bytes.subarray(this.start - 1, this.end);
  }

  /** Like `value`, but safe to keep, for example as the cached result of a write. */
  get ownValue(): Reply {
    return this.isApart || this.kept !== undefined ? this.value : this.value.slice();
  }
}

/**
 * Compares the key of the record at `offset` with `key` lexicographically. Returns a negative
 * number, zero or a positive number.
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

/** Returns the end offset of the record at `offset`, which must be complete. */
export function recordEnd(bytes: Uint8Array, offset: number): number {
  const expiryAt = numberEnd(bytes, pieceEnd(bytes, offset));
  return pieceEnd(bytes, numberEnd(bytes, expiryAt));
}

/** Reads records from memory. */
export class RecordReader extends PieceReader {
  keyStart = 0;
  keyEnd = 0;
  version = 0;
  /** Log time in ms, or `noExpiry`. */
  expiresAt = never;

  /**
   * Reads the next record. `start` and `end` then delimit the value's field, which is empty for an
   * out-of-line value. Throws `MalformedDataError`.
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

/** Reads a record and skips the type byte of its value. Throws `MalformedDataError`. */
export function readValue(record: RecordReader): void {
  record.record();
  if (record.start === record.end || record.bytes[record.start] !== replyType.bulk) {
    throw new MalformedPieces('a value has an unknown type; use a newer release');
  }
  record.start++;
}

/** Size of a record without its value, in bytes. */
export function headSize(key: Span, version: number, expiresAt: number): number {
  const numbers = numberSize(version) + numberSize(writtenExpiry(expiresAt));
  return pieceSize(key.end - key.start) + numbers;
}

/** Writes a record without its value. Returns the end offset. */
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

/** Number of bytes that {@link putValue} writes. */
export const valueSize = (value: Span) => pieceSize(1 + value.end - value.start);

/** Writes a value as a field. Returns the end offset. */
export function putValue(target: Uint8Array, from: number, value: Span): number {
  const at = putValueHead(target, from, value);
  return putBytes(target, at, value.bytes, value.start, value.end);
}

/** Writes a value's length prefix and type byte. Returns the offset for its content. */
export function putValueHead(target: Uint8Array, from: number, value: Span): number {
  const at = putNumber(target, from, 1 + value.end - value.start);
  target[at] = replyType.bulk;
  return at + 1;
}

const writtenExpiry = (expiresAt: number) => (expiresAt === never ? 0 : expiresAt);
