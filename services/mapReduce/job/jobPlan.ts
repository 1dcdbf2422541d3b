/**
 * The plan of a job: its app, its input, and how the input is split into tasks. The plan is
 * replicated and immutable, so all workers compute the same splits and tasks can be plain numbers.
 */

import type { Parameters } from './app.js';

export interface InputFile {
  /** The file name that map receives, relative to `inFolder`. Only a label if `parts` is set. */
  readonly name: string;
  readonly bytes: number;
  /** The file's path, if it differs from `name`. */
  readonly path?: string | undefined;
  /**
   * Set if one task reads this entry in full, instead of in splits. It lists either several small
   * files, or one file that cannot be split. The task's byte offsets refer to the concatenation of
   * these files, in which an empty file counts as one byte.
   */
  readonly parts?: readonly InputPart[] | undefined;
}

/** An input file that one map task reads in full. */
export interface InputPart extends InputFile {
  /** Whether the file needs decoding: it is compressed, is not UTF-8, or has CR line ends. */
  readonly isEncoded?: boolean | undefined;
}

export interface JobPlan {
  /** The path of the app's module, or the name of a built-in app. */
  readonly app: string;
  readonly parameters: Parameters;
  /** The absolute path against which file names are resolved. */
  readonly inFolder: string;
  readonly files: readonly InputFile[];
  /** The number of reduce tasks, and so of output files. */
  readonly reduceCount: number;
  /** The absolute path of the output folder. */
  readonly outFolder: string;
  /**
   * The approximate size of an input split, in bytes. Splits end at line boundaries. Files are
   * split only for an app that reads lines or chunks.
   */
  readonly splitBytes: number;
  /** How long an attempt may take before its task is reassigned, in ms of log time. */
  readonly taskTimeoutMs: number;
  /** The hard time limit of one attempt, in ms. Exceeding it kills the worker process. */
  readonly taskLimitMs: number;
  /** The job fails when one task has failed this many times. */
  readonly attemptsMax: number;
  /**
   * Whether to skip input on which `map` fails. The failing record is skipped if it is known, and
   * otherwise the task's whole input.
   */
  readonly isSkipping: boolean;
  /** The encoding of input without a byte-order mark. Default: UTF-8. */
  readonly encoding?: string | undefined;
  /** The text between a key and its value in the outputs. Default: a space. */
  readonly separator?: string | undefined;
}

/** The default values of a plan's options. */
export const planDefaults = {
  reduceCount: 10,
  splitBytes: 16 * 1024 * 1024,
  taskTimeoutMs: 10_000,
  taskLimitMs: 60 * 60 * 1_000,
  attemptsMax: 10,
  isSkipping: false,
} as const;

/** The size limits of a job plan, which is part of the replicated state. */
export const planLimits = {
  mapTasksMax: 20_000,
  reduceCountMax: 1_000,
  namesLengthMax: 400_000,
  /** The longest delay that Node's timers support. */
  taskLimitMsMax: 2 ** 31 - 1,
} as const;

/** A range of bytes in a file. */
export interface ByteRange {
  readonly from: number;
  /** The offset just past the last byte of the range. */
  readonly to: number;
}

/** An input split. It consists of the lines that start within the range. */
export interface Split extends ByteRange {
  readonly name: string;
}

/** Formats a split's location for messages. */
export function formatLocation({ name, from, to }: Split): string {
  return `bytes ${from} to ${to} of ${name}`;
}

function splitCountOf({ bytes }: InputFile, splitBytes: number): number {
  // An empty file still gets one split, because the map function may use the file's name.
  return Math.max(1, Math.ceil(bytes / splitBytes));
}

export function mapTaskCount({ files, splitBytes }: JobPlan): number {
  return files.reduce((count, file) => count + splitCountOf(file, splitBytes), 0);
}

/** Returns a map task's file, and the number of that file's first task. Throws if out of range. */
function locateTask({ files, splitBytes }: JobPlan, task: number) {
  let first = 0;
  for (const file of files) {
    const splitCount = splitCountOf(file, splitBytes);
    if (task < first + splitCount) return { file, first };
    first += splitCount;
  }
  throw new RangeError(`map task ${task} is out of range (${first} tasks)`);
}

/** Returns a map task's file. Throws if there is no such task. */
export function fileOf(plan: JobPlan, task: number): InputFile {
  return locateTask(plan, task).file;
}

/** Returns a map task's split. Throws if there is no such task. */
export function splitOf(plan: JobPlan, task: number): Split {
  const { file, first } = locateTask(plan, task);
  const from = (task - first) * plan.splitBytes;
  return { name: file.name, from, to: Math.min(file.bytes, from + plan.splitBytes) };
}

/** Converts a map task's byte range to a range in the real file, for tasks that combine files. */
export function locateRange(plan: JobPlan, task: number, range: ByteRange): Split {
  const file = fileOf(plan, task);
  let { from, to } = range;
  for (const { name, bytes } of file.parts ?? []) {
    const length = Math.max(1, bytes);
    if (from < length) return { name, from, to: Math.min(to, bytes) };
    [from, to] = [from - length, to - length];
  }
  return { name: file.name, from: range.from, to: range.to };
}

/** Returns a one-line validation error, or undefined if the plan is valid. */
export function validateJobPlan(plan: JobPlan): string | undefined {
  const { files, reduceCount, splitBytes, taskTimeoutMs, taskLimitMs, attemptsMax } = plan;
  const { mapTasksMax, reduceCountMax, namesLengthMax, taskLimitMsMax } = planLimits;
  const integerOptions = { splitBytes, taskTimeoutMs, taskLimitMs, attemptsMax, reduceCount };
  for (const [name, value] of Object.entries(integerOptions)) {
    if (!(Number.isSafeInteger(value) && value >= 1))
      return `${name}: ${value} is not a positive integer`;
  }
  if (taskLimitMs > taskLimitMsMax) return `taskLimitMs: at most ${taskLimitMsMax}`;
  if (files.length === 0) return 'there is no input: name at least one file';
  if (reduceCount > reduceCountMax) return `reduceCount: at most ${reduceCountMax} outputs`;
  const namesLength = files.reduce((length, { name }) => length + name.length, 0);
  if (namesLength > namesLengthMax) {
    return `the file names have ${namesLength} characters, but the limit is ${namesLengthMax}`;
  }
  const tasks = mapTaskCount(plan);
  if (tasks > mapTasksMax) return `${tasks} map tasks are too many: make splitBytes larger`;
  return undefined;
}
