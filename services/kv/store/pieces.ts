/**
 * Varints and length-prefixed fields, the building blocks of the store's commands, replies and
 * snapshots.
 *
 * A varint is an unsigned LEB128 integer up to 2^53 - 1: seven bits per byte, least significant
 * first, with the top bit set if another byte follows. A field is a varint length and that many
 * bytes.
 */

/** Below this many bytes a loop copies faster than `set` with a `subarray`. */
const shortCopyBytes = 32;

/** Encoded size of `value`, in bytes. */
export function numberSize(value: number): number {
  let size = 1;
  for (let bound = 0x80; value >= bound; bound *= 0x80) size++;
  return size;
}

/** Writes `value` as a varint at `offset`. Returns the end offset. */
export function putNumber(target: Uint8Array, at: number, value: number): number {
  let rest = value;
  let position = at;
  // `&` preserves the low bits of any safe integer, and `%` is slow above 2^31.
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) target[position++] = (rest & 0x7f) | 0x80;
  target[position++] = rest;
  return position;
}

/**
 * Returns the end offset of the varint at `offset`, which exceeds the buffer if it is truncated.
 */
export function numberEnd(bytes: Uint8Array, at: number): number {
  let last = at;
  while (bytes[last]! >= 0x80) last++;
  return last + 1;
}

/**
 * Returns the end offset of the field at `offset`. Only fields with a length prefix of three or
 * more bytes are checked for truncation, which throws {@link MalformedDataError}.
 */
export function pieceEnd(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  if (first < 0x80) return at + 1 + first;
  const second = bytes[at + 1]!;
  if (second < 0x80) return at + 2 + (first & 0x7f) + (second << 7);
  const reader = new PieceReader(bytes, at);
  reader.next();
  return reader.end;
}

/** Copies `source[start, end)` to `target` at `offset`. Returns the end offset. */
export function putBytes(
  target: Uint8Array,
  at: number,
  source: Uint8Array,
  start: number,
  end: number,
): number {
  const length = end - start;
  if (length < shortCopyBytes) {
    for (let index = 0; index < length; index++) target[at + index] = source[start + index]!;
  } else {
    target.set(source.subarray(start, end), at);
  }
  return at + length;
}

/** Encoded size of a field with `length` bytes of content. */
export function pieceSize(length: number): number {
  return numberSize(length) + length;
}

/** Writes `source[start, end)` as a field at `offset`. Returns the end offset. */
export function putPiece(
  target: Uint8Array,
  at: number,
  source: Uint8Array,
  start = 0,
  end = source.length,
): number {
  return putBytes(target, putNumber(target, at, end - start), source, start, end);
}

/** Thrown when bytes are not a valid encoding. */
export class MalformedPieces extends Error {
  constructor(what: string) {
    super(what);
    this.name = 'MalformedDataError';
  }
}

/**
 * Reads varints and fields sequentially. Every method throws {@link MalformedDataError} instead of
 * reading past the end.
 */
export class PieceReader {
  bytes: Uint8Array;
  /** Offset of the next read. */
  at: number;
  /** Bounds of the content of the field that was read last. */
  start = 0;
  end = 0;

  constructor(bytes: Uint8Array, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  get hasMore(): boolean {
    return this.at < this.bytes.length;
  }

  number(): number {
    let value = 0;
    for (let scale = 1; this.at < this.bytes.length; scale *= 0x80) {
      const byte = this.bytes[this.at++]!;
      value += (byte & 0x7f) * scale;
      if (value > Number.MAX_SAFE_INTEGER) break;
      if (byte < 0x80) return value;
    }
    throw new MalformedPieces('a number is truncated or too large');
  }

  /** Advances to the next field and sets `start` and `end`. */
  next(): void {
    const length = this.number();
    if (length > this.bytes.length - this.at) throw new MalformedPieces('a field is truncated');
    this.start = this.at;
    // Coerce to an integer: once V8 has seen a float here, it boxes every offset.
    this.at += length >>> 0;
    this.end = this.at;
  }

  /** Reads the next field and returns a view of its content. */
  piece(): Uint8Array {
    this.next();
    return this.bytes.subarray(this.start, this.end);
  }
}
