/** Reads the input files of commands, and turns read and parse errors into one-line messages. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { likelyEncoding } from '../actors/textEncoding.js';
import { BadInput } from '../sim/format/parseJson.js';
import { Refusal } from './refusal.js';
import { verdictCodes } from './simulator/campaignReport.js';

/** The default size limit: 16 MiB. */
const usualBytesMax = 16 * 1_024 * 1_024;
const pieceBytes = 1_048_576;
/** Delay before a read from an empty non-blocking pipe is retried. */
const emptyPipeMs = 10;

/** Returns a file's name for messages. `-` is standard input. */
export function inputName(file: string): string {
  return file === '-' ? 'standard input' : file;
}

/** Reads a text file, or standard input for `-`. Throws a {@link Refusal} with exit code 2. */
export function inputText(file: string, bytesMax = usualBytesMax): string {
  const refused = (why: string, cause?: unknown) =>
    new Refusal(`${inputName(file)}: ${why}`, { exitCode: verdictCodes.badInput, cause });
  let bytes: Uint8Array | undefined;
  try {
    bytes = bytesOf(file, bytesMax);
  } catch (error) {
    const { code = 'an error' } = error as NodeJS.ErrnoException;
    const why = { ENOENT: 'there is no such file', EISDIR: 'it is a folder' }[code] ?? code;
    throw refused(`${why}; name a file that can be read`, error);
  }
  if (bytes === undefined) throw refused(`it has more than ${bytesMax} bytes; give a part of it`);
  try {
    return new TextDecoder(likelyEncoding(bytes), { fatal: true }).decode(bytes);
  } catch (error) {
    throw refused('it is no text in UTF-8 or UTF-16; save it as one of them', error);
  }
}

/** Calls `parse`, and converts a `BadInput` into a {@link Refusal} with exit code 2. */
export function understood<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof BadInput)) throw error;
    throw new Refusal(`${error.message}; docs/formats.md describes the format`, {
      exitCode: verdictCodes.badInput,
      cause: error,
    });
  }
}

/** Reads the whole file. Returns undefined if it is larger than `bytesMax`. */
function bytesOf(file: string, bytesMax: number): Uint8Array | undefined {
  const handle = file === '-' ? 0 : openSync(file, 'r');
  try {
    if (fstatSync(handle).size > bytesMax) return undefined;
    const piece = new Uint8Array(pieceBytes);
    const pieces: Uint8Array[] = [];
    for (let length = 0; length <= bytesMax; ) {
      const read = readPiece(handle, piece);
      if (read === 0) return Buffer.concat(pieces);
      pieces.push(piece.slice(0, read));
      length += read;
    }
    return undefined;
  } finally {
    if (handle !== 0) closeSync(handle);
  }
}

/** Returns the number of bytes read, or 0 at the end of the file. */
function readPiece(handle: number, piece: Uint8Array): number {
  for (;;) {
    try {
      return readSync(handle, piece);
    } catch (error) {
      // A non-blocking pipe returns EAGAIN instead of waiting for data.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, emptyPipeMs);
    }
  }
}
