/** Reads a backup that was compressed with gzip, whatever its name. */
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';

/** The first byte of a gzip stream. No backup begins with it. */
const gzipFirstByte = 0x1f;

/** Yields the decompressed content of a gzip stream, and any other stream unchanged. */
export async function* decompress(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const iterator = chunks[Symbol.asyncIterator]();
  const first = await iterator.next();
  if (first.done === true) return;
  async function* allChunks(): AsyncGenerator<Uint8Array> {
    yield first.value;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  try {
    if (first.value[0] !== gzipFirstByte) yield* allChunks();
    // An error of the pipeline also ends the iteration over its last stream.
    else yield* pipeline(allChunks(), createGunzip({ chunkSize: 256 * 1024 }), () => {});
  } catch (cause) {
    const { code = '', message } = cause as NodeJS.ErrnoException;
    if (!code.startsWith('Z_')) throw cause;
    throw new Error(`its gzip data is damaged or truncated (${message})`, { cause });
  } finally {
    await iterator.return?.();
  }
}
