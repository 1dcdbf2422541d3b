/** Reads the input files of commands, and turns read and parse errors into one-line messages. */
import { closeSync, fstatSync, openSync } from 'node:fs';
import { decodeText } from '../actors/basics/textEncoding.js';
import { readBlocking } from '../services/mapReduce/tasks/nodeStdinReader.js';
import { BadInput, parseJson } from '../sim/format/parseJson.js';
import type { Schema } from '../sim/format/schema.js';
import { badInput } from './cliError.js';

const defaultBytesMax = 16 * 1_024 * 1_024;
const chunkBytes = 1_048_576;

/** Returns a file's name for messages. The path `-` appears as "standard input". */
export function inputName(file: string): string {
  return file === '-' ? 'standard input' : file;
}

/** Reads a text file, or standard input for `-`. Throws {@link badInput} on failure. */
export function inputText(file: string, bytesMax = defaultBytesMax): string {
  const inputError = (reason: string, cause?: unknown) =>
    badInput(`${inputName(file)}: ${reason}`, cause);
  let bytes: Uint8Array | undefined;
  try {
    bytes = readBytes(file, bytesMax);
  } catch (error) {
    const { code = 'an error' } = error as NodeJS.ErrnoException;
    const reason = { ENOENT: 'there is no such file', EISDIR: 'it is a folder' }[code] ?? code;
    throw inputError(`${reason}; name a file that can be read`, error);
  }
  if (bytes === undefined)
    throw inputError(`it has more than ${bytesMax} bytes; give a part of it`);
  try {
    return decodeText(bytes);
  } catch (error) {
    throw inputError((error as Error).message, error);
  }
}

/** Like {@link inputText}, but also parses the text as JSON that must match `schema`. */
export function inputJson(file: string, schema: Schema): unknown {
  return parseInput(() => parseJson(inputText(file), schema, inputName(file)));
}

/** Calls `parse`, and converts a `BadInput` into a `CliError` with exit code 2. */
export function parseInput<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof BadInput)) throw error;
    throw badInput(`${error.message}; docs/internals/formats.md describes the format`, error);
  }
}

/** Reads the whole file. Returns undefined if it is larger than `bytesMax`. */
function readBytes(file: string, bytesMax: number): Uint8Array | undefined {
  const descriptor = file === '-' ? 0 : openSync(file, 'r');
  try {
    if (fstatSync(descriptor).size > bytesMax) return undefined;
    const chunk = new Uint8Array(chunkBytes);
    const chunks: Uint8Array[] = [];
    for (let byteCount = 0; byteCount <= bytesMax;) {
      const bytesRead = readBlocking(descriptor, chunk, 0);
      if (bytesRead === 0) return Buffer.concat(chunks);
      chunks.push(chunk.slice(0, bytesRead));
      byteCount += bytesRead;
    }
    return undefined;
  } finally {
    if (descriptor !== 0) closeSync(descriptor);
  }
}
