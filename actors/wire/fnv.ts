/**
 * The 32-bit FNV-1a hash, as an unsigned integer. Stored data and the placement of instances depend
 * on its results, so they must never change. Loops that compute two hashes in one pass have their
 * own copy, for speed.
 */

const fnvOffsetBasis = 0x811c9dc5 | 0;
const fnvPrime = 0x01000193;

/** Hashes the UTF-16 code units of a text. */
export function fnvOfText(text: string, seed = fnvOffsetBasis): number {
  let hash = seed;
  for (let index = 0; index < text.length; index++)
    hash = Math.imul(hash ^ text.charCodeAt(index), fnvPrime);
  return hash >>> 0;
}

/** Hashes the bytes from `start` up to, but not including, `end`. */
export function fnvOfBytes(bytes: Uint8Array, start: number, end: number): number {
  let hash = fnvOffsetBasis;
  for (let offset = start; offset < end; offset++)
    hash = Math.imul(hash ^ bytes[offset]!, fnvPrime);
  return hash >>> 0;
}
