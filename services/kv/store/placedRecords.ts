/**
 * Records that have come from another group, each a piece. One pass finds the places of their keys
 * and lays them out as leaves have them, with the version that they get here: so those that come in
 * order are put a leaf at a time, by one copy.
 */
import { replyType } from '../redis/reply.js';
import { keyPlace } from './keyPlace.js';
import { MalformedPieces, numberEnd, numberSize, pieceEnd, putBytes, putNumber } from './pieces.js';
import { apartBytesMin, RecordReader, readValue, type Span } from './record.js';

/** What a leaf can take: places before `end`, and so many keys and bytes. */
interface Room {
  readonly end: number;
  readonly keys: number;
  readonly bytes: number;
}

/** Where records are laid out, one piece after another: new memory for each would be slow. */
let workspace = new Uint8Array(0);
/** A larger one is not kept, bytes. */
const workspaceBytesMax = 1024 * 1024;

/** To be used at once: the next ones may take their memory. */
export class PlacedRecords {
  readonly version: number;
  /** Whether any of them expires. */
  isExpiring = false;
  readonly #bytes: Uint8Array;
  readonly #places: number[] = [];
  /** Where each begins, and where the last one ends. */
  readonly #offsets = [0];

  /** Throws `MalformedPieces`. */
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
   * Lays out the record at `at` of the piece, and answers where the next one is. It is taken from
   * a copy that lies so much `ahead`, since `set` would need a new view for each part.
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

  /** The records from `from` on, and before `to`. */
  bytesOf(from: number, to: number): Uint8Array {
    return this.#bytes.subarray(this.offsetAt(from), this.offsetAt(to));
  }

  /**
   * The first record from `from` on that finds no room, has no later place than the one before it,
   * or is so long that its value may be held apart.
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

  /** One record by itself. */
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

/** The rest of a record, from `at` to `end`, is a value. */
function assertValue(bytes: Uint8Array, at: number, end: number): void {
  const typeAt = numberEnd(bytes, at);
  if (pieceEnd(bytes, at) === end && typeAt < end && bytes[typeAt] === replyType.bulk) return;
  throw new MalformedPieces('a record is none that this release knows; use a newer release');
}
