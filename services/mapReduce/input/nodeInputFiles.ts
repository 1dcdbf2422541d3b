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
import type { InputFile, InputPart, JobPlan } from '../job/jobPlan.js';
import { JobRefused } from '../job/jobRefused.js';
import { ownWorkers } from '../node/nodeWorkerCount.js';
import { formOf, signBytes } from './nodePlainBytes.js';

/** With more files than this, files share tasks, because the per-task overhead would dominate. */
const ownTaskMax = 100;
/** Small files are combined into about this many tasks, or more with many processors. */
const sharedTasksMin = 16;
/** The maximum total length of the file names, which are part of the replicated state. */
const namesLengthMax = 400_000;

interface InputOptions extends Pick<JobPlan, 'splitBytes' | 'encoding'> {
  /** Aborts the reading of standard input or a pipe. */
  readonly signal?: AbortSignal | undefined;
}

/** Lists the input files. `-` is standard input. Throws {@link JobRefused} for unreadable input. */
export async function inputFiles(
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
  const countMax = parts.length > ownTaskMax ? Math.ceil(parts.length / sharedTasks()) : 1;
  return grouped(parts, countMax, splitBytes);
}

/** Several tasks per worker, so that faster workers can take more. */
function sharedTasks(): number {
  return Math.max(sharedTasksMin, 4 * ownWorkers());
}

/** Packs consecutive small files into one input file each. Large files stay separate. */
function grouped(parts: readonly InputPart[], countMax: number, splitBytes: number): InputFile[] {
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
  const name = others.length === 0 ? `${first.name} (decoded)` : namesText(first, others.length);
  return { name, bytes: Math.min(bytes, splitBytes), parts };
}

function namesText({ name }: InputPart, others: number): string {
  return `${name} and ${others} more file${others === 1 ? '' : 's'}`;
}

/** Resolves one argument: a file, a pipe, or all non-hidden files in a folder. */
async function partsOf(
  name: string,
  encoding: string | undefined,
  signal: AbortSignal | undefined,
): Promise<InputPart[]> {
  if (name === '-') return [partOf(name, await kept(name, process.stdin, signal), encoding)];
  const stats = statsOf(name);
  if (stats.isFile()) return [partOf(name, name, encoding)];
  if (stats.isFIFO()) {
    return [partOf(name, await kept(name, createReadStream(name), signal), encoding)];
  }
  if (!stats.isDirectory()) {
    throw new JobRefused(`the input ${name} is neither a file nor a folder`);
  }
  const found = filesIn(name);
  if (found.length === 0) throw new JobRefused(`the input ${name} has no files in it`);
  return found.map((file) => partOf(file, file, encoding));
}

function filesIn(folder: string): string[] {
  const entries = attempt(folder, () => readdirSync(folder)).sort();
  return entries.flatMap((entry) => {
    if (entry.startsWith('.')) return [];
    const name = path.join(folder, entry);
    const stats = statsOf(name);
    if (stats.isDirectory()) return filesIn(name);
    return stats.isFile() ? [name] : [];
  });
}

function statsOf(name: string): Stats {
  return attempt(name, () => {
    accessSync(name, constants.R_OK);
    return statSync(name);
  });
}

/** Describes a file, detecting compression and encoding from its first bytes. */
function partOf(name: string, file: string, encoding: string | undefined): InputPart {
  const bytes = statsOf(file).size;
  const isNamed = encoding !== undefined && !/^utf-?8$/iu.test(encoding);
  const isEncoded = isNamed || attempt(name, () => formOf(firstBytes(file))) !== undefined;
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
    const bytes = new Uint8Array(signBytes);
    return bytes.subarray(0, readSync(descriptor, bytes));
  } finally {
    closeSync(descriptor);
  }
}

/** Copies a stream to a temporary file, which is removed when this process exits. */
async function kept(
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
    throw unreadable(name, cause);
  }
  return file;
}

function attempt<T>(name: string, run: () => T): T {
  try {
    return run();
  } catch (cause) {
    throw unreadable(name, cause);
  }
}

function unreadable(name: string, cause: unknown): JobRefused {
  return new JobRefused(`the input ${name} cannot be read: ${(cause as Error).message}`, { cause });
}
