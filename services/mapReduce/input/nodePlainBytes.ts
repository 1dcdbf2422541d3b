/**
 * Converts input to plain UTF-8. Compression and UTF-16 are detected from the first bytes; other
 * encodings must be given by name.
 */
import { pipeline, type Readable } from 'node:stream';
import { TextDecoder } from 'node:util';
import zlib from 'node:zlib';
import { type MarkedEncoding, markedEncoding } from '../../../actors/textEncoding.js';

type Bytes = AsyncIterable<Uint8Array>;

/** The number of leading bytes needed to detect the format. */
export const signBytes = 4;

/** The supported compression formats and their magic numbers. */
const packings = [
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
export function formOf(first: Uint8Array): string | undefined {
  const packing = packings.find(({ sign }) => sign.every((byte, at) => first[at] === byte));
  return packing?.name ?? otherEncoding(first);
}

function otherEncoding(first: Uint8Array): MarkedEncoding | undefined {
  const marked = markedEncoding(first);
  return marked === 'utf-8' ? undefined : marked;
}

/** Yields the input as UTF-8. Rejects, naming the input, if it is corrupt or wrongly encoded. */
export async function* plainBytes(
  input: Bytes,
  { name, encoding }: { readonly name: string; readonly encoding?: string | undefined },
): AsyncGenerator<Uint8Array> {
  const { first, all } = await begun(input);
  const packing = packings.find((one) => one.name === formOf(first));
  if (packing !== undefined) {
    const unpacked = pipeline(all, packing.unpack(), () => {}) as unknown as Readable;
    try {
      yield* plainBytes(unpacked, { name, encoding });
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      if (code === undefined || !/^(?:Z|ERR_Z)/u.test(code)) throw cause;
      throw new Error(`${name} is not valid ${packing.name}: ${message}`, { cause });
    }
    return;
  }
  const named = markedEncoding(first) ?? encoding;
  if (named === undefined || named === 'utf-8') yield* all;
  else yield* decoded(all, named, name);
}

async function* decoded(input: Bytes, encoding: string, name: string): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (bytes?: Uint8Array): Uint8Array => {
    try {
      return Buffer.from(decoder.decode(bytes, { stream: bytes !== undefined }));
    } catch (cause) {
      throw new Error(`${name} is not valid ${encoding}: specify its encoding (--encoding)`, { cause });
    }
  };
  for await (const bytes of input) yield decode(bytes);
  yield decode();
}

/** Reads the first bytes without consuming them: `all` still yields the whole input. */
async function begun(input: Bytes): Promise<{ readonly first: Uint8Array; readonly all: Bytes }> {
  const rest = input[Symbol.asyncIterator]();
  let first: Uint8Array = new Uint8Array();
  while (first.length < signBytes) {
    const { done, value } = await rest.next();
    if (done === true) break;
    first = Buffer.concat([first, value]);
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    if (first.length > 0) yield first;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  return { first, all: all() };
}
