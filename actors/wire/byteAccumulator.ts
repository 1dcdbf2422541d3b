/**
 * Concatenates chunks as they arrive. Memory use is proportional to the bytes received, however
 * small the chunks and whatever length was announced.
 *
 * Normally the chunks are joined once, at the end. If the total length is known, copying starts
 * earlier: touching megabytes of fresh memory in one event-loop tick would stall the process.
 */
import { ByteWriter, concatChunks } from './bytes.js';

/** Chunks below this size are copied at once, since retaining a chunk has a memory overhead. */
const retainedChunkBytesMin = 4096;
/** Minimum expected total size for which the final buffer is allocated before all chunks arrive. */
const preallocateBytesMin = 1024 * 1024;
/** Maximum ratio of a preallocated buffer's size to the number of bytes received so far. */
const preallocateRatioMax = 8;

export class ByteAccumulator {
  #chunks: Uint8Array[] = [];
  /** Collects copies of the small chunks that arrived after those in `#chunks`. */
  #smallChunks: ByteWriter | undefined;
  #length = 0;
  #finalBuffer: Uint8Array | undefined;

  get length(): number {
    return this.#length;
  }

  /** Adds a chunk, which must not change later. `expectedBytes` is only a hint for the total. */
  add(chunk: Uint8Array, expectedBytes = 0): void {
    const offset = this.#length;
    this.#length += chunk.length;
    if (this.#finalBuffer !== undefined) {
      if (this.#length <= this.#finalBuffer.length) return this.#finalBuffer.set(chunk, offset);
      this.#chunks = [this.#finalBuffer.subarray(0, offset)];
      this.#finalBuffer = undefined;
    }
    // Retaining a small view would keep its whole underlying buffer alive.
    const isSmallView = chunk.buffer.byteLength > 2 * chunk.length;
    if (chunk.length < retainedChunkBytesMin || isSmallView) {
      this.#smallChunks ??= new ByteWriter();
      this.#smallChunks.bytes(chunk);
    } else {
      this.#flushSmallChunks();
      this.#chunks.push(chunk);
    }
    const isWorthPreallocating =
      expectedBytes >= preallocateBytesMin && expectedBytes >= this.#length;
    if (isWorthPreallocating && expectedBytes <= this.#length * preallocateRatioMax)
      this.#finalBuffer = this.#joinChunks(expectedBytes);
  }

  /** Returns all bytes in a buffer that the caller owns, and resets the accumulator. */
  take(): Uint8Array {
    const joined = this.#finalBuffer?.subarray(0, this.#length) ?? this.#joinChunks(this.#length);
    this.clear();
    return joined;
  }

  clear(): void {
    this.#chunks = [];
    this.#smallChunks = this.#finalBuffer = undefined;
    this.#length = 0;
  }

  #joinChunks(length: number): Uint8Array {
    this.#flushSmallChunks();
    const joined = concatChunks(this.#chunks, length);
    this.#chunks = [];
    return joined;
  }

  #flushSmallChunks(): void {
    if (this.#smallChunks !== undefined) this.#chunks.push(this.#smallChunks.finish());
    this.#smallChunks = undefined;
  }
}
