/**
 * Corrupts the files of a data folder in ways that the server can detect. The last log segment in
 * use is never removed or truncated. The server could not detect the loss of whole batches at the
 * end of that segment (`docs/internals/durability.md`).
 */
import { sectorBytes } from '../../actors/store/sectors.js';
import { segmentNumber } from '../../actors/store/wal/walFormat.js';
import type { DiskImage } from './diskPolicies.js';

export interface Overwrite {
  readonly file: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Flips one bit from 0 to 1, so that the damage never looks like a torn write's zeros. */
export function flipBit(image: DiskImage, randomBits: number): Overwrite | undefined {
  const names = [...image.keys()].sort();
  const file = names[randomBits % names.length];
  const bytes = image.get(file ?? '');
  if (file === undefined || bytes === undefined || bytes.length === 0) return undefined;
  const start = (randomBits >>> 4) % bytes.length;
  for (let n = 0; n < bytes.length; n++) {
    const offset = (start + n) % bytes.length;
    const byte = bytes[offset]!;
    if (byte === 0 || byte === 0xff) continue;
    let bit = (randomBits >>> 2) % 8;
    while ((byte & (1 << bit)) !== 0) bit = (bit + 1) % 8;
    return { file, offset, bytes: Uint8Array.of(byte | (1 << bit)) };
  }
  return undefined;
}

/** Simulates a misdirected write: copies one used sector of the log over another. */
export function misdirectSector(image: DiskImage, randomBits: number): Overwrite | undefined {
  const sectors = segmentsIn(image).flatMap(({ file, bytes }) => usedSectorsOf(file, bytes));
  if (sectors.length < 2) return undefined;
  const sourceIndex = randomBits % sectors.length;
  const distance = 1 + ((randomBits >>> 8) % (sectors.length - 1));
  const { bytes } = sectors[sourceIndex]!;
  const target = sectors[(sourceIndex + distance) % sectors.length]!;
  // The server cannot detect a sector that looks as it did before its latest writes.
  return isEarlierContent(bytes, target.bytes) ? undefined : { ...target, bytes };
}

/** Whether `sector` is a shorter beginning of `current`, followed by zeros. */
function isEarlierContent(sector: Uint8Array, current: Uint8Array): boolean {
  const firstDifference = sector.findIndex((byte, i) => byte !== current[i]);
  return firstDifference >= 0 && !sector.subarray(firstDifference).some(isNonZero);
}

/** Returns the disk image without one of its files, chosen at random. */
export function withoutFile(image: DiskImage, randomBits: number): DiskImage | undefined {
  const file = pickDetectableFile(image, randomBits);
  if (file === undefined) return undefined;
  return new Map([...image].filter(([name]) => name !== file));
}

/** Returns the disk image with one of its files truncated, chosen at random. */
export function withTruncatedFile(image: DiskImage, randomBits: number): DiskImage | undefined {
  const file = pickDetectableFile(image, randomBits);
  if (file === undefined) return undefined;
  const bytes = image.get(file)!;
  const truncated = bytes.slice(0, (randomBits >>> 8) % Math.max(1, bytes.length));
  return new Map([...image, [file, truncated]]);
}

/**
 * Picks a file whose loss the server can detect. That excludes the last log segment in use, and the
 * preallocated empty segments.
 */
function pickDetectableFile(image: DiskImage, randomBits: number): string | undefined {
  const usedSegments = segmentsIn(image).filter(({ bytes }) =>
    bytes.subarray(sectorBytes).some(isNonZero),
  );
  const lastUsedNumber = usedSegments.at(-1)?.number ?? 0;
  const names = [...image.keys()].sort();
  const candidates = names.filter((name) => (segmentNumber(name) ?? -1) < lastUsedNumber);
  return candidates[randomBits % candidates.length];
}

function segmentsIn(image: DiskImage) {
  const segments = [...image].flatMap(([file, bytes]) => {
    const number = segmentNumber(file);
    return number === undefined ? [] : [{ file, number, bytes }];
  });
  return segments.sort((a, b) => a.number - b.number);
}

function usedSectorsOf(file: string, bytes: Uint8Array): Overwrite[] {
  const sectors: Overwrite[] = [];
  for (let offset = 0; offset < bytes.length; offset += sectorBytes) {
    const sector = bytes.slice(offset, offset + sectorBytes);
    if (sector.some(isNonZero)) sectors.push({ file, offset, bytes: sector });
  }
  return sectors;
}

function isNonZero(byte: number): boolean {
  return byte !== 0;
}
