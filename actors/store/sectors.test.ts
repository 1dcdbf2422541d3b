import { describe, expect, it } from 'vitest';
import { countZeroSectors, isZero, sectorEnd } from './sectors.js';

describe('sector arithmetic', () => {
  it('counts zero sectors by file offset, including partial sectors at both ends', () => {
    const bytes = new Uint8Array(2_000);
    expect(countZeroSectors(bytes, 0, 2_000, 0)).toBe(4);
    expect(countZeroSectors(bytes, 0, 2_000, 511)).toBe(5);
    expect(countZeroSectors(bytes, 100, 613, 0)).toBe(2);
    expect(countZeroSectors(bytes, 5, 5, 0)).toBe(0);
    bytes[600] = 1;
    expect(countZeroSectors(bytes, 0, 2_000, 0)).toBe(3);
  });

  it('counts the same zero sectors as a naive scan, at any alignment', () => {
    const bytes = new Uint8Array(6_000);
    for (const index of [700, 1_030, 1_031, 2_559, 2_560, 4_000]) bytes[index] = 1;
    for (const start of [0, 1, 5, 511]) {
      for (const offset of [0, 3, 508, 511]) {
        let count = 0;
        for (let index = start; index < 5_900;) {
          const next = Math.min(5_900, index + 512 - ((offset + index - start) % 512));
          if (bytes.subarray(index, next).every((byte) => byte === 0)) count++;
          index = next;
        }
        expect(countZeroSectors(bytes, start, 5_900, offset)).toBe(count);
      }
    }
  });

  it('ends a sector where the next one starts', () => {
    expect([0, 511, 512, 1_023].map(sectorEnd)).toEqual([512, 512, 1_024, 1_024]);
  });

  it('finds a nonzero byte in a short range', () => {
    const bytes = new Uint8Array(10);
    bytes[5] = 1;
    expect([isZero(bytes, 0, 5), isZero(bytes, 5, 6), isZero(bytes, 6, 10)]).toEqual([
      true,
      false,
      true,
    ]);
    expect(isZero(bytes, 5, 5)).toBe(true);
  });

  it('finds a nonzero byte in a long range, at any alignment', () => {
    const bytes = new Uint8Array(new ArrayBuffer(5_100), 1);
    for (let start = 8; start < 12; start++) {
      for (let end = 5_000; end < 5_004; end++) {
        // Bytes just outside the range must be ignored.
        bytes.fill(1, start - 4, start).fill(1, end, end + 4);
        expect(isZero(bytes, start, end)).toBe(true);
        for (const index of [start, start + 1, start + 4, 2_500, end - 5, end - 2, end - 1]) {
          bytes[index] = 1;
          expect(isZero(bytes, start, end)).toBe(false);
          bytes[index] = 0;
        }
        bytes.fill(0);
      }
    }
  });
});
