import { describe, expect, it } from 'vitest';
import { bomEncoding, isSupportedEncoding, likelyEncoding } from './textEncoding.js';

describe('the encoding of a text', () => {
  it.each([
    ['utf-8', [0xef, 0xbb, 0xbf, 0x61]],
    ['utf-16le', [0xff, 0xfe, 0x61, 0]],
    ['utf-16be', [0xfe, 0xff, 0, 0x61]],
    [undefined, [0x61, 0, 0x62, 0]],
    [undefined, [0xef, 0xbb]],
    [undefined, []],
  ])('is %s according to its BOM', (encoding, bytes) => {
    expect(bomEncoding(Uint8Array.from(bytes))).toBe(encoding);
  });

  it.each([
    ['utf-16le', [0x7b, 0, 0x7d, 0]],
    ['utf-16be', [0, 0x7b, 0, 0x7d]],
    ['utf-8', [0xef, 0xbb, 0xbf]],
    ['utf-16le', [0x31, 0]],
    ['utf-16be', [0, 0x31]],
    [undefined, [0x7b, 0x7d]],
    [undefined, [0]],
  ])('is likely to be %s', (encoding, bytes) => {
    expect(likelyEncoding(Uint8Array.from(bytes))).toBe(encoding);
  });

  it('is recognized by any of its labels', () => {
    const names = ['latin1', 'windows-1252', 'Shift_JIS', undefined, 'latin0'];
    expect(names.map(isSupportedEncoding)).toEqual([true, true, true, true, false]);
  });
});
