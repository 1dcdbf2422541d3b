/**
 * Resolves a job's input arguments (files, folders, standard input) into the files of its plan.
 * Compressed and non-UTF-8 files are not split, and many small files are combined into fewer tasks.
 */
import { randomUUID } from 'node:crypto';
import {
  accessSync,
  closeSync,
  constants,
  createReadStream,
  createWriteStream,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  type Stats,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { pipeline } from 'node:stream/promises';
import { detectFormat, magicBytes } from '../input/nodeDecodeInput.js';
import type { InputFile, InputPart, JobPlan } from '../job/jobPlan.js';
import { JobRefused } from '../job/jobRefused.js';
import { defaultWorkerCount } from './nodeWorkerCount.js';

/** With more files than this, files share tasks, because the per-task overhead would dominate. */
const uncombinedFilesMax = 100;
/** Small files are combined into about this many tasks, or more with many processors. */
const combinedTasksMin = 16;
/** The maximum total length of the file names, which are part of the replicated state. */
const namesLengthMax = 400_000;

interface InputOptions extends Pick<JobPlan, 'splitBytes' | 'encoding'> {
  /** Aborts the reading of standard input or a pipe. */
  readonly signal?: AbortSignal | undefined;
}

/** Lists the input files. `-` is standard input. Throws {@link JobRefused} for unreadable input. */
export async function resolveInputFiles(
  names: readonly string[],
  { splitBytes, encoding, signal }: InputOptions,
): Promise<readonly InputFile[]> {
  const parts: InputPart[] = [];
  for (const name of names) parts.push(...(await partsOf(name, encoding, signal)));
  const length = parts.reduce((sum, { name }) => sum + name.length, 0);
  if (length > namesLengthMax) {
    const remedy = `but the limit is ${namesLengthMax}: concatenate the files, or run several jobs`;
    throw new JobRefused(`the names of the files have ${length} characters, ${remedy}`);
  }
  const countMax =
    parts.length > uncombinedFilesMax ? Math.ceil(parts.length / combinedTaskCount()) : 1;
  return combineSmallFiles(parts, countMax, splitBytes);
}

/** Several tasks per worker, so that faster workers can take more. */
function combinedTaskCount(): number {
  return Math.max(combinedTasksMin, 4 * defaultWorkerCount());
}

/** Packs consecutive small files into one input file each. Large files stay separate. */
function combineSmallFiles(
  parts: readonly InputPart[],
  countMax: number,
  splitBytes: number,
): InputFile[] {
  const groups: InputPart[][] = [];
  let bytes = 0;
  for (const part of parts) {
    const length = Math.max(1, part.bytes);
    const last = groups.at(-1);
    if (last === undefined || last.length === countMax || bytes + length > splitBytes) {
      groups.push([part]);
      bytes = length;
    } else {
      last.push(part);
      bytes += length;
    }
  }
  return groups.map((group) => fileOfParts(group, splitBytes));
}

function fileOfParts(parts: readonly InputPart[], splitBytes: number): InputFile {
  const [first, ...others] = parts as readonly [InputPart, ...InputPart[]];
  if (others.length === 0 && first.isEncoded !== true) return first;
  const bytes = parts.reduce((sum, part) => sum + Math.max(1, part.bytes), 0);
  // Use a name that no file has, so that an older worker without `parts` support fails visibly.
  const name = others.length === 0 ? `${first.name} (decoded)` : combinedName(first, others.length);
  return { name, bytes: Math.min(bytes, splitBytes), parts };
}

function combinedName({ name }: InputPart, others: number): string {
  return `${name} and ${others} more file${others === 1 ? '' : 's'}`;
}

/** Resolves one argument: a file, a pipe, or all non-hidden files in a folder. */
async function partsOf(
  name: string,
  encoding: string | undefined,
  signal: AbortSignal | undefined,
): Promise<InputPart[]> {
  if (name === '-') return [partOf(name, await spoolToFile(name, process.stdin, signal), encoding)];
  const stats = statsOf(name);
  if (stats.isFile()) return [partOf(name, name, encoding)];
  if (stats.isFIFO()) {
    return [partOf(name, await spoolToFile(name, createReadStream(name), signal), encoding)];
  }
  if (!stats.isDirectory()) {
    throw new JobRefused(`the input ${name} is neither a file nor a folder`);
  }
  const files = filesIn(name);
  if (files.length === 0) throw new JobRefused(`the input ${name} has no files in it`);
  return files.map((file) => partOf(file, file, encoding));
}

function filesIn(folder: string): string[] {
  const entries = readOrReject(folder, () => readdirSync(folder)).sort();
  return entries.flatMap((entry) => {
    if (entry.startsWith('.')) return [];
    const name = path.join(folder, entry);
    const stats = statsOf(name);
    if (stats.isDirectory()) return filesIn(name);
    return stats.isFile() ? [name] : [];
  });
}

function statsOf(name: string): Stats {
  return readOrReject(name, () => {
    accessSync(name, constants.R_OK);
    return statSync(name);
  });
}

/** Describes a file, detecting compression and encoding from its first bytes. */
function partOf(name: string, file: string, encoding: string | undefined): InputPart {
  const bytes = statsOf(file).size;
  const hasExplicitEncoding = encoding !== undefined && !/^utf-?8$/iu.test(encoding);
  const isEncoded =
    hasExplicitEncoding || readOrReject(name, () => detectFormat(firstBytes(file))) !== undefined;
  return {
    name,
    bytes,
    ...(file !== name && { path: file }),
    ...(isEncoded && { isEncoded }),
  };
}

function firstBytes(file: string): Uint8Array {
  const descriptor = openSync(file, 'r');
  try {
    const bytes = new Uint8Array(magicBytes);
    return bytes.subarray(0, readSync(descriptor, bytes));
  } finally {
    closeSync(descriptor);
  }
}

/** Copies a stream to a temporary file, which is removed when this process exits. */
async function spoolToFile(
  name: string,
  input: NodeJS.ReadableStream,
  signal: AbortSignal | undefined,
): Promise<string> {
  const file = path.join(tmpdir(), `raftchart-input-${randomUUID()}`);
  process.once('exit', () => rmSync(file, { force: true }));
  try {
    const options = signal === undefined ? {} : { signal };
    await pipeline(input, createWriteStream(file, { mode: 0o600 }), options);
  } catch (cause) {
    signal?.throwIfAborted();
    throw unreadableError(name, cause);
  }
  return file;
}

function readOrReject<T>(name: string, run: () => T): T {
  try {
    return run();
  } catch (cause) {
    throw unreadableError(name, cause);
  }
}

function unreadableError(name: string, cause: unknown): JobRefused {
  return new JobRefused(`the input ${name} cannot be read: ${(cause as Error).message}`, { cause });
}
