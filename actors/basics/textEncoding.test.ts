import { describe, expect, it } from 'vitest';
import { bomEncoding, decodeText, isSupportedEncoding } from './textEncoding.js';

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
    Buffer.from('ä€'),
    Buffer.from('\ufeffä€'),
    Buffer.from('\ufeffä€', 'utf16le'),
    Buffer.from('\ufeffä€', 'utf16le').swap16(),
  ])('is read from file %#', (bytes) => {
    expect(decodeText(bytes)).toBe('ä€');
  });

  it.each([
    ['Latin-1', Buffer.from('häuser', 'latin1')],
    ['UTF-16 without a BOM', Buffer.from('{}', 'utf16le')],
    ['UTF-32', Buffer.from(Uint32Array.of(0xfeff, 0x61).buffer)],
  ])('is refused if it is %s', (_, bytes) => {
    expect(() => decodeText(bytes)).toThrow('save it as UTF-8');
  });

  it('is recognized by any of its labels', () => {
    const names = ['latin1', 'windows-1252', 'Shift_JIS', undefined, 'latin0'];
    expect(names.map(isSupportedEncoding)).toEqual([true, true, true, true, false]);
  });
});
