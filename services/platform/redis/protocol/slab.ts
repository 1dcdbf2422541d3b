/** Slab allocation of byte arrays, which is several times cheaper than a buffer for each. */

const slabBytes = 32 * 1024;
/** V8 keeps typed arrays up to this size on its heap, which is faster than using a slab. */
const onHeapBytesMax = 64;
/** Above this size, allocating a buffer costs little compared with copying data into it. */
const slabAllocationBytesMax = 4 * 1024;

/** An array keeps its whole slab alive, so one allocator serves arrays of similar lifetime. */
export class SlabAllocator {
  #slab = new Uint8Array(0);
  #usedBytes = 0;

  /** Returns `length` zeroed bytes for the caller's exclusive use. */
  allocate(length: number): Uint8Array {
    if (length <= onHeapBytesMax || length > slabAllocationBytesMax) return new Uint8Array(length);
    if (this.#usedBytes + length > this.#slab.length) {
      this.#slab = new Uint8Array(slabBytes);
      this.#usedBytes = 0;
    }
    this.#usedBytes += length;
    return this.#slab.subarray(this.#usedBytes - length, this.#usedBytes);
  }
}

/** The allocator for bytes that are garbage once the running command or script has ended. */
export const temporaryBytes = new SlabAllocator();
