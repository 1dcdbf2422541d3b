/**
 * Feeds a map task's input to the map function: one split, or several whole files in turn.
 *
 * In a task with several files or an encoded one, a record is a whole file, unless the app reads
 * lines from a plain file.
 */
import { createReadStream, createWriteStream, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { MapReduceApp } from '../app.js';
import { type Assignment, errorMessageOf, RecordFailure } from '../job/assignment.js';
import type { JobFolder } from '../job/jobFolder.js';
import {
  fileOf,
  formatLocation,
  type InputPart,
  locateRange,
  type Split,
  splitOf,
} from '../job/jobPlan.js';
import { placed } from '../node/nodeThrownPlace.js';
import { CurrentRecord } from './currentRecord.js';
import type { MapCalls } from './nodeMapCalls.js';
import { readSplit } from './nodeSplit.js';
import { SplitLines } from './nodeSplitLines.js';

interface MapContext {
  readonly calls: MapCalls;
  readonly app: MapReduceApp;
  readonly record: CurrentRecord;
  readonly folder: JobFolder;
}

/** A split, with the file name that the app sees. */
interface NamedSplit {
  /** The name passed to the map function. */
  readonly name: string;
  /** The split, whose `name` is the file's path. */
  readonly split: Split;
  /** The file's offset within a task that has several files. */
  readonly offset?: number;
}

/** Maps a task's input. Rejects with a {@link RecordFailure} if a record is to blame. */
export async function mapInput(assignment: Assignment, context: MapContext): Promise<void> {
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
    if (range === undefined) throw error;
    if (parts === undefined || plan.isSkipping) throw new RecordFailure(error, range);
    // The job's message only names the task, so add the file.
    const location = formatLocation(locateRange(plan, task, range));
    throw new Error(`${location}: ${errorMessageOf(placed(error))}`, { cause: error });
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
    // The whole file is the record, so lines are tracked separately and ignored.
    const fileContext = { ...context, record: new CurrentRecord() };
    if (isEncoded === true) await mapEncoded(part, assignment, fileContext);
    else await mapSplit({ name, split }, assignment, fileContext);
    context.record.clear();
  }
}

/** Decodes a file into a temporary plain file, and maps that split by split. */
async function mapEncoded(
  { name, path = name }: InputPart,
  assignment: Assignment,
  context: MapContext,
): Promise<void> {
  const { plan, token } = assignment;
  const { encoding, splitBytes } = plan;
  const decodedPath = context.folder.decodedInput(token);
  const input = createReadStream(resolve(plan.inFolder, path));
  const { toPlainUtf8 } = await import('../input/nodePlainBytes.js');
  try {
    const output = createWriteStream(decodedPath);
    await pipeline(toPlainUtf8(input, { name, encoding }), output);
    const bytes = output.bytesWritten;
    const withoutSkips = { ...assignment, leftOut: [] };
    for (let from = 0; from === 0 || from < bytes; from += splitBytes) {
      const split = { name: decodedPath, from, to: Math.min(bytes, from + splitBytes) };
      await mapSplit({ name, split }, withoutSkips, context);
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
    if (!lines.isInsideLine) await calls.call((emit) => app.map(name, lines, emit));
  } finally {
    lines.close();
  }
  record.clear();
  lines.assertNoReadError();
}
