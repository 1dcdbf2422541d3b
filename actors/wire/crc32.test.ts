import { crc32 as zlibCrc32 } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { crc32, useNativeCrc32 } from './crc32.js';

const text = (value: string) => new TextEncoder().encode(value);
const bytes = new Uint8Array(1_000).map((_, i) => (i * i * 31 + i) % 256);

describe('crc32', () => {
  it('produces the standard check values', () => {
    expect(crc32(text('123456789'))).toBe(0xcbf43926);
    expect(crc32(text(''))).toBe(0);
    expect(crc32(text('The quick brown fox jumps over the lazy dog'))).toBe(0x414fa339);
  });

  it('matches a bitwise implementation at every length and offset', () => {
    for (let start = 0; start < 20; start++)
      for (let end = start; end < 60; end++)
        expect(crc32(bytes, start, end)).toBe(bitwise(bytes.subarray(start, end)));
  });

  it('continues from a seed', () => {
    for (const cut of [0, 1, 7, 8, 9, 500, 1_000])
      expect(crc32(bytes, cut, bytes.length, crc32(bytes, 0, cut))).toBe(crc32(bytes));
  });

  it('uses the native implementation for long inputs, with the same result', () => {
    const long = new Uint8Array(5_000).map((_, i) => bytes[i % 1_000]! + i);
    const ranges = [
      [0, 5_000],
      [7, 1_031],
      [4_000, 4_999],
    ] as const;
    const checksums = () => ranges.map(([start, end]) => crc32(long, start, end, 0x9abcdef0));
    const portableChecksums = checksums();
    const nativeLengths: number[] = [];
    useNativeCrc32((input, seed) => {
      nativeLengths.push(input.length);
      return zlibCrc32(input, seed);
    });
    expect(checksums()).toEqual(portableChecksums);
    expect(nativeLengths).toEqual([5_000, 1_024]);
  });

  it('changes when a single bit is flipped', () => {
    const checksum = crc32(bytes);
    for (let index = 0; index < bytes.length; index++)
      expect(crc32(bytes.with(index, bytes[index]! ^ 16))).not.toBe(checksum);
  });
});

function bitwise(input: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of input) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
  }
  return ~crc >>> 0;
}
