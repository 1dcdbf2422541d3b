/** Reads an input split as one string: all complete lines that start within its range. */

import { isAscii } from 'node:buffer';
import { type FileHandle, open } from 'node:fs/promises';
import { assertUtf8, stripBom } from '../input/nodeUtf8.js';
import { PermanentFailure } from '../job/assignment.js';
import type { Split } from '../job/jobPlan.js';
import { tooLargeMessage, wholeFileBytesMax } from '../job/wholeFiles.js';

/** The read size while searching for the end of the last line, in bytes. */
const lookaheadBytes = 64 * 1024;
/** The maximum number of bytes by which a split's last line may extend beyond the split. */
const lineBytesMax = 128 * 1024 * 1024;

const newlineByte = 10;

/** An input split (a byte range of a file) with an optional display name. `name` is the path. */
export interface TitledSplit extends Split {
  /** The file's name in error messages. Default: its path. */
  readonly title?: string | undefined;
}

/**
 * Returns the text of the lines that start in the split. Returns undefined if no line starts there.
 * A file's first split always returns a string, even if the file is empty.
 */
export async function readSplit(split: TitledSplit): Promise<string | undefined> {
  const { name, from, to, title = name } = split;
  const file = await open(name, 'r');
  try {
    // A line starts at `from` if the previous byte is a newline.
    const readOffset = Math.max(0, from - 1);
    const length = to - readOffset;
    // Read a little beyond the split, so that its last line usually fits without copying to a
    // larger buffer.
    const buffer = Buffer.allocUnsafe(length + lookaheadBytes);
    const bytes = buffer.subarray(0, await fillBuffer(file, buffer, readOffset));
    const first = from === 0 ? 0 : bytes.indexOf(newlineByte) + 1;
    if (from > 0 && (first === 0 || first >= length)) return undefined;
    const end = bytes.indexOf(newlineByte, Math.max(0, length - 1)) + 1;
    const decodeUpTo = (source: Buffer, to: number): string =>
      decodeUtf8OrThrow(source.subarray(first, to), title, readOffset + first);
    if (end > 0) return decodeUpTo(bytes, end);
    const isAtEndOfFile = bytes.length < buffer.length;
    const completeLines = isAtEndOfFile
      ? bytes
      : await extendToLineEnd(file, bytes, readOffset, title);
    return decodeUpTo(completeLines, completeLines.length);
  } finally {
    await file.close();
  }
}

/** Passes on the bytes of a file of unknown size. Throws as soon as it is too large for `map`. */
export async function* limitWholeFile(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > wholeFileBytesMax) throw new PermanentFailure(tooLargeMessage(name));
    yield chunk;
  }
}

/** Decodes and validates UTF-8. Checking for pure ASCII first is faster than always decoding. */
export function decodeUtf8OrThrow(bytes: Buffer, name: string, from: number): string {
  if (isAscii(bytes)) return bytes.toString('latin1');
  const text = bytes.toString('utf8');
  assertUtf8(text, bytes, name, from);
  return from === 0 ? stripBom(text) : text;
}

/** Reads until the buffer is full or the file ends, and returns the byte count. */
async function fillBuffer(file: FileHandle, bytes: Buffer, position: number): Promise<number> {
  let filledBytes = 0;
  while (filledBytes < bytes.length) {
    const { bytesRead } = await file.read(
      bytes,
      filledBytes,
      bytes.length - filledBytes,
      position + filledBytes,
    );
    if (bytesRead === 0) break;
    filledBytes += bytesRead;
  }
  return filledBytes;
}

/** Reads more of the file, until the last line in `bytes` is complete. */
async function extendToLineEnd(
  file: FileHandle,
  bytes: Buffer<ArrayBuffer>,
  readOffset: number,
  name: string,
): Promise<Buffer<ArrayBuffer>> {
  const parts = [bytes];
  for (let length = bytes.length; length - bytes.length < lineBytesMax;) {
    const nextChunk = Buffer.allocUnsafe(lookaheadBytes);
    const filledBytes = await fillBuffer(file, nextChunk, readOffset + length);
    const end = nextChunk.subarray(0, filledBytes).indexOf(newlineByte) + 1;
    parts.push(nextChunk.subarray(0, end > 0 ? end : filledBytes));
    if (end > 0 || filledBytes < nextChunk.length) return Buffer.concat(parts);
    length += filledBytes;
  }
  throw new PermanentFailure(`${name} has a line of more than ${lineBytesMax} bytes`);
}
