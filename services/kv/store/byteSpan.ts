/** Byte ranges that avoid the cost of `subarray`, and their lexicographic comparison. */
import { chargeScan } from '../../platform/redis/protocol/workMeter.js';

/** A temporary view of `bytes[start, end)`. The receiver must not keep a reference to it. */
export interface ByteSpan {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

export const spanOf = (bytes: Uint8Array): ByteSpan => ({ bytes, start: 0, end: bytes.length });

/** Compares `bytes[start, end)` with `other`. Returns a negative number, 0 or a positive number. */
export function compareBytes(
  bytes: Uint8Array,
  start: number,
  end: number,
  other: ByteSpan,
): number {
  const { bytes: otherBytes, start: otherStart } = other;
  const lengthDifference = end - start - (other.end - otherStart);
  const commonLength = lengthDifference < 0 ? end - start : other.end - otherStart;
  for (let index = 0; index < commonLength; index++) {
    const difference = bytes[start + index]! - otherBytes[otherStart + index]!;
    if (difference !== 0) return difference;
  }
  return lengthDifference;
}

export function areSpansEqual(a: ByteSpan, b: ByteSpan): boolean {
  return a.end - a.start === b.end - b.start && startsWith(a, b);
}

export function startsWith({ bytes, start, end }: ByteSpan, prefix: ByteSpan): boolean {
  const prefixEnd = start + prefix.end - prefix.start;
  if (prefixEnd > end) return false;
  chargeScan(prefixEnd - start);
  return compareBytes(bytes, start, prefixEnd, prefix) === 0;
}
