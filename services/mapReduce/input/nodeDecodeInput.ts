/**
 * Converts input to plain UTF-8 with line feeds. Compression, byte-order marks and CR line ends are
 * detected from the first bytes; other encodings must be given by name.
 */
import { TextDecoder } from 'node:util';
import { type Bytes, decompress } from './nodeDecompress.js';
import {
  detectCompression,
  detectEncoding,
  hasCrLineEnds,
  headBytes,
  headLength,
  type InputDescription,
} from './nodeInputFormat.js';

/**
 * Yields the input as UTF-8. If the input is corrupt or wrongly encoded, rejects with an error that
 * names the input. If its format is not supported, rejects with `JobRefused`.
 */
export async function* toPlainUtf8(
  input: Bytes,
  description: InputDescription,
): AsyncGenerator<Uint8Array> {
  const { name } = description;
  yield* withHead(input, (head, wholeInput) => {
    const compression = detectCompression(head);
    if (compression !== undefined) {
      return toPlainUtf8(decompress(wholeInput, compression, name), description);
    }
    const encoding = detectEncoding(head, description);
    if (encoding === 'utf-8') return withLineFeeds(head, wholeInput);
    return withHead(transcode(wholeInput, encoding, name), withLineFeeds);
  });
}

function withLineFeeds(head: Buffer, wholeInput: Bytes): Bytes {
  return hasCrLineEnds(head) ? replaceCarriageReturns(wholeInput) : wholeInput;
}

/** Replaces CR and CRLF with LF. */
async function* replaceCarriageReturns(input: Bytes): AsyncGenerator<Uint8Array> {
  let isAfterCr = false;
  for await (const bytes of input) {
    if (bytes.length === 0) continue;
    // Latin-1 preserves every byte, even if a UTF-8 character continues in the next chunk.
    const text = Buffer.from(bytes).toString('latin1');
    const rest = isAfterCr && text.startsWith('\n') ? text.slice(1) : text;
    isAfterCr = text.endsWith('\r');
    yield Buffer.from(rest.replaceAll(/\r\n?/gu, '\n'), 'latin1');
  }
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

/**
 * Peeks at the input's first bytes, and yields the output of `convert`. `convert` receives those
 * bytes as `head`, and the complete input, including those bytes, as `wholeInput`.
 */
async function* withHead(
  input: Bytes,
  convert: (head: Buffer, wholeInput: Bytes) => Bytes,
): AsyncGenerator<Uint8Array> {
  const iterator = input[Symbol.asyncIterator]();
  const chunks: Uint8Array[] = [];
  let bufferedBytes = 0;
  const peek = async (length: number): Promise<Buffer> => {
    while (bufferedBytes < length) {
      const { done, value } = await iterator.next();
      if (done === true) break;
      chunks.push(value);
      bufferedBytes += value.length;
    }
    return Buffer.concat(chunks, Math.min(length, bufferedBytes));
  };
  async function* wholeInput(): AsyncGenerator<Uint8Array> {
    yield* chunks.splice(0);
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  try {
    yield* convert(await peek(headLength(await peek(headBytes))), wholeInput());
  } finally {
    // Close the input without awaiting the result, because a read from an idle pipe may still be
    // pending.
    iterator.return?.().catch(() => {});
  }
}
