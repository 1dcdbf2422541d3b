/**
 * An append-only log of records in one buffer. Written bytes never change, so earlier replies and
 * frozen leaves can share the buffer. Overwritten and removed records are dead. When the buffer is
 * full or more than half dead, the live records are compacted into a new one.
 *
 * The log does not know which records are live. Methods that may compact take the leaf's index, and
 * update its offsets.
 */

import { replyType } from '../redis/reply.js';
import type { LeafKeys } from './leafKeys.js';
import { PieceReader } from './pieces.js';
import {
  apartBytesMin,
  headSize,
  Item,
  putHead,
  putValue,
  putValueHead,
  RecordReader,
  recordEnd,
  recordKeyOrder,
  type Span,
  type Value,
  valueSize,
} from './record.js';

/**
 * Minimum spare capacity of a new buffer, which otherwise gets 50% extra. Leaves keep growing after
 * a split and should not be reallocated often.
 */
const spareBytesMin = 512;

const none = new Uint8Array(0);

export class RecordLog {
  #bytes = none;
  #used = 0;
  #dead = 0;
  /** Out-of-line values, by the offset of their record. */
  #apart: Map<number, Value> | undefined;
  #apartBytes = 0;
  /** Highest version of any record. */
  #version = 0;
  /** Whether a frozen leaf shares the buffer, and up to which version it shares the values. */
  #isShared = false;
  #sharedVersion = -1;
  #leftBytes = 0;

  /** Size of the live records, in bytes. */
  get livingBytes(): number {
    return this.#used - this.#dead;
  }

  /** `liveBytes` plus the out-of-line values. */
  get contentBytes(): number {
    return this.livingBytes + this.#apartBytes;
  }

  /** Memory used, in bytes, including dead records and spare capacity. */
  get heldBytes(): number {
    return this.#bytes.length + this.#apartBytes;
  }

  /** Returns and resets the number of released bytes that a frozen leaf still retains. */
  takeLeftBytes(): number {
    const left = this.#leftBytes;
    this.#leftBytes = 0;
    return left;
  }

  /** Appends a record and returns its offset. May compact, which updates the offsets in `keys`. */
  append(keys: LeafKeys, key: Span, value: Value, version: number, expiresAt: number): number {
    const apart = heldApart(value);
    const size = headSize(key, version, expiresAt) + (apart === undefined ? valueSize(value) : 1);
    this.#makeRoom(keys, size);
    const offset = this.#used;
    const at = putHead(this.#bytes, offset, key, version, expiresAt);
    if (apart === undefined) putValue(this.#bytes, at, value);
    else this.#keepApart(offset, apart);
    this.#used += size;
    if (version > this.#version) this.#version = version;
    return offset;
  }

  /** Like `append`, for encoded records of one version that have no out-of-line values. */
  appendAll(keys: LeafKeys, records: Uint8Array, version: number): number {
    this.#makeRoom(keys, records.length);
    const offset = this.#used;
    this.#bytes.set(records, offset);
    this.#used += records.length;
    if (version > this.#version) this.#version = version;
    return offset;
  }

  /** Ensures capacity for `size` more bytes. May update the offsets in `keys`. */
  #makeRoom(keys: LeafKeys, size: number): void {
    if (this.#used + size > this.#bytes.length) this.#move(keys, size);
  }

  /** Marks the record at `offset` as dead. */
  bury(offset: number): void {
    this.#dead += this.#end(offset) - offset;
    const apart = this.#apart?.get(offset);
    if (apart === undefined) return;
    this.#apart!.delete(offset);
    this.#apartBytes -= apart.bytes.length;
    const { version } = this.#read(offset);
    if (version <= this.#sharedVersion) this.#leftBytes += apart.bytes.length;
  }

  /** Compacts the log if more than half of it is dead, and updates the offsets in `keys`. */
  reclaim(keys: LeafKeys): void {
    if (2 * this.#dead > this.#used) this.#move(keys, 0);
  }

  /** Returns a writable log that shares this buffer. This log must not be modified afterwards. */
  copy(): RecordLog {
    const copy = this.#twin();
    copy.#isShared = true;
    copy.#sharedVersion = this.#version;
    return copy;
  }

  /** Returns a new log with only the records in `keys`, and updates their offsets. */
  part(keys: LeafKeys): RecordLog {
    const part = this.#twin();
    // Only the first extracted log counts the memory that this one releases.
    part.#isShared = this.#isShared;
    part.#leftBytes = this.takeLeftBytes();
    part.#sharedVersion = this.#sharedVersion;
    this.#isShared = false;
    let living = 0;
    for (let index = 0; index < keys.size; index++) {
      const offset = keys.offsetAt(index);
      living += this.#end(offset) - offset;
    }
    part.#dead = this.#used - living;
    part.#move(keys, 0);
    return part;
  }

  /** Compares the key of a record with `key`; see `compareRecordKey`. */
  keyOrder(offset: number, key: Span): number {
    return recordKeyOrder(this.#bytes, offset, key);
  }

  key(offset: number): Span {
    const reader = new PieceReader(this.#bytes, offset);
    reader.next();
    return reader;
  }

  /** The record's expiry time, or `noExpiry`. */
  expiresAt(offset: number): number {
    return this.#read(offset).expiresAt;
  }

  item(offset: number): Item {
    const reader = this.#read(offset);
    const { version, expiresAt } = reader;
    if (reader.start === reader.end) {
      const apart = this.#apart!.get(offset)!;
      return new Item(apart, apart.isApart === true, version, expiresAt, apart.kept);
    }
    reader.start++; // skip the type byte
    return new Item(reader, false, version, expiresAt);
  }

  /** Size of a record in a snapshot, where its value is always inline. */
  sizeOf(offset: number): number {
    const size = this.#end(offset) - offset;
    const apart = this.#apart?.get(offset);
    return apart === undefined ? size : size - 1 + valueSize(apart);
  }

  /** Writes a record of `size` bytes in snapshot format. Returns the end offset. */
  write(offset: number, size: number, target: Uint8Array, at: number): number {
    const apart = this.#apart?.get(offset);
    if (apart === undefined) return copyBytes(this.#bytes, offset, offset + size, target, at);
    const head = offset + size - valueSize(apart);
    return putValue(target, copyBytes(this.#bytes, offset, head, target, at), apart);
  }

  /** The value of the record at `offset`, if it is stored out of line. */
  valueApart(offset: number): Span | undefined {
    return this.#apart?.get(offset);
  }

  /** Like `write` for an out-of-line value, but omits the value's bytes, which must follow. */
  writeHead(offset: number, target: Uint8Array, at: number): number {
    const apart = this.#apart!.get(offset)!;
    // The empty value field takes one byte.
    const head = this.#end(offset) - 1;
    return putValueHead(target, copyBytes(this.#bytes, offset, head, target, at), apart);
  }

  #twin(): RecordLog {
    const twin = new RecordLog();
    twin.#bytes = this.#bytes;
    twin.#used = this.#used;
    twin.#dead = this.#dead;
    twin.#apart = this.#apart && new Map(this.#apart);
    twin.#apartBytes = this.#apartBytes;
    twin.#version = this.#version;
    return twin;
  }

  #keepApart(offset: number, value: Value): void {
    (this.#apart ??= new Map<number, Value>()).set(offset, value);
    this.#apartBytes += value.bytes.length;
  }

  #read(offset: number): RecordReader {
    const reader = new RecordReader(this.#bytes, offset);
    reader.record();
    return reader;
  }

  #end(offset: number): number {
    return recordEnd(this.#bytes, offset);
  }

  /** Moves the live records to a new buffer with capacity for at least `size` more bytes. */
  #move(keys: LeafKeys, size: number): void {
    const needed = this.livingBytes + size;
    const spare = Math.max(needed >>> 1, spareBytesMin);
    const bytes = new Uint8Array(needed + spare);
    if (this.#dead === 0) copyBytes(this.#bytes, 0, this.#used, bytes, 0);
    else this.#moveLiving(keys, bytes);
    if (this.#isShared) this.#leftBytes += this.#bytes.length;
    this.#isShared = false;
    this.#bytes = bytes;
  }

  /** Copies the live records in key order, with one copy for each run of adjacent records. */
  #moveLiving(keys: LeafKeys, bytes: Uint8Array): void {
    const before = this.#apart;
    this.#apart = undefined;
    this.#apartBytes = 0;
    let start = 0;
    let end = 0;
    let at = 0;
    for (let index = 0; index < keys.size; index++) {
      const offset = keys.offsetAt(index);
      if (offset !== end) {
        at = copyBytes(this.#bytes, start, end, bytes, at);
        start = offset;
      }
      keys.setOffset(index, at + offset - start);
      const value = before?.get(offset);
      if (value !== undefined) this.#keepApart(at + offset - start, value);
      end = this.#end(offset);
    }
    this.#used = copyBytes(this.#bytes, start, end, bytes, at);
    this.#dead = 0;
  }
}

function copyBytes(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  at: number,
): number {
  target.set(source.subarray(start, end), at);
  return at + end - start;
}

/** Returns the value in out-of-line form, or undefined if it is short enough to be inline. */
function heldApart(value: Value): Value | undefined {
  if (value.isApart === true) return value.kept ?? value;
  const length = value.end - value.start;
  if (length < apartBytesMin) return undefined;
  if (value.kept !== undefined) return value.kept;
  const bytes = new Uint8Array(1 + length);
  bytes[0] = replyType.bulk;
  copyBytes(value.bytes, value.start, value.end, bytes, 1);
  return { bytes, start: 1, end: bytes.length };
}
