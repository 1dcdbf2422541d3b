/**
 * Concatenates chunks as they arrive. Memory use is proportional to the bytes received, however
 * small the chunks and whatever length was announced.
 *
 * Normally the chunks are joined once, at the end. If the total length is known, copying starts
 * earlier: touching megabytes of fresh memory in one event-loop tick would stall the process.
 */
import { ByteWriter } from './bytes.js';

/** Smaller chunks are copied at once, since each retained chunk has a memory overhead. */
const keptBytesMin = 4096;
/** Below this total size, joining at the end is fast enough. */
const longBytesMin = 1024 * 1024;
/** The final buffer is allocated only if it is at most this many times the bytes received. */
const trustMax = 8;

export class GatheredBytes {
  #pieces: Uint8Array[] = [];
  /** Small chunks that follow `#chunks`, copied together. */
  #short: ByteWriter | undefined;
  #length = 0;
  /** The final buffer, once it has been allocated. */
  #place: Uint8Array | undefined;

  get length(): number {
    return this.#length;
  }

  /**
   * Adds a chunk, which must not be modified afterwards. `expectedBytes` is a hint for the total
   * length, and may be wrong in either direction.
   */
  add(piece: Uint8Array, expected = 0): void {
    const at = this.#length;
    this.#length += piece.length;
    if (this.#place !== undefined) {
      if (this.#length <= this.#place.length) return this.#place.set(piece, at);
      this.#pieces = [this.#place.subarray(0, at)];
      this.#place = undefined;
    }
    // Retaining a small view would keep its whole underlying buffer alive.
    const isSmallPart = piece.buffer.byteLength > 2 * piece.length;
    if (piece.length < keptBytesMin || isSmallPart) {
      this.#short ??= new ByteWriter();
      this.#short.bytes(piece);
    } else {
      this.#seal();
      this.#pieces.push(piece);
    }
    const isToCome = expected >= longBytesMin && expected >= this.#length;
    if (isToCome && expected <= this.#length * trustMax) this.#place = this.#together(expected);
  }

  /** Returns all bytes in a buffer that the caller owns, and resets the accumulator. */
  take(): Uint8Array {
    const whole = this.#place?.subarray(0, this.#length) ?? this.#together(this.#length);
    this.clear();
    return whole;
  }

  clear(): void {
    this.#pieces = [];
    this.#short = this.#place = undefined;
    this.#length = 0;
  }

  #together(length: number): Uint8Array {
    this.#seal();
    const whole = new Uint8Array(length);
    let at = 0;
    for (const piece of this.#pieces) {
      whole.set(piece, at);
      at += piece.length;
    }
    this.#pieces = [];
    return whole;
  }

  #seal(): void {
    if (this.#short !== undefined) this.#pieces.push(this.#short.finish());
    this.#short = undefined;
  }
}
