/**
 * Decodes a chunk of records that migrated from another group. One pass computes the key hashes and
 * rewrites the records in leaf layout with their new version, so that sorted runs can be inserted
 * into a leaf with one copy.
 */
import { replyType } from '../redis/reply.js';
import { keyPlace } from './keyPlace.js';
import { MalformedPieces, numberEnd, numberSize, pieceEnd, putBytes, putNumber } from './pieces.js';
import { apartBytesMin, RecordReader, readValue, type Span } from './record.js';

/** What a leaf can still accept: hashes below `end`, and at most `keys` keys and `bytes` bytes. */
interface Room {
  readonly end: number;
  readonly keys: number;
  readonly bytes: number;
}

/** Scratch buffer that is reused across chunks, because allocating one per chunk is slow. */
let workspace = new Uint8Array(0);
/** Size of the scratch buffer. Larger chunks get a temporary buffer. */
const workspaceBytesMax = 1024 * 1024;

/** Must be consumed immediately: the next instance may reuse its buffer. */
export class PlacedRecords {
  readonly version: number;
  /** Whether any record has an expiry. */
  isExpiring = false;
  readonly #bytes: Uint8Array;
  readonly #places: number[] = [];
  /** Start offset of each record, followed by the end offset of the last. */
  readonly #offsets = [0];

  /** Throws `MalformedDataError` if the chunk is invalid. */
  constructor(piece: Uint8Array, version: number) {
    this.version = version;
    const stamp = new Uint8Array(numberSize(version));
    putNumber(stamp, 0, version);
    const growth = countPieces(piece) * stamp.length;
    this.#bytes = roomFor(growth + piece.length);
    this.#bytes.set(piece, growth);
    for (let at = 0; at < piece.length; ) at = this.#layOut(piece, at, growth, stamp);
  }

  /**
   * Rewrites the record at `offset` of the chunk, and returns the offset of the next one. It copies
   * within `#bytes`, which holds the chunk at `shift`, because `set` would need a new view per
   * part.
   */
  #layOut(piece: Uint8Array, at: number, ahead: number, stamp: Uint8Array): number {
    const bytes = this.#bytes;
    const start = numberEnd(piece, at);
    const keyEnd = pieceEnd(piece, start);
    const expiryAt = numberEnd(piece, keyEnd);
    const end = pieceEnd(piece, at);
    assertValue(piece, numberEnd(piece, expiryAt), end);
    if (piece[expiryAt] !== 0) this.isExpiring = true;
    let to = this.offsetAt(this.size);
    bytes.copyWithin(to, ahead + start, ahead + keyEnd);
    to = putBytes(bytes, to + keyEnd - start, stamp, 0, stamp.length);
    bytes.copyWithin(to, ahead + expiryAt, ahead + end);
    this.#places.push(keyPlace(piece, numberEnd(piece, start), keyEnd));
    this.#offsets.push(to + end - expiryAt);
    return end;
  }

  get size(): number {
    return this.#places.length;
  }

  placeAt(index: number): number {
    return this.#places[index]!;
  }

  offsetAt(index: number): number {
    return this.#offsets[index]!;
  }

  /** The bytes of the records `[from, to)`. */
  bytesOf(from: number, to: number): Uint8Array {
    return this.#bytes.subarray(this.offsetAt(from), this.offsetAt(to));
  }

  /**
   * Returns the end of the run from `from` that can be copied in bulk. The run stops at a record
   * that does not fit, is not in strictly ascending hash order, or may need out-of-line storage.
   */
  endOfRun(from: number, { end, keys, bytes }: Room): number {
    const places = this.#places;
    const offsets = this.#offsets;
    const toMax = Math.min(places.length, from + keys);
    let to = from;
    for (let before = -1; to < toMax; before = places[to++]!) {
      if (places[to]! <= before || places[to]! >= end) break;
      const behind = offsets[to + 1]!;
      if (behind - offsets[from]! > bytes || behind - offsets[to]! >= apartBytesMin) break;
    }
    return to;
  }

  /** Decodes a single record. */
  read(index: number): { readonly key: Span; readonly value: RecordReader } {
    const value = new RecordReader(this.#bytes, this.offsetAt(index));
    readValue(value);
    return { key: { bytes: this.#bytes, start: value.keyStart, end: value.keyEnd }, value };
  }
}

function roomFor(length: number): Uint8Array {
  if (length > workspaceBytesMax) return new Uint8Array(length);
  if (length > workspace.length) workspace = new Uint8Array(workspaceBytesMax);
  return workspace;
}

function countPieces(bytes: Uint8Array): number {
  let count = 0;
  for (let at = 0; at !== bytes.length; at = pieceEnd(bytes, at)) count++;
  return count;
}

/** Throws unless the bytes from `offset` to `end` are exactly one string value. */
function assertValue(bytes: Uint8Array, at: number, end: number): void {
  const typeAt = numberEnd(bytes, at);
  if (pieceEnd(bytes, at) === end && typeAt < end && bytes[typeAt] === replyType.bulk) return;
  throw new MalformedPieces('a record has an unknown format; use a newer release');
}
