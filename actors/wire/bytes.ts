/**
 * Sequential binary encoding and decoding, used by the disk and wire formats. Numbers are
 * little-endian. A u53 is a non-negative safe integer, stored as two u32s, low half first.
 */
import { encoder, strictDecoder } from './utf8.js';

const twoTo32 = 2 ** 32;
const twoTo21 = 2 ** 21;
/** From this length on, `Uint8Array.set` copies faster than a loop. */
const bulkCopyBytesMin = 16;
/**
 * A writer's buffer shrinks to this size once `smallUsesMax` uses in a row have fit in it. A single
 * large write thus does not hold memory forever. Repeated large writes still reuse the buffer,
 * which avoids slow allocations.
 */
const retainedBytesMax = 1024 * 1024;
const smallUsesMax = 64;

export class ByteWriter {
  #bytes: Uint8Array;
  /** A view of `#bytes`, used because one `setUint32` is a third faster than four byte stores. */
  #view: DataView;
  #length = 0;
  /** Number of consecutive resets at which the buffer held at most `retainedBytesMax` bytes. */
  #smallUseCount = 0;

  constructor(capacity = 1024) {
    this.#bytes = new Uint8Array(capacity);
    this.#view = new DataView(this.#bytes.buffer);
  }

  /** Bytes written since the last reset. */
  get length(): number {
    return this.#length;
  }

  /** Empties the buffer. Later writes overwrite the views that `finish` returned. */
  reset(): void {
    this.#smallUseCount = this.#length > retainedBytesMax ? 0 : this.#smallUseCount + 1;
    this.#length = 0;
    if (this.#bytes.length <= retainedBytesMax || this.#smallUseCount < smallUsesMax) return;
    this.#setBuffer(new Uint8Array(retainedBytesMax));
  }

  truncate(length: number): void {
    this.#length = length;
  }

  /** Returns a view of the written bytes, valid until the next `reset`. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  u8(value: number): void {
    const start = this.#advance(1);
    this.#bytes[start] = value;
  }

  u32(value: number): void {
    const start = this.#advance(4);
    this.#view.setUint32(start, value, true);
  }

  /** Overwrites four already written bytes, for example to fill in a length prefix. */
  u32At(offset: number, value: number): void {
    if (offset < 0 || offset + 4 > this.#length)
      throw new RangeError('u32At is outside the written bytes');
    this.#view.setUint32(offset, value, true);
  }

  /** Throws a RangeError, instead of rounding, unless `value` is a non-negative safe integer. */
  u53(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0)
      throw new RangeError(`${value} is not an integer from 0 to 2^53 - 1`);
    const start = this.#advance(8);
    this.#view.setUint32(start, value, true);
    this.#view.setUint32(start + 4, value / twoTo32, true);
  }

  bytes(value: Uint8Array): void {
    const { length } = value;
    const start = this.#advance(length);
    const target = this.#bytes;
    if (length >= bulkCopyBytesMin) target.set(value, start);
    else for (let i = 0; i < length; i++) target[start + i] = value[i]!;
  }

  insert(offset: number, value: Uint8Array): void {
    const end = this.#length;
    this.#advance(value.length);
    this.#bytes.copyWithin(offset + value.length, offset, end);
    this.#bytes.set(value, offset);
  }

  /** Writes the length in bytes as a u32, then UTF-8. */
  text(value: string): void {
    // Copy short ASCII strings directly. TextEncoder allocates on every call, and every log batch
    // contains two strings.
    if (isShortAscii(value)) {
      this.u32(value.length);
      for (let index = 0; index < value.length; index++) this.u8(value.charCodeAt(index));
      return;
    }
    const bytes = encoder.encode(value);
    this.u32(bytes.length);
    this.bytes(bytes);
  }

  /** Reserves `length` bytes and returns their offset. */
  #advance(length: number): number {
    const start = this.#length;
    const end = start + length;
    if (end > this.#bytes.length) this.#grow(end);
    this.#length = end;
    return start;
  }

  /** Grows the buffer to `lengthMin` plus headroom, so that the next small write still fits. */
  #grow(lengthMin: number): void {
    const withHeadroom = lengthMin + (lengthMin >>> 3);
    const largerBuffer = new Uint8Array(Math.max(withHeadroom, this.#bytes.length * 2));
    largerBuffer.set(this.#bytes.subarray(0, this.#length));
    this.#setBuffer(largerBuffer);
  }

  #setBuffer(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

/**
 * Reads the output of a {@link ByteWriter} from `offset` to `end`. Throws a RangeError on reading
 * past the end and on invalid values; callers convert it to their own error type.
 */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  #offset: number;

  constructor(bytes: Uint8Array, offset = 0, end = bytes.length) {
    if (offset < 0 || end > bytes.length || offset > end)
      throw new RangeError(
        `range ${offset} to ${end} is outside a buffer of ${bytes.length} bytes`,
      );
    this.#bytes = bytes;
    this.#offset = offset;
    this.#end = end;
  }

  get offset(): number {
    return this.#offset;
  }

  get remaining(): number {
    return this.#end - this.#offset;
  }

  u8(): number {
    return this.#bytes[this.#advance(1)]!;
  }

  u32(): number {
    return loadU32(this.#bytes, this.#advance(4));
  }

  u53(): number {
    const start = this.#advance(8);
    const high = loadU32(this.#bytes, start + 4);
    if (high >= twoTo21) throw new RangeError(`byte ${start}: a number above 2^53 - 1`);
    const low = loadU32(this.#bytes, start);
    // Avoid float arithmetic if possible: V8 would box even small results as heap numbers.
    return high === 0 ? low : high * twoTo32 + low;
  }

  /** Returns the next `length` bytes as a view, without copying. */
  bytes(length: number): Uint8Array {
    const start = this.#advance(length);
    return this.#bytes.subarray(start, start + length);
  }

  text(): string {
    const bytes = this.bytes(this.u32());
    try {
      return strictDecoder.decode(bytes);
    } catch {
      throw new RangeError(`byte ${this.#offset - bytes.length}: text that is not UTF-8`);
    }
  }

  #advance(length: number): number {
    const start = this.#offset;
    if (length > this.#end - start)
      throw new RangeError(`byte ${start}: unexpected end in a field of ${length} bytes`);
    this.#offset = start + length;
    return start;
  }
}

function isShortAscii(text: string): boolean {
  if (text.length > 64) return false;
  for (let index = 0; index < text.length; index++)
    if (text.charCodeAt(index) >= 0x80) return false;
  return true;
}

/** Copies `chunks` into one new buffer. A larger `length` leaves zeros at its end. */
export function concatChunks(
  chunks: readonly Uint8Array[],
  length = chunks.reduce((sum, chunk) => sum + chunk.length, 0),
): Uint8Array {
  const joined = new Uint8Array(length);
  let offset = 0;
  for (const chunk of chunks) {
    joined.set(chunk, offset);
    offset += chunk.length;
  }
  return joined;
}

/** Writes the low 32 bits of `value` at `offset`. */
export function storeU32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value;
  bytes[offset + 1] = value >>> 8;
  bytes[offset + 2] = value >>> 16;
  bytes[offset + 3] = value >>> 24;
}

/** Reads a u32 at `offset`, without a bounds check. */
export function loadU32(bytes: Uint8Array, offset: number): number {
  return (
    (bytes[offset]! |
      (bytes[offset + 1]! << 8) |
      (bytes[offset + 2]! << 16) |
      (bytes[offset + 3]! << 24)) >>>
    0
  );
}
