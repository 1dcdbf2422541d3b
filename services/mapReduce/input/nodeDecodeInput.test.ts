import { gzipSync, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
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

const join = (...parts: readonly (Uint8Array | string)[]) =>
  Buffer.concat(
    parts.map((part) => (typeof part === 'string' ? Buffer.from(part, 'latin1') : part)),
  );
const littleEndian = (text: string) => Buffer.from(text, 'utf16le');
const utf32 = (text: string) =>
  Buffer.from(Uint32Array.from(text, (character) => character.codePointAt(0)!).buffer);
const tar = join('a.txt'.padEnd(257, '\0'), 'ustar\x0000'.padEnd(255, '\0'), 'a b\n');
const longLine = 'x'.repeat(40_000);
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
    ['UTF-16 without a mark, by name', littleEndian('ä b\n'), 'ä b\n', 'utf-16le'],
    ['gzip in gzip', gzipSync(gzipSync('a')), 'a'],
    ['gzip with null padding', join(gzipSync('a'), '\0\0\0\0'), 'a'],
    ['CR line ends', Buffer.from('ä\r\rb\rc\r\nd\r'), 'ä\n\nb\nc\nd\n'],
    ['CR line ends in compressed UTF-16', gzipSync(littleEndian('\ufeffa\rb\r')), 'a\nb\n'],
    ['CR line ends after a long line', join(longLine, '\rb'), `${longLine}\nb`],
    ['a CR inside a line', join('a\rb\nc\r\n'), 'a\rb\nc\r\n'],
    ['many null bytes in explicit UTF-8', join('a\0b\0'), 'a\0b\0', 'utf8'],
    ['text that resembles a signature', join('PAR1 BZh9 ORC\n'), 'PAR1 BZh9 ORC\n'],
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

describe('unsupported input', () => {
  it.each<[string, Uint8Array, string?]>([
    ['save it as UTF-8', utf32('\ufeffa b\n')],
    ['save it as UTF-8', utf32('a b\n').swap32()],
    ['save it as UTF-8', littleEndian('привет мир')],
    ['save it as UTF-8', littleEndian('a b\n'), 'latin1'],
    ['--encoding utf-16le or utf-8', join('one\0two\n')],
    ['tar archive', tar],
    ['zip archive', join('PK\x03\x04')],
    ['7z archive', join("7z\xbc\xaf'\x1c")],
    ['bzip2', join('BZh91AY&SY'), 'latin1'],
    ['xz', join('\xfd7zXZ\0')],
    ['lz4', join('\x04"M\x18')],
    ['Parquet', join('PAR1\x15\x04')],
  ])('is refused with "%s", also inside gzip', async (message, bytes, encoding) => {
    await expect(textOf(bytes, 3, encoding)).rejects.toThrow(message);
    await expect(textOf(gzipSync(bytes), 1_000, encoding)).rejects.toThrow(message);
  });
});

describe.each([
  ['gzip', gzipSync],
  ['zstd', zstdCompressSync],
] as const)('%s input', (format, compressText) => {
  const compress = (text: string): Buffer => compressText(text);
  const error = `f is not valid ${format}`;

  it('is read to its last part, wherever the chunks end', slow, async () => {
    // Multiples of 16 KiB fill the decompressor's output buffer exactly.
    const length = fc.constantFrom(0, 1, 300, 16_384, 65_536, 300_000);
    const text = fc.tuple(fc.constantFrom('a', 'a few words\n'), length);
    const parts = fc.array(
      text.map(([unit, size]) => ''.padEnd(size, unit)),
      { minLength: 1, maxLength: 4 },
    );
    await fc.assert(
      fc.property(parts, fc.constantFrom(1, 7, 65_536), async (texts, chunkBytes) => {
        const read = await textOf(Buffer.concat(texts.map(compress)), chunkBytes);
        return read === texts.join('');
      }),
      { seed: 1, numRuns: 40 },
    );
  });

  it('fails wherever it is truncated', async () => {
    const first = compress('one\n');
    const bytes = join(first, compress('two\n'));
    for (let length = 4; length < bytes.length; length++) {
      if (length === first.length) continue;
      await expect(textOf(bytes.subarray(0, length), 1_000)).rejects.toThrow(error);
    }
  });

  it('fails if other data follows', async () => {
    for (const part of [compress('one\n'), compress(longLine.repeat(4))]) {
      for (const rest of ['x', 'garbage\n', '\0x', join('\0', part), join('\0'.repeat(9), part)]) {
        for (const chunkBytes of [1, part.length, 1_000]) {
          await expect(textOf(join(part, rest), chunkBytes)).rejects.toThrow(error);
        }
      }
    }
  });
});

describe('a skippable zstd frame', () => {
  const skippable = join('P*M\x18\x02\0\0\0hi');

  it('is ignored at the start, in the middle and at the end', async () => {
    const [a, b] = [zstdCompressSync('a'), zstdCompressSync('b')];
    const bytes = join(skippable, a, '_*M\x18\0\0\0\0', b, skippable);
    for (const chunkBytes of [1, 5, 1_000]) expect(await textOf(bytes, chunkBytes)).toBe('ab');
    await expect(textOf(bytes.subarray(0, -1), 1_000)).rejects.toThrow('unexpected end of file');
  });

  if (zstdCompressSync === undefined)
    it('is refused by a Node without zstd', async () => {
      await expect(textOf(skippable, 1_000)).rejects.toThrow('cannot read zstd: unpack it first');
    });
});
