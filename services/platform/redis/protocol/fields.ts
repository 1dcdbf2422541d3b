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
export function varintSize(value: number): number {
  let size = 1;
  for (let bound = 0x80; value >= bound; bound *= 0x80) size++;
  return size;
}

/** Writes `value` as a varint at `offset`. Returns the end offset. */
export function putVarint(target: Uint8Array, offset: number, value: number): number {
  let remaining = value;
  let position = offset;
  // Take the low bits with `&`, which is exact for any safe integer. `%` would be slow above 2^31.
  for (; remaining >= 0x80; remaining = Math.floor(remaining / 0x80))
    target[position++] = (remaining & 0x7f) | 0x80;
  target[position++] = remaining;
  return position;
}

/** Returns the end offset of the varint at `offset`, which is out of bounds if it is truncated. */
export function varintEnd(bytes: Uint8Array, offset: number): number {
  let last = offset;
  while (bytes[last]! >= 0x80) last++;
  return last + 1;
}

/**
 * Returns the end offset of the field at `offset`. A field is checked for truncation only if its
 * length prefix has three or more bytes. A failed check throws {@link MalformedDataError}.
 */
export function fieldEnd(bytes: Uint8Array, offset: number): number {
  const first = bytes[offset]!;
  if (first < 0x80) return offset + 1 + first;
  const second = bytes[offset + 1]!;
  if (second < 0x80) return offset + 2 + (first & 0x7f) + (second << 7);
  const reader = new FieldReader(bytes, offset);
  reader.next();
  return reader.end;
}

/** Copies `source[start, end)` to `target` at `offset`. Returns the end offset. */
export function putBytes(
  target: Uint8Array,
  offset: number,
  source: Uint8Array,
  start: number,
  end: number,
): number {
  const length = end - start;
  if (length < shortCopyBytes) {
    for (let index = 0; index < length; index++) target[offset + index] = source[start + index]!;
  } else {
    target.set(source.subarray(start, end), offset);
  }
  return offset + length;
}

/** Encoded size of a field with `length` bytes of content. */
export function fieldSize(length: number): number {
  return varintSize(length) + length;
}

/** Writes `source[start, end)` as a field at `offset`. Returns the end offset. */
export function putField(
  target: Uint8Array,
  offset: number,
  source: Uint8Array,
  start = 0,
  end = source.length,
): number {
  return putBytes(target, putVarint(target, offset, end - start), source, start, end);
}

/** Thrown when bytes are not a valid encoding. */
export class MalformedDataError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'MalformedDataError';
  }
}

/**
 * Reads varints and fields sequentially. Every method throws {@link MalformedDataError} instead of
 * reading past the end.
 */
export class FieldReader {
  bytes: Uint8Array;
  /** Offset of the next read. */
  offset: number;
  /** `start` and `end` are the offsets of the content of the most recently read field. */
  start = 0;
  end = 0;

  constructor(bytes: Uint8Array, offset = 0) {
    this.bytes = bytes;
    this.offset = offset;
  }

  get hasMore(): boolean {
    return this.offset < this.bytes.length;
  }

  varint(): number {
    const { bytes, offset } = this;
    if (offset < bytes.length && bytes[offset]! < 0x80) return bytes[this.offset++]!;
    return this.longVarint();
  }

  private longVarint(): number {
    let value = 0;
    for (let scale = 1; this.offset < this.bytes.length; scale *= 0x80) {
      const byte = this.bytes[this.offset++]!;
      value += (byte & 0x7f) * scale;
      if (value > Number.MAX_SAFE_INTEGER) break;
      if (byte < 0x80) return value;
    }
    throw new MalformedDataError('a number is truncated or too large');
  }

  /** Advances to the next field and sets `start` and `end`. */
  next(): void {
    const length = this.varint();
    if (length > this.bytes.length - this.offset)
      throw new MalformedDataError('a field is truncated');
    this.start = this.offset;
    // Coerce to an integer: once V8 has seen a float here, it boxes every offset.
    this.offset += length >>> 0;
    this.end = this.offset;
  }

  /** Reads the next field and returns a view of its content. */
  field(): Uint8Array {
    this.next();
    return this.bytes.subarray(this.start, this.end);
  }
}
