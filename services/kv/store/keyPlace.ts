/**
 * The 30-bit hash by which keys are sorted. Its upper 14 bits are the key's slot, so the keys of a
 * slot are adjacent. Its lower 16 bits hash the whole key, so collisions are rare even within a
 * slot. Keys with equal hashes are sorted by their bytes.
 *
 * The hash determines the order of keys in snapshots, so it must never change.
 */
import { keySlot, slotCount } from './keySlot.js';

const lowHashBits = 16;

/** Number of possible hash values. */
export const hashCount = slotCount << lowHashBits;

/** Returns the hash of the key from `start` to `end`. */
export function keyHash(bytes: Uint8Array, start = 0, end = bytes.length): number {
  // FNV-1a. Deliberate collisions only cost extra key comparisons.
  let hash = 0x811c9dc5;
  for (let offset = start; offset < end; offset++)
    hash = Math.imul(hash ^ bytes[offset]!, 0x01000193);
  return (keySlot(bytes, start, end) << lowHashBits) | ((hash ^ (hash >>> lowHashBits)) & 0xffff);
}
