/**
 * A receive buffer for messages that span chunks. If the buffer is empty, a new chunk becomes the
 * buffer without being copied. Otherwise the chunk is appended. The buffer at least doubles
 * whenever it grows, so copying takes amortized constant time per byte. The chunks of a long
 * message are collected separately, and are copied once when the message is complete.
 */
import { ByteAccumulator } from '../../../../actors/wire/byteAccumulator.js';

const emptyBuffer = new Uint8Array(0);
/** Extra capacity for the start of the next message, which may arrive in the last chunk. */
const trailingBytes = 64 * 1024;

export class IncomingBytes {
  /** The received bytes, up to `end`. This is either the caller's chunk or an internal buffer. */
  bytes: Uint8Array = emptyBuffer;
  end = 0;
  #ownsBuffer = false;
  /** Collects the chunks of an incomplete long message, including the part that `bytes` holds. */
  readonly #collectedChunks = new ByteAccumulator();
  /** The number of collected bytes that lie beyond `end`. */
  #collectedByteCount = 0;

  /** End offset of all received bytes, including those that are still in `#collectedChunks`. */
  get receivedEnd(): number {
    return this.end + this.#collectedByteCount;
  }

  /**
   * Adds a chunk, which the caller must not modify afterwards. Bytes before `keepFrom` may be
   * discarded. Returns the number of discarded bytes, which the caller must subtract from its
   * offsets. If `neededEnd` is given, `end` may stay unchanged until bytes up to that offset have
   * arrived.
   */
  push(chunk: Uint8Array, keepFrom: number, neededEnd = 0): number {
    if (this.receivedEnd + chunk.length < neededEnd) {
      this.#collect(chunk, keepFrom, neededEnd);
      return 0;
    }
    if (this.#collectedByteCount > 0) return this.#finishCollecting(chunk, keepFrom, neededEnd);
    const keptBytes = this.end - keepFrom;
    if (keptBytes === 0) {
      this.bytes = chunk;
      this.end = chunk.length;
      this.#ownsBuffer = false;
      return keepFrom;
    }
    if (this.#ownsBuffer && this.bytes.length - this.end >= chunk.length) {
      this.bytes.set(chunk, this.end);
      this.end += chunk.length;
      return 0;
    }
    const grownBuffer = new Uint8Array(2 * keptBytes + chunk.length);
    grownBuffer.set(this.bytes.subarray(keepFrom, this.end));
    grownBuffer.set(chunk, keptBytes);
    this.bytes = grownBuffer;
    this.end = keptBytes + chunk.length;
    this.#ownsBuffer = true;
    return keepFrom;
  }

  clear(): void {
    this.bytes = emptyBuffer;
    this.end = 0;
    this.#ownsBuffer = false;
    this.#collectedChunks.clear();
    this.#collectedByteCount = 0;
  }

  #collect(chunk: Uint8Array, keepFrom: number, neededEnd: number): void {
    const expectedBytes = neededEnd - keepFrom + trailingBytes;
    if (this.#collectedChunks.length === 0)
      this.#collectedChunks.add(this.bytes.subarray(keepFrom, this.end));
    this.#collectedChunks.add(chunk, expectedBytes);
    this.#collectedByteCount += chunk.length;
  }

  #finishCollecting(chunk: Uint8Array, keepFrom: number, neededEnd: number): number {
    this.#collect(chunk, keepFrom, neededEnd);
    this.bytes = this.#collectedChunks.take();
    this.end = this.bytes.length;
    this.#collectedByteCount = 0;
    this.#ownsBuffer = true;
    return keepFrom;
  }
}
