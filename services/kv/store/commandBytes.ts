/**
 * Allocates buffers for encoded commands. Medium-sized buffers come from a slab, because a separate
 * array costs several times as much once it is too large for V8's heap. A slab lives as long as its
 * last command. Commands leave the log roughly in the order they entered it, so little memory is
 * wasted.
 */

const slabBytes = 32 * 1024;
/** V8 allocates arrays up to this size on its heap, which is faster than using the slab. */
const onHeapBytes = 64;
/** Above this size, the cost of an allocation is negligible next to that of the copy. */
const slabAllocationBytesMax = 4 * 1024;

let slab = new Uint8Array(0);
let slabUsedBytes = 0;

/** Returns `length` zeroed bytes for the caller's exclusive use. */
export function allocateCommand(length: number): Uint8Array {
  if (length <= onHeapBytes || length > slabAllocationBytesMax) return new Uint8Array(length);
  if (slabUsedBytes + length > slab.length) {
    slab = new Uint8Array(slabBytes);
    slabUsedBytes = 0;
  }
  const bytes = slab.subarray(slabUsedBytes, slabUsedBytes + length);
  slabUsedBytes += length;
  return bytes;
}
