/**
 * A receive buffer for messages that span chunks. If the buffer is empty, a chunk is adopted
 * without a copy. Otherwise it is appended, and the buffer at least doubles when it grows, so
 * copying takes amortized constant time per byte. The chunks of a long message are collected
 * separately and copied once, when it is complete.
 */
import { GatheredBytes } from '../../../actors/wire/gatheredBytes.js';

const none = new Uint8Array(0);
/** Extra capacity for the start of the next message, which may arrive in the last chunk. */
const behindBytes = 64 * 1024;

export class IncomingBytes {
  /** The buffered bytes, valid up to `end`. Either the caller's chunk or an owned buffer. */
  bytes: Uint8Array = none;
  end = 0;
  #isOurs = false;
  /** An incomplete long message, including its part before `end`. */
  readonly #apart = new GatheredBytes();
  /** Bytes of that message beyond `end`. */
  #apartBytes = 0;

  /** End offset of all received bytes, including the collected ones. */
  get arrivedEnd(): number {
    return this.end + this.#apartBytes;
  }

  /**
   * Adds a chunk, which the caller must not modify afterwards. Bytes before `keepFrom` may be
   * discarded. Returns the amount by which offsets have shifted left. The caller needs all bytes up
   * to `neededEnd`, so `end` may not advance until they have arrived.
   */
  push(chunk: Uint8Array, keepFrom: number, neededEnd = 0): number {
    if (this.arrivedEnd + chunk.length < neededEnd) {
      this.#lay(chunk, keepFrom, neededEnd);
      return 0;
    }
    if (this.#apartBytes > 0) return this.#join(chunk, keepFrom, neededEnd);
    const kept = this.end - keepFrom;
    if (kept === 0) {
      this.bytes = chunk;
      this.end = chunk.length;
      this.#isOurs = false;
      return keepFrom;
    }
    if (this.#isOurs && this.bytes.length - this.end >= chunk.length) {
      this.bytes.set(chunk, this.end);
      this.end += chunk.length;
      return 0;
    }
    const grown = new Uint8Array(2 * kept + chunk.length);
    grown.set(this.bytes.subarray(keepFrom, this.end));
    grown.set(chunk, kept);
    this.bytes = grown;
    this.end = kept + chunk.length;
    this.#isOurs = true;
    return keepFrom;
  }

  /** Releases the buffer and resets offsets to 0. */
  clear(): void {
    this.bytes = none;
    this.end = 0;
    this.#isOurs = false;
    this.#apart.clear();
    this.#apartBytes = 0;
  }

  #lay(chunk: Uint8Array, keepFrom: number, neededEnd: number): void {
    const expected = neededEnd - keepFrom + behindBytes;
    if (this.#apart.length === 0) this.#apart.add(this.bytes.subarray(keepFrom, this.end));
    this.#apart.add(chunk, expected);
    this.#apartBytes += chunk.length;
  }

  #join(chunk: Uint8Array, keepFrom: number, neededEnd: number): number {
    this.#lay(chunk, keepFrom, neededEnd);
    this.bytes = this.#apart.take();
    this.end = this.bytes.length;
    this.#apartBytes = 0;
    this.#isOurs = true;
    return keepFrom;
  }
}
