/**
 * Decompresses gzip and zstd, and fails unless the whole input was used.
 *
 * Node's decompressors can end early without an error. The gzip decompressor stops at a null byte
 * after a member. The zstd decompressor ignores trailing garbage, and a last frame that ends within
 * its first four bytes. So this module checks that every chunk is consumed, and follows the
 * structure of zstd frames itself.
 */
import zlib from 'node:zlib';
import { type Compression, zstdFrameType } from './nodeInputFormat.js';

export type Bytes = AsyncIterable<Uint8Array>;

/** The error for corrupt input that the decompressor itself does not report. */
class CorruptInput extends Error {}

/** Yields the contents of all gzip members or zstd frames. Errors name the corrupt input. */
export async function* decompress(
  input: Bytes,
  compression: Compression,
  name: string,
): AsyncGenerator<Uint8Array> {
  const stream = compression === 'gzip' ? zlib.createGunzip() : zlib.createZstdDecompress();
  const feedPromise = feedDecompressor(
    compression === 'gzip' ? input : splitAtZstdFrames(input),
    stream,
  );
  feedPromise.catch((error: Error) => stream.destroy(error));
  try {
    yield* stream;
    await feedPromise;
  } catch (cause) {
    const { code = '', message } = cause as NodeJS.ErrnoException;
    if (!(cause instanceof CorruptInput || /^(?:Z|ERR_Z)/u.test(code))) throw cause;
    throw new Error(`${name} is not valid ${compression}: ${message}`, { cause });
  }
}

/** Feeds the input to a decompressor. If that stops early, only null bytes may remain. */
async function feedDecompressor(input: Bytes, stream: zlib.Gunzip): Promise<void> {
  let offset = 0;
  for await (const chunk of input) {
    if (stream.destroyed && !stream.readableEnded) return;
    if (stream.bytesWritten === offset) await write(stream, chunk);
    const unusedBytes = chunk.subarray(Math.max(0, stream.bytesWritten - offset));
    if (unusedBytes.some((byte) => byte !== 0)) throw unexpectedDataError(stream.bytesWritten);
    offset += chunk.length;
  }
  stream.end();
}

/** Writes a chunk, and resolves once it is processed or the stream closes. Never rejects. */
function write(stream: zlib.Gunzip, chunk: Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      stream.off('close', done);
      resolve();
    };
    stream.on('close', done).write(chunk, done);
  });
}

function unexpectedDataError(offset: number): CorruptInput {
  return new CorruptInput(`unexpected data after byte ${offset}`);
}

/** One field of a zstd frame, such as a block header or the block's content. */
interface Field {
  readonly length: number;
  /** Whether the parser needs the field's value, a little-endian integer. */
  readonly isNumber?: boolean;
}

/** Yields the fields of a zstd frame (RFC 8878 §3.1). The caller passes each value back in. */
function* zstdFields(offset: number): Generator<Field, void, number> {
  const type = zstdFrameType(yield { length: 4, isNumber: true });
  if (type === undefined) throw unexpectedDataError(offset);
  if (type === 'skippable') {
    yield { length: yield { length: 4, isNumber: true } };
    return;
  }
  const descriptor = yield { length: 1, isNumber: true };
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const windowBytes = isSingleSegment ? 0 : 1;
  const dictionaryIdBytes = [0, 1, 2, 4][descriptor & 3]!;
  const contentSizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][descriptor >> 6]!;
  yield { length: windowBytes + dictionaryIdBytes + contentSizeBytes };
  for (let isLast = false; !isLast;) {
    const header = yield { length: 3, isNumber: true };
    const isRunLength = ((header >> 1) & 3) === 1;
    isLast = (header & 1) === 1;
    yield { length: isRunLength ? 1 : header >> 3 };
  }
  const hasChecksum = (descriptor & 4) !== 0;
  if (hasChecksum) yield { length: 4 };
}

/** Yields chunks that never cross the end of a zstd frame. Rejects an incomplete frame. */
async function* splitAtZstdFrames(input: Bytes): AsyncGenerator<Uint8Array> {
  let [offset, frameOffset] = [0, 0];
  let frame = zstdFields(0);
  let field = frame.next().value!;
  let [fieldBytes, value] = [0, 0];
  for await (const chunk of input) {
    let from = 0;
    for (let to = 0; to < chunk.length || fieldBytes === field.length;) {
      if (fieldBytes < field.length) {
        const count = field.isNumber ? 1 : Math.min(field.length - fieldBytes, chunk.length - to);
        if (field.isNumber) value += chunk[to]! * 256 ** fieldBytes;
        fieldBytes += count;
        to += count;
        continue;
      }
      const next = frame.next(value);
      if (next.done === true) {
        yield chunk.subarray(from, to);
        from = to;
        frameOffset = offset + to;
        frame = zstdFields(frameOffset);
      }
      field = next.value ?? frame.next().value!;
      [fieldBytes, value] = [0, 0];
    }
    if (from < chunk.length) yield chunk.subarray(from);
    offset += chunk.length;
  }
  if (offset > frameOffset) throw new CorruptInput('unexpected end of file');
}
