/**
 * Converts input to plain UTF-8. Compression and UTF-16 are detected from the first bytes; other
 * encodings must be given by name.
 */
import { pipeline, type Readable } from 'node:stream';
import { TextDecoder } from 'node:util';
import zlib from 'node:zlib';
import { type BomEncoding, bomEncoding } from '../../../actors/textEncoding.js';

type Bytes = AsyncIterable<Uint8Array>;

/** The number of leading bytes needed to detect the format. */
export const magicBytes = 4;

/** The supported compression formats and their magic numbers. */
const compressions = [
  { name: 'gzip', sign: [0x1f, 0x8b], unpack: () => zlib.createGunzip() },
  { name: 'zstd', sign: [0x28, 0xb5, 0x2f, 0xfd], unpack: createZstd },
] as const;

/** Requires Node 22.15 or later. */
function createZstd(): zlib.Gunzip {
  const { createZstdDecompress } = zlib as { createZstdDecompress?: () => zlib.Gunzip };
  if (createZstdDecompress !== undefined) return createZstdDecompress();
  throw new Error(`Node ${process.version} cannot read zstd: unpack it first, with unzstd`);
}

/** Detects compression or a non-UTF-8 byte-order mark. Returns undefined for plain input. */
export function detectFormat(first: Uint8Array): string | undefined {
  const compression = compressions.find(({ sign }) =>
    sign.every((byte, index) => first[index] === byte),
  );
  return compression?.name ?? nonUtf8Encoding(first);
}

function nonUtf8Encoding(first: Uint8Array): BomEncoding | undefined {
  const marked = bomEncoding(first);
  return marked === 'utf-8' ? undefined : marked;
}

/** Yields the input as UTF-8. Rejects, naming the input, if it is corrupt or wrongly encoded. */
export async function* toPlainUtf8(
  input: Bytes,
  { name, encoding }: { readonly name: string; readonly encoding?: string | undefined },
): AsyncGenerator<Uint8Array> {
  const { first, all } = await peek(input);
  const compression = compressions.find((candidate) => candidate.name === detectFormat(first));
  if (compression !== undefined) {
    const decompressed = pipeline(all, compression.unpack(), () => {}) as unknown as Readable;
    try {
      yield* toPlainUtf8(decompressed, { name, encoding });
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      if (code === undefined || !/^(?:Z|ERR_Z)/u.test(code)) throw cause;
      throw new Error(`${name} is not valid ${compression.name}: ${message}`, { cause });
    }
    return;
  }
  const sourceEncoding = bomEncoding(first) ?? encoding;
  if (sourceEncoding === undefined || sourceEncoding === 'utf-8') yield* all;
  else yield* transcode(all, sourceEncoding, name);
}

async function* transcode(
  input: Bytes,
  encoding: string,
  name: string,
): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (bytes?: Uint8Array): Uint8Array => {
    try {
      return Buffer.from(decoder.decode(bytes, { stream: bytes !== undefined }));
    } catch (cause) {
      throw new Error(`${name} is not valid ${encoding}: specify its encoding (--encoding)`, {
        cause,
      });
    }
  };
  for await (const bytes of input) yield decode(bytes);
  yield decode();
}

/** Reads the first bytes without consuming them: `all` still yields the whole input. */
async function peek(input: Bytes): Promise<{ readonly first: Uint8Array; readonly all: Bytes }> {
  const iterator = input[Symbol.asyncIterator]();
  let first: Uint8Array = new Uint8Array();
  while (first.length < magicBytes) {
    const { done, value } = await iterator.next();
    if (done === true) break;
    first = Buffer.concat([first, value]);
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    if (first.length > 0) yield first;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  return { first, all: all() };
}
