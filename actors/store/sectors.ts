/** Sector arithmetic. A disk writes a sector atomically, and unwritten sectors read as zeros. */

/** The assumed sector size. Code that relies on it is also correct on disks with larger sectors. */
export const sectorBytes = 512;

/** Returns the end offset of the sector that contains the byte at `offset`. */
export function sectorEnd(offset: number): number {
  return (Math.floor(offset / sectorBytes) + 1) * sectorBytes;
}

/** Counts the all-zero sectors of `bytes[start..end)`, which begins at file offset `offset`. */
export function countZeroSectors(
  bytes: Uint8Array,
  start: number,
  end: number,
  offset: number,
): number {
  const sectorEndOf = (index: number): number =>
    Math.min(end, start - offset + sectorEnd(offset + index - start));
  let count = 0;
  let index = start;
  while (index < end) {
    const nonZeroIndex = findNonZero(bytes, index, end);
    while (index < nonZeroIndex && sectorEndOf(index) <= nonZeroIndex) {
      count++;
      index = sectorEndOf(index);
    }
    if (index < end) index = sectorEndOf(index);
  }
  return count;
}

export function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  return findNonZero(bytes, start, end) === end;
}

const wordBytes = Int32Array.BYTES_PER_ELEMENT;
/** Number of leading bytes that are checked one by one, which catches most nonzero data early. */
const bytewiseScanBytes = 16;

/** Returns the index of the first nonzero byte in `bytes[start..end)`, or else `end`. */
function findNonZero(bytes: Uint8Array, start: number, end: number): number {
  const { buffer, byteOffset } = bytes;
  const wordsStart = Math.ceil((byteOffset + start + bytewiseScanBytes) / wordBytes) * wordBytes;
  const bytewiseEnd = Math.min(end, wordsStart - byteOffset);
  let index = start;
  while (index < bytewiseEnd && bytes[index] === 0) index++;
  if (index < bytewiseEnd || index === end) return index;
  const words = new Int32Array(buffer, wordsStart, Math.floor((end - index) / wordBytes));
  let zeroWordCount = 0;
  while (zeroWordCount < words.length && words[zeroWordCount] === 0) zeroWordCount++;
  index += zeroWordCount * wordBytes;
  while (index < end && bytes[index] === 0) index++;
  return index;
}
