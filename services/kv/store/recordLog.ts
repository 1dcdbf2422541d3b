/**
 * An append-only log of records in one buffer. Written bytes never change, so earlier replies and
 * frozen leaves can share the buffer. Overwritten and removed records are dead. When the buffer is
 * full or mostly dead, the live records are compacted into a new one.
 *
 * The log does not know which records are live. Methods that may compact take the leaf's index, and
 * update its offsets.
 */

import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { replyType } from '../../platform/redis/protocol/reply.js';
import type { LeafKeys } from './leafKeys.js';
import {
  type ByteSpan,
  compareRecordKey,
  outOfLineBytesMin,
  putRecordHeader,
  putValue,
  putValueHeader,
  RecordReader,
  recordEnd,
  recordHeaderSize,
  StoredValue,
  type Value,
  valueSize,
} from './record.js';

/**
 * A new buffer gets 50% spare capacity, but at least this many bytes. Leaves keep growing after a
 * split and should not be reallocated often.
 */
const spareBytesMin = 512;
/** The spare capacity also fits a few more records of the size being appended, up to a limit. */
const spareRecordCount = 8;
const spareRecordBytesMax = 4 * 1024;

const emptyBuffer = new Uint8Array(0);

export class RecordLog {
  #buffer = emptyBuffer;
  #usedBytes = 0;
  #deadBytes = 0;
  /** Out-of-line values, by the offset of their record. */
  #outOfLineValues: Map<number, Value> | undefined;
  /** The memory that the out-of-line values use, in bytes, including spare capacity. */
  #outOfLineBytes = 0;
  #outOfLineContentBytes = 0;
  /** The highest version of any record appended to this log. */
  #versionMax = 0;
  /**
   * Whether a snapshot shares this log's buffer. That snapshot also shares the out-of-line values
   * whose version is at most `#sharedVersion`.
   */
  #isShared = false;
  #sharedVersion = -1;
  #releasedBytes = 0;

  get liveBytes(): number {
    return this.#usedBytes - this.#deadBytes;
  }

  /** The size of the live records including their out-of-line values, in bytes. */
  get contentBytes(): number {
    return this.liveBytes + this.#outOfLineContentBytes;
  }

  /** Memory used, in bytes, including dead records and spare capacity. */
  get heldBytes(): number {
    return this.#buffer.length + this.#outOfLineBytes;
  }

  /** Returns and resets the number of bytes that this log has freed but a snapshot retains. */
  takeReleasedBytes(): number {
    const releasedBytes = this.#releasedBytes;
    this.#releasedBytes = 0;
    return releasedBytes;
  }

  /** Appends a record and returns its offset. May compact, which updates the offsets in `keys`. */
  append(keys: LeafKeys, key: ByteSpan, value: Value, version: number, expiresAt: number): number {
    const outOfLine = toOutOfLine(value);
    const size =
      recordHeaderSize(key, version, expiresAt) + (outOfLine === undefined ? valueSize(value) : 1);
    this.#reserve(keys, size);
    const offset = this.#usedBytes;
    const targetOffset = putRecordHeader(this.#buffer, offset, key, version, expiresAt);
    if (outOfLine === undefined) putValue(this.#buffer, targetOffset, value);
    else {
      // Write the empty value field explicitly: a rolled-back write may have left bytes here.
      this.#buffer[targetOffset] = 0;
      this.#storeOutOfLine(offset, outOfLine);
    }
    this.#usedBytes += size;
    if (version > this.#versionMax) this.#versionMax = version;
    return offset;
  }

  /**
   * Like `append`, but for several records that are already encoded. They must all have the same
   * version and no out-of-line values.
   */
  appendAll(keys: LeafKeys, records: Uint8Array, version: number): number {
    this.#reserve(keys, records.length);
    const offset = this.#usedBytes;
    this.#buffer.set(records, offset);
    this.#usedBytes += records.length;
    if (version > this.#versionMax) this.#versionMax = version;
    return offset;
  }

  /** Ensures capacity for `size` more bytes. If records move, updates their offsets in `keys`. */
  #reserve(keys: LeafKeys, size: number): void {
    if (this.#usedBytes + size > this.#buffer.length) this.#reallocate(keys, size);
  }

  /**
   * Marks the record at `offset` as overwritten or removed, so that compaction can reclaim its
   * bytes. `successor` is the value that overwrites it.
   */
  markDead(offset: number, successor?: Value): void {
    this.#deadBytes += this.#recordEnd(offset) - offset;
    const outOfLine = this.#outOfLineValues?.get(offset);
    if (outOfLine === undefined) return;
    this.#outOfLineValues!.delete(offset);
    this.#outOfLineBytes -= heldBytesOf(outOfLine);
    this.#outOfLineContentBytes -= contentBytesOf(outOfLine);
    const sequence = outOfLine.tree?.sequence;
    const nextSequence = successor?.tree?.sequence;
    if (nextSequence !== undefined && nextSequence.lineage === sequence?.lineage)
      this.#releasedBytes += nextSequence.takeReleasedBytes();
    else if (this.#read(offset).version <= this.#sharedVersion)
      this.#releasedBytes += heldBytesOf(outOfLine);
    else this.#releasedBytes += sequence?.sharedBytes ?? 0;
  }

  /** Compacts the log if that frees enough memory, and updates the offsets in `keys`. */
  compactIfSparse(keys: LeafKeys): void {
    if (this.#deadBytes > Math.max(this.liveBytes, spareRecordBytesMax)) this.#reallocate(keys, 0);
  }

  /** Returns a writable log that shares this buffer. This log must not be modified afterwards. */
  copy(): RecordLog {
    const copy = this.#clone();
    copy.#isShared = true;
    copy.#sharedVersion = this.#versionMax;
    return copy;
  }

  /** Returns a new log with only the records in `keys`, and updates their offsets. */
  extract(keys: LeafKeys): RecordLog {
    const extracted = this.#clone();
    // Transfer the released bytes to the new log, so that they are counted only once.
    extracted.#isShared = this.#isShared;
    extracted.#releasedBytes = this.takeReleasedBytes();
    extracted.#sharedVersion = this.#sharedVersion;
    this.#isShared = false;
    let liveBytes = 0;
    for (let index = 0; index < keys.size; index++) {
      const offset = keys.offsetAt(index);
      liveBytes += this.#recordEnd(offset) - offset;
    }
    extracted.#deadBytes = this.#usedBytes - liveBytes;
    extracted.#reallocate(keys, 0);
    return extracted;
  }

  /** Compares the key of a record with `key`; see `compareRecordKey`. */
  compareKey(offset: number, key: ByteSpan): number {
    return compareRecordKey(this.#buffer, offset, key);
  }

  key(offset: number): ByteSpan {
    const reader = new FieldReader(this.#buffer, offset);
    reader.next();
    return reader;
  }

  /** The record's expiry time, or `noExpiry`. */
  expiresAt(offset: number): number {
    return this.#read(offset).expiresAt;
  }

  item(offset: number): StoredValue {
    const reader = this.#read(offset);
    const { version, expiresAt } = reader;
    if (reader.start === reader.end)
      return new StoredValue(this.#outOfLineValues!.get(offset)!, version, expiresAt);
    reader.readType();
    return new StoredValue(reader, version, expiresAt);
  }

  /** Size of a record in a snapshot, where its value is always inline. Approximate for a tree. */
  sizeOf(offset: number): number {
    const size = this.#recordEnd(offset) - offset;
    const outOfLine = this.#outOfLineValues?.get(offset);
    if (outOfLine === undefined) return size;
    return size - 1 + valueSize(outOfLine) + (outOfLine.tree?.contentBytes ?? 0);
  }

  /**
   * Copies the record at `offset` to `target` in snapshot format, where it takes `size` bytes.
   * Returns the end offset in `target`. The value must not be a tree.
   */
  write(offset: number, size: number, target: Uint8Array, targetOffset: number): number {
    const outOfLine = this.#outOfLineValues?.get(offset);
    if (outOfLine === undefined)
      return copyBytes(this.#buffer, offset, offset + size, target, targetOffset);
    const headerEnd = offset + size - valueSize(outOfLine);
    return putValue(
      target,
      copyBytes(this.#buffer, offset, headerEnd, target, targetOffset),
      outOfLine,
    );
  }

  /** The value of the record at `offset`, if it is stored out of line. */
  outOfLineValue(offset: number): Value | undefined {
    return this.#outOfLineValues?.get(offset);
  }

  /**
   * Like `write`, for a record with an out-of-line value, but omits the value's bytes. The caller
   * must write them next.
   */
  writeHeader(offset: number, target: Uint8Array, targetOffset: number): number {
    const outOfLine = this.#outOfLineValues!.get(offset)!;
    // The empty value field takes one byte.
    const headerEnd = this.#recordEnd(offset) - 1;
    return putValueHeader(
      target,
      copyBytes(this.#buffer, offset, headerEnd, target, targetOffset),
      outOfLine,
    );
  }

  #clone(): RecordLog {
    const clone = new RecordLog();
    clone.#buffer = this.#buffer;
    clone.#usedBytes = this.#usedBytes;
    clone.#deadBytes = this.#deadBytes;
    clone.#outOfLineValues = this.#outOfLineValues && new Map(this.#outOfLineValues);
    clone.#outOfLineBytes = this.#outOfLineBytes;
    clone.#outOfLineContentBytes = this.#outOfLineContentBytes;
    clone.#versionMax = this.#versionMax;
    return clone;
  }

  #storeOutOfLine(offset: number, value: Value): void {
    (this.#outOfLineValues ??= new Map<number, Value>()).set(offset, value);
    this.#outOfLineBytes += heldBytesOf(value);
    this.#outOfLineContentBytes += contentBytesOf(value);
  }

  #read(offset: number): RecordReader {
    const reader = new RecordReader(this.#buffer, offset);
    reader.readRecord();
    return reader;
  }

  #recordEnd(offset: number): number {
    return recordEnd(this.#buffer, offset);
  }

  /** Moves the live records to a new buffer with capacity for at least `size` more bytes. */
  #reallocate(keys: LeafKeys, size: number): void {
    const neededBytes = this.liveBytes + size;
    const recordBytes = Math.min(spareRecordCount * size, spareRecordBytesMax);
    const spareBytes = Math.max(neededBytes >>> 1, spareBytesMin, recordBytes);
    const bytes = new Uint8Array(neededBytes + spareBytes);
    if (this.#deadBytes === 0) copyBytes(this.#buffer, 0, this.#usedBytes, bytes, 0);
    else this.#copyLiveRecords(keys, bytes);
    if (this.#isShared) this.#releasedBytes += this.#buffer.length;
    this.#isShared = false;
    this.#buffer = bytes;
  }

  /** Copies the live records in key order, with one copy for each run of adjacent records. */
  #copyLiveRecords(keys: LeafKeys, bytes: Uint8Array): void {
    const oldValues = this.#outOfLineValues;
    this.#outOfLineValues = undefined;
    this.#outOfLineBytes = 0;
    this.#outOfLineContentBytes = 0;
    let start = 0;
    let end = 0;
    let targetOffset = 0;
    for (let index = 0; index < keys.size; index++) {
      const offset = keys.offsetAt(index);
      if (offset !== end) {
        targetOffset = copyBytes(this.#buffer, start, end, bytes, targetOffset);
        start = offset;
      }
      keys.setOffset(index, targetOffset + offset - start);
      const value = oldValues?.get(offset);
      if (value !== undefined) this.#storeOutOfLine(targetOffset + offset - start, value);
      end = this.#recordEnd(offset);
    }
    this.#usedBytes = copyBytes(this.#buffer, start, end, bytes, targetOffset);
    this.#deadBytes = 0;
  }
}

function copyBytes(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  targetOffset: number,
): number {
  target.set(source.subarray(start, end), targetOffset);
  return targetOffset + end - start;
}

const heldBytesOf = ({ tree, bytes, borrowed }: Value): number =>
  tree?.heldBytes ?? (borrowed ? bytes.length : bytes.buffer.byteLength);
const contentBytesOf = ({ tree, start, end }: Value): number => tree?.contentBytes ?? end - start;

/** Returns the value in out-of-line form, or undefined if it is short enough to be inline. */
function toOutOfLine(value: Value): Value | undefined {
  if (value.tree !== undefined) return value.tree;
  if (value.isOutOfLine === true) return value.borrowed ?? value;
  const length = value.end - value.start;
  if (length < outOfLineBytesMin) return undefined;
  if (value.borrowed !== undefined) return value.borrowed;
  const bytes = new Uint8Array(1 + length);
  bytes[0] = replyType.bulk;
  copyBytes(value.bytes, value.start, value.end, bytes, 1);
  // Without the flag, EXPIRE and RENAME would copy the value again.
  return { bytes, start: 1, end: bytes.length, isOutOfLine: true };
}
