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
import { type Assignment, RecordFailure, reasonOf } from '../job/assignment.js';
import type { JobFolder } from '../job/jobFolder.js';
import { fileOf, type InputPart, placeIn, placeText, type Split, splitOf } from '../job/jobPlan.js';
import { placed } from '../node/nodeThrownPlace.js';
import { RecordAtHand } from './currentRecord.js';
import type { MapCalls } from './nodeMapCalls.js';
import { readSplit } from './nodeSplit.js';
import { SplitLines } from './nodeSplitLines.js';

interface Mapping {
  readonly calls: MapCalls;
  readonly app: MapReduceApp;
  readonly record: RecordAtHand;
  readonly folder: JobFolder;
}

/** A split, with the file name that the app sees. */
interface Piece {
  /** The name passed to the map function. */
  readonly name: string;
  /** The split, whose `name` is the file's path. */
  readonly split: Split;
  /** The file's offset within a task that has several files. */
  readonly offset?: number;
}

/** Maps a task's input. Rejects with a {@link RecordFailure} if a record is to blame. */
export async function mapInput(assignment: Assignment, mapping: Mapping): Promise<void> {
  const { plan, task } = assignment;
  const split = splitOf(plan, task);
  const { path = split.name, parts } = fileOf(plan, task);
  try {
    if (parts !== undefined) await mapParts(parts, assignment, mapping);
    else {
      const name = resolve(plan.inFolder, path);
      await mapPiece({ name: split.name, split: { ...split, name } }, assignment, mapping);
    }
  } catch (error) {
    const { range } = mapping.record;
    if (range === undefined) throw error;
    if (parts === undefined || plan.isSkipping) throw new RecordFailure(error, range);
    // The job's message only names the task, so add the file.
    const place = placeText(placeIn(plan, task, range));
    throw new Error(`${place}: ${reasonOf(placed(error))}`, { cause: error });
  } finally {
    mapping.record.letGo();
  }
}

async function mapParts(
  parts: readonly InputPart[],
  assignment: Assignment,
  mapping: Mapping,
): Promise<void> {
  const { plan, leftOut } = assignment;
  let offset = 0;
  for (const part of parts) {
    const { name, path = name, bytes, isEncoded } = part;
    const [from, to] = [offset, offset + Math.max(1, bytes)];
    offset = to;
    const split = { name: resolve(plan.inFolder, path), from: 0, to: bytes };
    if (mapping.app.reads === 'lines' && isEncoded !== true) {
      await mapPiece({ name, split, offset: from }, assignment, mapping);
      continue;
    }
    if (leftOut.some((one) => one.from === from)) continue;
    mapping.record.take(from, to);
    // The whole file is the record, so lines are tracked separately and ignored.
    const whole = { ...mapping, record: new RecordAtHand() };
    if (isEncoded === true) await mapEncoded(part, assignment, whole);
    else await mapPiece({ name, split }, assignment, whole);
    mapping.record.letGo();
  }
}

/** Decodes a file into a temporary plain file, and maps that split by split. */
async function mapEncoded(
  { name, path = name }: InputPart,
  assignment: Assignment,
  mapping: Mapping,
): Promise<void> {
  const { plan, token } = assignment;
  const { encoding, splitBytes } = plan;
  const plain = mapping.folder.plain(token);
  const input = createReadStream(resolve(plan.inFolder, path));
  const { plainBytes } = await import('../input/nodePlainBytes.js');
  try {
    const output = createWriteStream(plain);
    await pipeline(plainBytes(input, { name, encoding }), output);
    const bytes = output.bytesWritten;
    const own = { ...assignment, leftOut: [] };
    for (let from = 0; from === 0 || from < bytes; from += splitBytes) {
      const split = { name: plain, from, to: Math.min(bytes, from + splitBytes) };
      await mapPiece({ name, split }, own, mapping);
    }
  } finally {
    rmSync(plain, { force: true });
  }
}

async function mapPiece(
  { name, split, offset }: Piece,
  { leftOut }: Assignment,
  { calls, app, record }: Mapping,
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
  record.letGo();
  lines.assertRead();
}
