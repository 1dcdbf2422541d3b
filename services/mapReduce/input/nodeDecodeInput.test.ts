import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { toPlainUtf8 } from './nodeDecodeInput.js';

/** Feeds the bytes in chunks of the given size. */
async function textOf(bytes: Uint8Array, chunkBytes: number, encoding?: string): Promise<string> {
  async function* chunks() {
    for (let offset = 0; offset < bytes.length; offset += chunkBytes)
      yield bytes.subarray(offset, offset + chunkBytes);
  }
  const parts: Uint8Array[] = [];
  for await (const part of toPlainUtf8(chunks(), { name: 'f', encoding })) parts.push(part);
  return Buffer.concat(parts).toString();
}

const utf16 = Buffer.from('\ufeffä b\n', 'utf16le');

describe('input as bytes of UTF-8', () => {
  it.each<[string, Uint8Array, string, string?]>([
    ['UTF-8', Buffer.from('ä b\n'), 'ä b\n'],
    ['nothing', Buffer.alloc(0), ''],
    ['UTF-16', utf16, 'ä b\n'],
    ['big-endian UTF-16', Buffer.from(utf16).swap16(), 'ä b\n'],
    ['gzip', gzipSync('ä b\n'), 'ä b\n'],
    ['concatenated gzip members', Buffer.concat([gzipSync('a'), gzipSync('b')]), 'ab'],
    ['compressed UTF-16', gzipSync(utf16), 'ä b\n'],
    ['an explicit encoding', Buffer.from('ä b\n', 'latin1'), 'ä b\n', 'latin1'],
    ['a byte-order mark that overrides the explicit encoding', utf16, 'ä b\n', 'latin1'],
  ])('is read from %s', async (_, bytes, text, encoding) => {
    for (const chunkBytes of [1, 3, 1_000]) {
      expect(await textOf(bytes, chunkBytes, encoding)).toBe(text);
    }
  });

  it('names the file in errors', async () => {
    const compressed = gzipSync('a b\n');
    await expect(textOf(compressed.subarray(0, -4), 1_000)).rejects.toThrow('f is not valid gzip');
    await expect(textOf(Buffer.from([0xff]), 1_000, 'ascii')).resolves.toBe('ÿ');
    await expect(textOf(Buffer.from([0x81]), 1_000, 'shift_jis')).rejects.toThrow(
      'f is not valid shift',
    );
  });
});
