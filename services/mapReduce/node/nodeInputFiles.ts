/**
 * Resolves a job's input arguments (files, folders, standard input) into the files of its plan.
 * Files that need decoding are not split, and many small files are combined into fewer tasks.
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
import { toPlainUtf8 } from '../input/nodeDecodeInput.js';
import {
  detectCompression,
  detectEncoding,
  hasCrLineEnds,
  headBytes,
  headLength,
  type InputDescription,
} from '../input/nodeInputFormat.js';
import { type InputFile, type InputPart, type JobPlan, planLimits } from '../job/jobPlan.js';
import { JobRefused } from '../job/jobRefused.js';
import { defaultWorkerCount } from './nodeWorkerCount.js';

/** With more files than this, small files are combined, to limit the overhead per task. */
const uncombinedFilesMax = 100;
/** Small files are combined into about this many tasks, or more if there are many processors. */
const combinedTasksMin = 16;

export interface InputControls {
  /** Aborts the reading of standard input or a pipe. */
  readonly signal?: AbortSignal | undefined;
  /** Called with the path of each entry of an input folder that is not read. */
  readonly onSkipped?: ((name: string) => void) | undefined;
}

type InputOptions = InputControls & Pick<JobPlan, 'splitBytes' | 'encoding'>;

/** Lists the input files. `-` is standard input. Throws {@link JobRefused} for unreadable input. */
export async function resolveInputFiles(
  names: readonly string[],
  { splitBytes, encoding, ...controls }: InputOptions,
): Promise<readonly InputFile[]> {
  const parts: InputPart[] = [];
  for (const argument of names) {
    for (const [name, file] of await resolveArgument(argument, controls)) {
      parts.push(await inspectInputFile(name, file, encoding));
    }
  }
  const { namesLengthMax } = planLimits;
  const length = parts.reduce((sum, { name }) => sum + name.length, 0);
  if (length > namesLengthMax) {
    const remedy = `but the limit is ${namesLengthMax}: concatenate the files, or run several jobs`;
    throw new JobRefused(`the names of the files have ${length} characters, ${remedy}`);
  }
  const filesPerTaskMax =
    parts.length > uncombinedFilesMax ? Math.ceil(parts.length / combinedTaskCount()) : 1;
  return combineSmallFiles(parts, filesPerTaskMax, splitBytes);
}

/** Returns how many tasks share the small files: several per worker, to balance the load. */
function combinedTaskCount(): number {
  return Math.max(combinedTasksMin, 4 * defaultWorkerCount());
}

/** Combines consecutive small files into shared entries of the plan. Large files stay separate. */
function combineSmallFiles(
  parts: readonly InputPart[],
  filesPerTaskMax: number,
  splitBytes: number,
): InputFile[] {
  const groups: InputPart[][] = [];
  let bytes = 0;
  for (const part of parts) {
    const length = Math.max(1, part.bytes);
    const last = groups.at(-1);
    if (last === undefined || last.length === filesPerTaskMax || bytes + length > splitBytes) {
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
  // Use a name that matches no file. An older worker ignores `parts` and tries to open the name, so
  // it fails instead of reading the wrong data.
  const name = others.length === 0 ? `${first.name} (decoded)` : combinedName(first, others.length);
  return { name, bytes: Math.min(bytes, splitBytes), parts };
}

function combinedName({ name }: InputPart, otherFileCount: number): string {
  return `${name} and ${otherFileCount} more file${otherFileCount === 1 ? '' : 's'}`;
}

/** Resolves one argument (a file, a pipe or a folder) to the names and paths of its files. */
async function resolveArgument(
  name: string,
  { signal, onSkipped = () => {} }: InputControls,
): Promise<(readonly [name: string, path: string])[]> {
  if (name === '-') return [[name, await spoolToFile(name, process.stdin, signal)]];
  const stats = statsOf(name);
  if (stats.isFile()) return [[name, name]];
  if (stats.isFIFO()) return [[name, await spoolToFile(name, createReadStream(name), signal)]];
  if (!stats.isDirectory()) {
    throw new JobRefused(`the input ${name} is neither a file nor a folder`);
  }
  const files = filesIn(name, onSkipped);
  if (files.length === 0) {
    const note = 'names that start with . or _ are skipped';
    throw new JobRefused(`the input ${name} has no files in it (${note})`);
  }
  return files.map((file) => [file, file]);
}

/** Lists a folder's files. Like Hadoop, skips hidden names, `_SUCCESS` and `_temporary`. */
function filesIn(folder: string, onSkipped: (name: string) => void): string[] {
  const entries = readOrReject(folder, () => readdirSync(folder)).sort();
  return entries.flatMap((entry) => {
    const name = path.join(folder, entry);
    const stats = /^[._]/u.test(entry) ? undefined : statsOf(name);
    if (stats?.isDirectory() === true) return filesIn(name, onSkipped);
    if (stats?.isFile() === true) return [name];
    onSkipped(name);
    return [];
  });
}

function statsOf(name: string): Stats {
  return readOrReject(name, () => {
    accessSync(name, constants.R_OK);
    return statSync(name);
  });
}

/**
 * Returns the plan's entry for a file: its name, its size, and whether it needs decoding. Rejects
 * with {@link JobRefused} if its format is not supported.
 */
async function inspectInputFile(
  name: string,
  file: string,
  encoding: string | undefined,
): Promise<InputPart> {
  const bytes = statsOf(file).size;
  const head = readOrReject(name, () => readHead(file));
  const description = { name: `the input ${name}`, encoding };
  const isCompressed = detectCompression(head) !== undefined;
  if (isCompressed) await assertSupportedContents(file, description);
  const isEncoded =
    isCompressed || detectEncoding(head, description) !== 'utf-8' || hasCrLineEnds(head);
  return {
    name,
    bytes,
    ...(file !== name && { path: file }),
    ...(isEncoded && { isEncoded }),
  };
}

/** Rejects a compressed file whose contents have an unsupported format, such as tar. */
async function assertSupportedContents(file: string, description: InputDescription): Promise<void> {
  const contents = toPlainUtf8(createReadStream(file), description);
  try {
    await contents.next();
    await contents.return(undefined);
  } catch (error) {
    // Let the map task report a damaged file, so that the job can skip it.
    if (error instanceof JobRefused) throw error;
  }
}

function readHead(file: string): Buffer {
  const descriptor = openSync(file, 'r');
  const read = (length: number): Buffer => {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, readSync(descriptor, bytes, 0, length, 0));
  };
  try {
    const first = read(headBytes);
    const length = headLength(first);
    return length === headBytes ? first : read(length);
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
