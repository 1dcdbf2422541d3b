/** Reads an input split as one string: all complete lines that start within its range. */
import { isAscii } from 'node:buffer';
import { type FileHandle, open } from 'node:fs/promises';
import { assertUtf8, stripBom } from '../input/nodeUtf8.js';
import type { Split } from '../job/jobPlan.js';

/** The read size while searching for the end of the last line, in bytes. */
const lookaheadBytes = 64 * 1024;
/** The maximum number of bytes by which a split's last line may extend beyond the split. */
const lineBytesMax = 128 * 1024 * 1024;

const lineEnd = 10;

/** An input split with an optional display name. Its `name` is the file's path. */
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
    const begin = Math.max(0, from - 1);
    const length = to - begin;
    // Read a little beyond the split, so that its last line usually fits without copying to a
    // larger buffer.
    const buffer = Buffer.allocUnsafe(length + lookaheadBytes);
    const bytes = buffer.subarray(0, await fillBuffer(file, buffer, begin));
    const first = from === 0 ? 0 : bytes.indexOf(lineEnd) + 1;
    if (from > 0 && (first === 0 || first >= length)) return undefined;
    const end = bytes.indexOf(lineEnd, Math.max(0, length - 1)) + 1;
    const textOf = (source: Buffer, to: number): string =>
      decodeChecked(source.subarray(first, to), title, begin + first);
    if (end > 0) return textOf(bytes, end);
    const isAtEndOfFile = bytes.length < buffer.length;
    const extended = isAtEndOfFile ? bytes : await extendToLineEnd(file, bytes, begin, title);
    return textOf(extended, extended.length);
  } finally {
    await file.close();
  }
}

/** Decodes and validates UTF-8. Checking for pure ASCII first is faster than always decoding. */
function decodeChecked(bytes: Buffer, name: string, from: number): string {
  if (isAscii(bytes)) return bytes.toString('latin1');
  const text = bytes.toString('utf8');
  assertUtf8(text, bytes, name, from);
  return from === 0 ? stripBom(text) : text;
}

/** Reads until the buffer is full or the file ends, and returns the byte count. */
async function fillBuffer(file: FileHandle, bytes: Buffer, position: number): Promise<number> {
  let filled = 0;
  while (filled < bytes.length) {
    const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, position + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return filled;
}

/** Reads more of the file, until the last line in `bytes` is complete. */
async function extendToLineEnd(
  file: FileHandle,
  bytes: Buffer<ArrayBuffer>,
  begin: number,
  name: string,
): Promise<Buffer<ArrayBuffer>> {
  const parts = [bytes];
  for (let length = bytes.length; length - bytes.length < lineBytesMax; ) {
    const nextChunk = Buffer.allocUnsafe(lookaheadBytes);
    const filled = await fillBuffer(file, nextChunk, begin + length);
    const end = nextChunk.subarray(0, filled).indexOf(lineEnd) + 1;
    parts.push(nextChunk.subarray(0, end > 0 ? end : filled));
    if (end > 0 || filled < nextChunk.length) return Buffer.concat(parts);
    length += filled;
  }
  throw new Error(`${name} has a line of more than ${lineBytesMax} bytes`);
}
