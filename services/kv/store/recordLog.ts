/**
 * A log of records in one buffer, which is only ever appended to. So whoever holds a view of it (an
 * earlier reply, a frozen leaf) sees it unchanged. Records that are nobody's newest any more are
 * dead; when the buffer is full, or half dead, the living move to another.
 *
 * Which are alive its user knows: it keeps the list of their keys with their offsets, and gives it
 * where they may move.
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
 * A new buffer has room for half as much again as it needs, and for so much at least: leaves fill
 * up once more after they were split, and should not move often meanwhile.
 */
const spareBytesMin = 512;

const none = new Uint8Array(0);

export class RecordLog {
  #bytes = none;
  #used = 0;
  #dead = 0;
  /** Values held apart, by the offset of their record. */
  #apart: Map<number, Value> | undefined;
  #apartBytes = 0;
  /** The newest version in it. */
  #version = 0;
  /** Whether a frozen leaf has the same buffer, and up to which version the same values. */
  #isShared = false;
  #sharedVersion = -1;
  #leftBytes = 0;

  /** How many bytes are not dead. */
  get livingBytes(): number {
    return this.#used - this.#dead;
  }

  /** The same with the values that are held apart. */
  get contentBytes(): number {
    return this.livingBytes + this.#apartBytes;
  }

  /** Bytes of memory that it holds: with the dead, and with room to spare. */
  get heldBytes(): number {
    return this.#bytes.length + this.#apartBytes;
  }

  /** Bytes that it has let go of since this was last asked, and that a frozen leaf still holds. */
  takeLeftBytes(): number {
    const left = this.#leftBytes;
    this.#leftBytes = 0;
    return left;
  }

  /** Appends a record, and answers its offset. Those of `keys` change if the living must move. */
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

  /** The same for whole records of one version, with no value that is to be held apart. */
  appendAll(keys: LeafKeys, records: Uint8Array, version: number): number {
    this.#makeRoom(keys, records.length);
    const offset = this.#used;
    this.#bytes.set(records, offset);
    this.#used += records.length;
    if (version > this.#version) this.#version = version;
    return offset;
  }

  /** Has room for so many bytes more. The offsets of `keys` may change. */
  #makeRoom(keys: LeafKeys, size: number): void {
    if (this.#used + size > this.#bytes.length) this.#move(keys, size);
  }

  /** Counts the record at `offset` as dead. */
  bury(offset: number): void {
    this.#dead += this.#end(offset) - offset;
    const apart = this.#apart?.get(offset);
    if (apart === undefined) return;
    this.#apart!.delete(offset);
    this.#apartBytes -= apart.bytes.length;
    const { version } = this.#read(offset);
    if (version <= this.#sharedVersion) this.#leftBytes += apart.bytes.length;
  }

  /** Lets go of what is dead, if that is more than half. The offsets of `keys` change. */
  reclaim(keys: LeafKeys): void {
    if (2 * this.#dead > this.#used) this.#move(keys, 0);
  }

  /** A log that goes on from here, while this one stays as it is. */
  copy(): RecordLog {
    const copy = this.#twin();
    copy.#isShared = true;
    copy.#sharedVersion = this.#version;
    return copy;
  }

  /** A log of the records of `keys` alone. Their offsets change. */
  part(keys: LeafKeys): RecordLog {
    const part = this.#twin();
    // What this log leaves behind is counted once, by the first of its parts.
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

  /** How the key of a record compares with `key`: below, above or 0. */
  keyOrder(offset: number, key: Span): number {
    return recordKeyOrder(this.#bytes, offset, key);
  }

  /** The key of a record. */
  key(offset: number): Span {
    const reader = new PieceReader(this.#bytes, offset);
    reader.next();
    return reader;
  }

  /** When the record's key expires; `never` if it does not. */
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
    reader.start++; // past the type byte
    return new Item(reader, false, version, expiresAt);
  }

  /** Bytes of a record in snapshots: its value is in it, wherever it is held here. */
  sizeOf(offset: number): number {
    const size = this.#end(offset) - offset;
    const apart = this.#apart?.get(offset);
    return apart === undefined ? size : size - 1 + valueSize(apart);
  }

  /** Writes a record of this size as snapshots have it, and answers the position behind it. */
  write(offset: number, size: number, target: Uint8Array, at: number): number {
    const apart = this.#apart?.get(offset);
    if (apart === undefined) return copyBytes(this.#bytes, offset, offset + size, target, at);
    const head = offset + size - valueSize(apart);
    return putValue(target, copyBytes(this.#bytes, offset, head, target, at), apart);
  }

  /** The value of the record at `offset`, if it is held apart. */
  valueApart(offset: number): Span | undefined {
    return this.#apart?.get(offset);
  }

  /** As `write`, but of a value that is held apart without its own bytes, which come next. */
  writeHead(offset: number, target: Uint8Array, at: number): number {
    const apart = this.#apart!.get(offset)!;
    // The empty piece of the value is one byte.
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

  /** Moves to a buffer with room for `size` bytes, and some to spare. */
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

  /** In the order of `keys`, in which most neighbours were moved before: a run at a time. */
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

/** The value in storage of its own, or undefined where it is too short for that. */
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
