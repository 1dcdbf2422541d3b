/**
 * Decodes a chunk of records that migrated from another group. One pass computes the key hashes and
 * rewrites the records in leaf layout with their new version, so that sorted runs can be inserted
 * into a leaf with one copy.
 */

import {
  FieldReader,
  fieldEnd,
  MalformedDataError,
  putBytes,
  putVarint,
  varintEnd,
  varintSize,
} from '../../platform/redis/protocol/fields.js';
import { keyHash } from '../../platform/redis/protocol/keySlot.js';
import { isGroupRecord } from './collections/stream.js';
import { blockBytesMax } from './collections/treeNodes.js';
import { type ByteSpan, isRecordType, RecordReader, readValue, valueType } from './record.js';

/** A leaf has room for `keys` more keys and `bytes` more bytes. Hashes must be below `end`. */
interface LeafCapacity {
  readonly end: number;
  readonly keys: number;
  readonly bytes: number;
}

/** Scratch buffer that is reused across chunks, because allocating one per chunk is slow. */
let scratchBuffer = new Uint8Array(0);
/** Size of the scratch buffer. Larger chunks get a temporary buffer. */
const scratchBytesMax = 1024 * 1024;

/** The records of one chunk. Use them immediately: the next instance may reuse the buffer. */
export class MigratedRecords {
  readonly version: number;
  hasExpiry = false;
  readonly #bytes: Uint8Array;
  readonly #hashes: number[] = [];
  /** Start offset of each record, followed by the end offset of the last. */
  readonly #offsets = [0];

  /** Decodes a chunk and sets every key's version to `version`. Throws `MalformedDataError`. */
  constructor(chunk: Uint8Array, version: number) {
    this.version = version;
    const encodedVersion = new Uint8Array(varintSize(version));
    putVarint(encodedVersion, 0, version);
    const extraBytes = countFields(chunk) * encodedVersion.length;
    this.#bytes = bufferFor(extraBytes + chunk.length);
    this.#bytes.set(chunk, extraBytes);
    for (let offset = 0; offset < chunk.length;)
      offset = this.#rewriteRecord(chunk, offset, extraBytes, encodedVersion);
  }

  /**
   * Converts the chunk's record at `offset` to leaf layout, and returns the offset of the next one.
   * `#bytes` holds a copy of the chunk at offset `shift`, so the record is copied within that one
   * buffer. Copying from the chunk with `set` would need a new view for each part.
   */
  #rewriteRecord(
    chunk: Uint8Array,
    offset: number,
    shift: number,
    encodedVersion: Uint8Array,
  ): number {
    const bytes = this.#bytes;
    const start = varintEnd(chunk, offset);
    const keyEnd = fieldEnd(chunk, start);
    const expiryOffset = varintEnd(chunk, keyEnd);
    const end = fieldEnd(chunk, offset);
    assertValue(chunk, varintEnd(chunk, expiryOffset), end);
    if (chunk[expiryOffset] !== 0) this.hasExpiry = true;
    let writeOffset = this.offsetAt(this.size);
    bytes.copyWithin(writeOffset, shift + start, shift + keyEnd);
    writeOffset = putBytes(
      bytes,
      writeOffset + keyEnd - start,
      encodedVersion,
      0,
      encodedVersion.length,
    );
    bytes.copyWithin(writeOffset, shift + expiryOffset, shift + end);
    this.#hashes.push(keyHash(chunk, varintEnd(chunk, start), keyEnd));
    this.#offsets.push(writeOffset + end - expiryOffset);
    return end;
  }

  get size(): number {
    return this.#hashes.length;
  }

  hashAt(index: number): number {
    return this.#hashes[index]!;
  }

  offsetAt(index: number): number {
    return this.#offsets[index]!;
  }

  /** The bytes of the records `[from, to)`. */
  bytesOf(from: number, to: number): Uint8Array {
    return this.#bytes.subarray(this.offsetAt(from), this.offsetAt(to));
  }

  /**
   * Finds the records from index `from` on that can be copied in bulk, and returns their end index.
   * Stops at a record that does not fit, is not in strictly ascending hash order, or may need
   * out-of-line storage.
   */
  endOfRun(from: number, { end, keys, bytes }: LeafCapacity): number {
    const hashes = this.#hashes;
    const offsets = this.#offsets;
    const toMax = Math.min(hashes.length, from + keys);
    let to = from;
    for (let previousHash = -1; to < toMax; previousHash = hashes[to++]!) {
      if (hashes[to]! <= previousHash || hashes[to]! >= end) break;
      if (offsets[to + 1]! - offsets[from]! > bytes || !this.isInline(to)) break;
    }
    return to;
  }

  /** Whether the record at `index` is short enough to be stored inline, whatever its type. */
  isInline(index: number): boolean {
    return this.offsetAt(index + 1) - this.offsetAt(index) <= blockBytesMax;
  }

  read(index: number): { readonly key: ByteSpan; readonly value: RecordReader } {
    const value = new RecordReader(this.#bytes, this.offsetAt(index));
    readValue(value);
    return { key: { bytes: this.#bytes, start: value.keyStart, end: value.keyEnd }, value };
  }
}

/** Returns a copy of a chunk in which every expiry time is later by `offsetMs`. */
export function shiftExpiries(chunk: Uint8Array, offsetMs: number): Uint8Array {
  // An expiry time grows by seven bytes at most, and the record's length prefix by one.
  const shifted = new Uint8Array(chunk.length + 8 * countFields(chunk));
  const reader = new FieldReader(chunk);
  let length = 0;
  while (reader.hasMore) {
    reader.next();
    const { start, end } = reader;
    const expiryOffset = varintEnd(chunk, fieldEnd(chunk, start));
    const valueOffset = varintEnd(chunk, expiryOffset);
    const storedExpiry = new FieldReader(chunk, expiryOffset).varint();
    // 0 means that the key does not expire.
    const expiry =
      storedExpiry && Math.min(Math.max(1, storedExpiry + offsetMs), Number.MAX_SAFE_INTEGER);
    const size = expiryOffset - start + varintSize(expiry) + end - valueOffset;
    length = putBytes(shifted, putVarint(shifted, length, size), chunk, start, expiryOffset);
    length = putBytes(shifted, putVarint(shifted, length, expiry), chunk, valueOffset, end);
  }
  return shifted.subarray(0, length);
}

/** Whether a chunk has the end of a stream with consumer groups, which need feature level 5. */
export function hasConsumerGroups(chunk: Uint8Array): boolean {
  for (let offset = 0; offset < chunk.length; offset = fieldEnd(chunk, offset)) {
    const keyEnd = fieldEnd(chunk, varintEnd(chunk, offset));
    const typeOffset = varintEnd(chunk, varintEnd(chunk, varintEnd(chunk, keyEnd)));
    if (chunk[typeOffset] !== valueType.stream) continue;
    const end = Math.min(fieldEnd(chunk, offset), chunk.length);
    let last = typeOffset + 1;
    while (fieldEnd(chunk, last) < end) last = fieldEnd(chunk, last);
    if (isGroupRecord({ bytes: chunk, start: varintEnd(chunk, last), end })) return true;
  }
  return false;
}

function bufferFor(length: number): Uint8Array {
  if (length > scratchBytesMax) return new Uint8Array(length);
  if (length > scratchBuffer.length) scratchBuffer = new Uint8Array(scratchBytesMax);
  return scratchBuffer;
}

function countFields(bytes: Uint8Array): number {
  let count = 0;
  for (let offset = 0; offset !== bytes.length; offset = fieldEnd(bytes, offset)) count++;
  return count;
}

/** Throws unless the bytes from `offset` to `end` are exactly one value. */
function assertValue(bytes: Uint8Array, offset: number, end: number): void {
  const typeOffset = varintEnd(bytes, offset);
  if (fieldEnd(bytes, offset) === end && typeOffset < end && isRecordType(bytes[typeOffset]))
    return;
  throw new MalformedDataError('a record has an unknown format; use a newer release');
}
