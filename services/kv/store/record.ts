/**
 * The record format: how a key and its value are laid out in memory and in snapshots.
 *
 * A record has the key as a field, the version and the expiry time (ms, 0 for none) as varints, and
 * the value as a field. The value starts with its type byte. A string is stored as the reply to
 * GET, and a collection as one field for each entry (`collections/sequence.ts`). Long strings and
 * large collections are stored out of line. In memory, an empty value field marks them.
 */

import {
  FieldReader,
  fieldEnd,
  fieldSize,
  MalformedDataError,
  putBytes,
  putVarint,
  varintEnd,
  varintSize,
} from '../../platform/redis/protocol/fields.js';
import { type Reply, replyType } from '../../platform/redis/protocol/reply.js';
import { type ByteSpan, compareBytes } from './byteSpan.js';
import type { Sequence } from './collections/sequence.js';

export type { ByteSpan };

/** The first byte of a stored value. */
export const valueType = {
  string: replyType.bulk,
  hash: 0x68, // 'h'
  list: 0x6c, // 'l'
  set: 0x73, // 's'
  sortedSet: 0x7a, // 'z'
  stream: 0x78, // 'x'
} as const;

/** The type byte of a fragment: a partial collection that the next record continues. */
export const fragmentType = 0x63; // 'c'

const typeNames = new Map<number, string>([
  [valueType.string, 'string'],
  [valueType.hash, 'hash'],
  [valueType.list, 'list'],
  [valueType.set, 'set'],
  [valueType.sortedSet, 'zset'],
  [valueType.stream, 'stream'],
]);

/** Returns the name that Redis's TYPE command has for the value's type. */
export const typeName = ({ type }: StoredValue): string => typeNames.get(type)!;

/** Whether this type byte is valid in a record of a snapshot or slot move. */
export const isRecordType = (type: number | undefined): boolean =>
  type === valueType.string || type === fragmentType || typeNames.has(type ?? 0);

/** Expiry time of a key that does not expire. */
export const noExpiry = Number.POSITIVE_INFINITY;

/** Values of at least this size get their own buffer, so that compaction need not copy them. */
export const outOfLineBytesMin = 4 * 1024;

/** A value to be stored. */
export interface Value extends ByteSpan {
  /** One of `valueType`. Defaults to a string. */
  readonly type?: number;
  /** Set for a collection that is too large to be packed into its record. `bytes` is then empty. */
  readonly tree?: TreeValue | undefined;
  /**
   * Whether the value has its own buffer, which the store may retain. If so, byte 0 is the type
   * byte, `start` is 1, and the bytes before `end` change only in `privateBuffers`. APPEND
   * uses the capacity after `end`.
   */
  readonly isOutOfLine?: boolean;
  /** Set if the value's bytes still lie in the buffer of the command that wrote them. */
  readonly borrowed?: BorrowedValue | undefined;
}

/** Values of at least this size are borrowed from their command's buffer instead of copied. */
const borrowedBytesMin = 64 * 1024;
/** Copy a value instead of borrowing it if other data exceeds this fraction of the buffer. */
const wastedFractionMax = 1 / 8;

/** Prepares a command's argument for storage. The command's bytes must not change afterwards. */
export function valueFromCommand(value: ByteSpan): Value {
  const length = value.end - value.start;
  if (length < borrowedBytesMin) return value;
  const { byteLength } = value.bytes.buffer;
  return byteLength - length > byteLength * wastedFractionMax ? value : new BorrowedValue(value);
}

/**
 * A long value that still lives in its command's buffer. Copying megabytes is slow, especially into
 * fresh memory, so the copy is deferred until the value is first needed as a reply.
 */
export class BorrowedValue implements Value {
  bytes: Uint8Array;
  start: number;
  end: number;
  isOutOfLine = false;

  constructor({ bytes, start, end }: ByteSpan) {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
  }

  get borrowed(): BorrowedValue {
    return this;
  }

  get reply(): Reply {
    if (!this.isOutOfLine) {
      // Keep the buffer's length the same, because memory accounting has already counted it.
      const bytes = new Uint8Array(this.bytes.length);
      bytes[0] = replyType.bulk;
      bytes.set(this.bytes.subarray(this.start, this.end), 1);
      this.end += 1 - this.start;
      this.start = 1;
      this.bytes = bytes;
      this.isOutOfLine = true;
    }
    return this.bytes.subarray(0, this.end);
  }
}

/** Approximate size of the objects that hold a tree's root, in bytes. */
const treeOverheadBytes = 256;
const noBytes = new Uint8Array(0);

/**
 * A collection that is stored as a tree. A write changes the tree in place and then stores a new
 * `TreeValue`. So this object's sizes stay fixed, and match the keyspace's memory accounting.
 */
export class TreeValue implements Value {
  readonly bytes = noBytes;
  readonly start = 0;
  readonly end = 0;
  readonly type: number;
  readonly sequence: Sequence;
  readonly contentBytes: number;
  readonly heldBytes: number;

  constructor(type: number, sequence: Sequence) {
    this.type = type;
    this.sequence = sequence;
    this.contentBytes = sequence.contentBytes;
    this.heldBytes = sequence.heldBytes + treeOverheadBytes;
  }

  get tree(): TreeValue {
    return this;
  }
}

/**
 * Copies a value for use under another key, so that a write to one key does not affect the other. A
 * tree is copied lazily (copy-on-write). A long string is copied when it is stored, because APPEND
 * would otherwise extend a buffer that both keys share.
 */
export function duplicateValue({ bytes, start, end, type, tree }: StoredValue): Value {
  return tree === undefined
    ? { bytes, start, end, type }
    : new TreeValue(type, tree.sequence.copy());
}

/**
 * The buffers of long strings to which no reply refers, each with the keyspace generation that
 * created it. Within that generation no view has the buffer either, so a write may change it.
 */
export const privateBuffers = new WeakMap<ArrayBufferLike, number>();

/** A key's value, version and expiry. Later writes to the key do not change its `value`. */
export class StoredValue implements Value {
  readonly type: number;
  readonly tree: TreeValue | undefined;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly isOutOfLine: boolean;
  /** Index of the entry that last wrote the key. */
  readonly version: number;
  /** The expiry time, in ms of log time, or `noExpiry`. */
  readonly expiresAt: number;
  readonly borrowed: BorrowedValue | undefined;

  constructor(value: Value, version: number, expiresAt: number) {
    this.type = value.type ?? valueType.string;
    this.tree = value.tree;
    this.bytes = value.bytes;
    this.start = value.start;
    this.end = value.end;
    this.isOutOfLine = value.isOutOfLine === true;
    this.version = version;
    this.expiresAt = expiresAt;
    this.borrowed = value.borrowed;
  }

  get isString(): boolean {
    return this.type === valueType.string;
  }

  /**
   * The reply to GET, as a view into the store's memory. The view keeps a whole buffer of records
   * alive, so it must not be held for long.
   */
  get value(): Reply {
    if (this.isOutOfLine) privateBuffers.delete(this.bytes.buffer);
    return this.borrowed?.reply ?? this.bytes.subarray(this.start - 1, this.end);
  }

  /** Like `value`, but safe to keep, for example as the cached result of a write. */
  get detachedValue(): Reply {
    return this.isOutOfLine || this.borrowed !== undefined ? this.value : this.value.slice();
  }
}

/**
 * Compares the key of the record at `offset` with `key` lexicographically. Returns a negative
 * number, zero or a positive number.
 */
export function compareRecordKey(bytes: Uint8Array, offset: number, key: ByteSpan): number {
  let start = offset + 1;
  let length = bytes[offset]!;
  if (length >= 0x80) {
    const reader = new FieldReader(bytes, offset);
    reader.next();
    start = reader.start;
    length = reader.end - start;
  }
  return compareBytes(bytes, start, start + length, key);
}

/** Returns the end offset of the record at `offset`, which must be complete. */
export function recordEnd(bytes: Uint8Array, offset: number): number {
  const expiryOffset = varintEnd(bytes, fieldEnd(bytes, offset));
  return fieldEnd(bytes, varintEnd(bytes, expiryOffset));
}

/** Reads records from memory. */
export class RecordReader extends FieldReader {
  /** The value's type byte, once `readType` has read it. */
  type: number = valueType.string;
  keyStart = 0;
  keyEnd = 0;
  version = 0;
  /** The expiry time, in ms of log time, or `noExpiry`. */
  expiresAt = noExpiry;

  /**
   * Reads the next record. `start` and `end` then delimit the value's field, which is empty for an
   * out-of-line value. Throws `MalformedDataError`.
   */
  readRecord(): void {
    this.next();
    this.keyStart = this.start;
    this.keyEnd = this.end;
    this.version = this.varint();
    const expiry = this.varint();
    this.expiresAt = expiry === 0 ? noExpiry : expiry;
    this.next();
  }

  /** Reads the type byte, so that `start` and `end` delimit the value's content. */
  readType(): void {
    this.type = this.bytes[this.start++]!;
  }
}

/** Reads a record and the type byte of its value. Throws `MalformedDataError`. */
export function readValue(record: RecordReader): void {
  record.readRecord();
  if (record.start === record.end || !isRecordType(record.bytes[record.start])) {
    throw new MalformedDataError('a value has an unknown type; use a newer release');
  }
  record.readType();
}

/** Size of a record without its value, in bytes. */
export function recordHeaderSize(key: ByteSpan, version: number, expiresAt: number): number {
  const varintBytes = varintSize(version) + varintSize(encodeExpiry(expiresAt));
  return fieldSize(key.end - key.start) + varintBytes;
}

/** Writes a record without its value. Returns the end offset. */
export function putRecordHeader(
  target: Uint8Array,
  from: number,
  key: ByteSpan,
  version: number,
  expiresAt: number,
): number {
  let offset = putVarint(target, from, key.end - key.start);
  offset = putBytes(target, offset, key.bytes, key.start, key.end);
  offset = putVarint(target, offset, version);
  return putVarint(target, offset, encodeExpiry(expiresAt));
}

/** Number of bytes that {@link putValue} writes. */
export const valueSize = (value: ByteSpan) => fieldSize(1 + value.end - value.start);

/** Writes a value as a field. Returns the end offset. */
export function putValue(target: Uint8Array, from: number, value: Value): number {
  const offset = putValueHeader(target, from, value);
  return putBytes(target, offset, value.bytes, value.start, value.end);
}

/** Writes a value's length prefix and type byte. Returns the offset for its content. */
export function putValueHeader(target: Uint8Array, from: number, value: Value): number {
  const offset = putVarint(target, from, 1 + value.end - value.start);
  target[offset] = value.type ?? valueType.string;
  return offset + 1;
}

const encodeExpiry = (expiresAt: number) => (expiresAt === noExpiry ? 0 : expiresAt);
