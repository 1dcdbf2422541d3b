/** Sector arithmetic. A disk writes a sector atomically, and unwritten sectors read as zeros. */

/** Assumed sector size. Disks with larger sectors also satisfy the assumptions for this size. */
export const sectorBytes = 512;

/** Returns the end offset of the sector that contains the byte at `offset`. */
export function sectorEnd(offset: number): number {
  return (Math.floor(offset / sectorBytes) + 1) * sectorBytes;
}

/**
 * Counts the sectors whose part of `bytes[start..end)` is all zero. `offset` is the file offset of
 * `bytes[start]`.
 */
export function zeroSectors(bytes: Uint8Array, start: number, end: number, offset: number): number {
  const sectorEndOf = (at: number): number =>
    Math.min(end, start - offset + sectorEnd(offset + at - start));
  let count = 0;
  let at = start;
  while (at < end) {
    const other = zerosEnd(bytes, at, end);
    while (at < other && sectorEndOf(at) <= other) {
      count++;
      at = sectorEndOf(at);
    }
    if (at < end) at = sectorEndOf(at);
  }
  return count;
}

/** Whether every byte from `start` up to `end` is zero. */
export function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  return zerosEnd(bytes, start, end) === end;
}

const wordBytes = Int32Array.BYTES_PER_ELEMENT;
/** Bytes checked one by one before the word-wise scan; most nonzero data shows up within them. */
const glanceBytes = 16;

/**
 * Returns the index of the first nonzero byte in `bytes[start..end)`, or `end` if there is none.
 */
function zerosEnd(bytes: Uint8Array, start: number, end: number): number {
  const { buffer, byteOffset } = bytes;
  const wordsStart = Math.ceil((byteOffset + start + glanceBytes) / wordBytes) * wordBytes;
  const glanced = Math.min(end, wordsStart - byteOffset);
  let at = start;
  while (at < glanced && bytes[at] === 0) at++;
  if (at < glanced || at === end) return at;
  const words = new Int32Array(buffer, wordsStart, Math.floor((end - at) / wordBytes));
  let zeros = 0;
  while (zeros < words.length && words[zeros] === 0) zeros++;
  at += zeros * wordBytes;
  while (at < end && bytes[at] === 0) at++;
  return at;
}
