/** A map task: turns an input split into one sorted intermediate file per reduce task. */

import { createReadStream, createWriteStream, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { errorMessageOf } from '../../../actors/raftError.js';
import { addErrorLocation } from '../../platform/loading/nodeErrorLocation.js';
import type { MapReduceApp } from '../job/app.js';
import { type Assignment, PermanentFailure, RecordFailure } from '../job/assignment.js';
import type { JobFolder } from '../job/jobFolder.js';
import {
  fileOf,
  formatLocation,
  type InputPart,
  locateRange,
  type Split,
  splitOf,
} from '../job/jobPlan.js';
import { readsWholeFiles } from '../job/wholeFiles.js';
import { CurrentRecord } from './currentRecord.js';
import { ItemStream } from './itemStream.js';
import { mergeRuns } from './mergeRuns.js';
import { writeFiles, writeRun } from './nodeAtomicFile.js';
import { MapCalls } from './nodeCallMapFunction.js';
import type { CrashNote } from './nodeCrashNote.js';
import {
  collectAfterReading,
  collectGarbage,
  forgetLastMatch,
  retainForJit,
} from './nodeGarbageCollection.js';
import { premergeRuns } from './nodePremergeRuns.js';
import { readRun } from './nodeSortedRunReader.js';
import { SplitLines } from './nodeSplitLines.js';
import { limitWholeFile, readSplit } from './nodeSplitReader.js';
import { PairBuffer, type PairBufferOptions, type Runs } from './pairBuffer.js';
import { keyOrder } from './pairLine.js';

/**
 * A buffer for emitted key-value pairs that tells two kinds of error apart. An error in the pairs
 * of the current input record is blamed on that record. An error during a spill (sorting earlier
 * pairs and writing them to disk) is not.
 */
export class MapBuffer extends PairBuffer {
  readonly #record: CurrentRecord;

  constructor(record: CurrentRecord, options: PairBufferOptions) {
    const spill = (runs: Runs): void => {
      options.spill(runs);
      record.resume();
    };
    super({ ...options, spill });
    this.#record = record;
  }

  override take(): Runs {
    this.#record.suspend();
    return super.take();
  }
}

/** If the pair buffer is at least this large, each spill to disk is followed by a forced GC. */
const collectAfterSpillBytesMin = 4 * 1024 * 1024;

export interface TaskEnvironment {
  readonly app: MapReduceApp;
  readonly folder: JobFolder;
  /** The approximate size of the buffer for key-value pairs, in bytes. */
  readonly bytesMax: number;
  /** Tells the parent process which input record is being processed, in case of a crash. */
  readonly crashNote?: CrashNote | undefined;
}

/**
 * Runs a map task, and resolves when all intermediate files are durable. Rejects if the app throws.
 * If an input record caused the error, the error is wrapped in a {@link RecordFailure}.
 */
export async function mapTask(assignment: Assignment, environment: TaskEnvironment): Promise<void> {
  const { plan, token } = assignment;
  const { app, folder, bytesMax } = environment;
  const record = createCurrentRecord(assignment, environment.crashNote);
  const spills: (readonly string[])[] = [];
  const buffer = retainForJit(
    new MapBuffer(record, {
      app,
      parts: plan.reduceCount,
      bytesMax,
      spill: (runs) => {
        const paths = runs.map((_, part) => folder.spill(token, spills.length, part));
        runs.forEach((run, part) => writeRun(paths[part]!, run));
        spills.push(paths);
      },
      onSpilled: () => {
        if (bytesMax >= collectAfterSpillBytesMin) collectGarbage();
      },
    }),
  );
  const calls = new MapCalls(buffer.add);
  try {
    await mapInput(assignment, { calls, app, record, folder });
    await writeMerged(buffer.take(), spills, assignment, environment);
    buffer.clear();
    await calls.settle();
  } finally {
    buffer.clear();
  }
}

/** Merges the sorted spill files and the pairs still in memory into the intermediate files. */
async function writeMerged(
  bufferedRuns: Runs,
  spills: readonly (readonly string[])[],
  { task, token }: Assignment,
  { app, folder }: TaskEnvironment,
): Promise<void> {
  const order = keyOrder(app);
  const paths = bufferedRuns.map((_, part) => folder.intermediate(task, part, token));
  await writeFiles(paths, folder.path, (files) => {
    files.forEach((file, part) => {
      const spilledPaths = spills.map((spill) => spill[part]!);
      const mergedPath = (index: number) => folder.spill(token, spills.length + index, part);
      const premergedRuns = premergeRuns(spilledPaths, { order, mergedPath });
      file.writePairs(mergeRuns([...premergedRuns.paths.map(readRun), bufferedRuns[part]!], order));
      for (const path of [...spilledPaths, ...premergedRuns.created]) rmSync(path, { force: true });
    });
  });
}

/**
 * Creates the tracker of the current input record. Reporting records to the parent process costs a
 * system call each, so the tracker reports them only if the task has failed before.
 */
function createCurrentRecord(
  { token, isCareful }: Assignment,
  crashNote?: CrashNote,
): CurrentRecord {
  if (crashNote === undefined || !isCareful) return new CurrentRecord();
  return new CurrentRecord((range) => {
    if (range === undefined) crashNote.clear();
    else crashNote.write({ token, ...range });
  });
}

interface MapContext {
  readonly calls: MapCalls;
  readonly app: MapReduceApp;
  readonly record: CurrentRecord;
  readonly folder: JobFolder;
}

interface NamedSplit {
  /** The file name that is passed to the map function. */
  readonly name: string;
  /** The byte range to read. Its `name` field holds the file's path. */
  readonly split: Split;
  /** This file's byte offset in the concatenation of all the task's input files. */
  readonly offset?: number;
}

/**
 * Runs the map function on a task's input: one split, or several whole files in turn. Rejects with
 * a {@link RecordFailure} if an input record caused the error. If the task has several files or an
 * encoded file, errors are blamed on a whole file, as if it were one record. The exception is a
 * plain file that the app reads line by line.
 */
async function mapInput(assignment: Assignment, context: MapContext): Promise<void> {
  const { plan, task } = assignment;
  const split = splitOf(plan, task);
  const { path = split.name, parts } = fileOf(plan, task);
  try {
    if (parts !== undefined) await mapParts(parts, assignment, context);
    else {
      const name = resolve(plan.inFolder, path);
      await mapSplit({ name: split.name, split: { ...split, name } }, assignment, context);
    }
  } catch (error) {
    const { range } = context.record;
    if (range === undefined || (error instanceof PermanentFailure && !plan.isSkipping)) throw error;
    if (parts === undefined || plan.isSkipping) throw new RecordFailure(error, range);
    // The job's error message names only the task, so add the name and byte range of the file that
    // failed.
    const location = formatLocation(locateRange(plan, task, range));
    throw new Error(`${location}: ${errorMessageOf(addErrorLocation(error))}`, { cause: error });
  } finally {
    context.record.clear();
  }
}

async function mapParts(
  parts: readonly InputPart[],
  assignment: Assignment,
  context: MapContext,
): Promise<void> {
  const { plan, leftOut } = assignment;
  let offset = 0;
  for (const part of parts) {
    const { name, path = name, bytes, isEncoded } = part;
    const [from, to] = [offset, offset + Math.max(1, bytes)];
    offset = to;
    const split = { name: resolve(plan.inFolder, path), from: 0, to: bytes };
    if (context.app.reads === 'lines' && isEncoded !== true) {
      await mapSplit({ name, split, offset: from }, assignment, context);
      continue;
    }
    if (leftOut.some((range) => range.from === from)) continue;
    context.record.set(from, to);
    // The whole file counts as one record, so give its lines a separate tracker that is ignored.
    const fileContext = { ...context, record: new CurrentRecord() };
    if (isEncoded === true) await mapEncoded(part, assignment, fileContext);
    else await mapSplit({ name, split }, assignment, fileContext);
    context.record.clear();
  }
}

/** Decodes a file into a temporary plain file, and maps that file whole or in splits. */
async function mapEncoded(
  { name, path = name }: InputPart,
  assignment: Assignment,
  context: MapContext,
): Promise<void> {
  const { plan, token } = assignment;
  const { encoding } = plan;
  const isWhole = readsWholeFiles(context.app);
  const splitBytes = isWhole ? Number.POSITIVE_INFINITY : plan.splitBytes;
  const decodedPath = context.folder.decodedInput(token);
  const input = createReadStream(resolve(plan.inFolder, path));
  const { toPlainUtf8 } = await import('../input/nodeDecodeInput.js');
  try {
    const output = createWriteStream(decodedPath);
    const decoded = toPlainUtf8(input, { name, encoding });
    await pipeline(isWhole ? limitWholeFile(decoded, name) : decoded, output);
    const bytes = output.bytesWritten;
    const assignmentWithoutSkips = { ...assignment, leftOut: [] };
    for (let from = 0; from === 0 || from < bytes; from += splitBytes) {
      const split = { name: decodedPath, from, to: Math.min(bytes, from + splitBytes) };
      await mapSplit({ name, split }, assignmentWithoutSkips, context);
      // An app that reads lines never holds a whole split, so a collection would only cost time.
      if (context.app.reads === 'lines') continue;
      forgetLastMatch();
      collectAfterReading(split.to - from);
    }
  } finally {
    rmSync(decodedPath, { force: true });
  }
}

async function mapSplit(
  { name, split, offset }: NamedSplit,
  { leftOut }: Assignment,
  { calls, app, record }: MapContext,
): Promise<void> {
  if (app.reads !== 'lines') {
    const contents = await readSplit({ ...split, title: name });
    if (contents !== undefined) await calls.call((emit) => app.map(name, contents, emit));
    return;
  }
  const lines = new SplitLines({ split: { ...split, title: name }, leftOut, record, offset });
  try {
    if (!lines.isInsideLine) await calls.call((emit) => app.map(name, new ItemStream(lines), emit));
  } finally {
    lines.close();
  }
  record.clear();
  lines.assertNoReadError();
}
