/**
 * Limits the memory that retained frames keep alive. A frame is a view of a chunk read from the
 * socket, and keeps that whole chunk in memory. That is fine for entries that fill the chunk, but
 * one small entry would keep a large chunk alive for as long as it stays in the log.
 *
 * Small frames are copied into shared buffers (slabs), which the log fills and releases in order.
 * Allocating a buffer per frame would cost more than decoding the frame (1.2 µs against 0.4 µs).
 */

/** A frame is copied if its underlying buffer is more than this many times the frame's size. */
const bufferToFrameRatioMax = 4;

const slabBytes = 16 * 1024;

/** Copies frames out of large socket chunks so that they can be retained cheaply. */
export class BufferRetainer {
  #slab = new Uint8Array(0);
  #slabOffset = 0;

  /** Returns `body`, or a copy if `body` is a small part of its underlying buffer. */
  retain(body: Uint8Array): Uint8Array {
    const { length } = body;
    if (body.buffer.byteLength <= bufferToFrameRatioMax * length) return body;
    if (length * bufferToFrameRatioMax > slabBytes) return body.slice();
    if (this.#slabOffset + length > this.#slab.length) {
      this.#slab = new Uint8Array(slabBytes);
      this.#slabOffset = 0;
    }
    const start = this.#slabOffset;
    this.#slabOffset += length;
    this.#slab.set(body, start);
    return this.#slab.subarray(start, this.#slabOffset);
  }
}
