/** A map task: turns an input split into one sorted intermediate file per reduce task. */
import { rmSync } from 'node:fs';
import type { MapReduceApp } from '../app.js';
import type { Assignment } from '../job/assignment.js';
import type { JobFolder } from '../job/jobFolder.js';
import { RecordAtHand } from './currentRecord.js';
import { MapBuffer } from './mapBuffer.js';
import { mergeRuns } from './mergeRuns.js';
import { collect, lasting } from './nodeCollect.js';
import { fewRuns } from './nodeFewRuns.js';
import type { LastGasp } from './nodeLastGasp.js';
import { MapCalls } from './nodeMapCalls.js';
import { mapInput } from './nodeMapInput.js';
import { readRun } from './nodeReadRun.js';
import { writeFiles, writeRun } from './nodeRunFile.js';
import type { Runs } from './pairBuffer.js';
import { keyOrder } from './pairLine.js';

/** With a smaller buffer than this, in bytes, garbage is not collected after each spill. */
const collectedBytesMin = 4 * 1024 * 1024;

/** The resources that a task runs with. */
export interface TaskSurroundings {
  readonly app: MapReduceApp;
  readonly folder: JobFolder;
  /** The approximate size of the buffer for pairs, in bytes. */
  readonly bytesMax: number;
  /** Reports the current record to the parent process. */
  readonly lastGasp?: LastGasp | undefined;
}

/**
 * Resolves when all intermediate files are durable. Rejects with the app's error, as a {@link
 * RecordFailure} if a record caused it.
 */
export async function mapTask(assignment: Assignment, around: TaskSurroundings): Promise<void> {
  const { plan, token } = assignment;
  const { app, folder, bytesMax } = around;
  const record = recordAtHand(assignment, around.lastGasp);
  const spills: (readonly string[])[] = [];
  const buffer = lasting(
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
        if (bytesMax >= collectedBytesMin) collect();
      },
    }),
  );
  const calls = new MapCalls(buffer.add);
  try {
    await mapInput(assignment, { calls, app, record, folder });
    buffer.assertKept();
    await writeMerged(buffer.take(), spills, assignment, around);
    buffer.clear();
    await calls.over();
  } finally {
    buffer.clear();
  }
}

/** Merges the spilled runs and the buffered pairs into the intermediate files. */
async function writeMerged(
  lasts: Runs,
  spills: readonly (readonly string[])[],
  { task, token }: Assignment,
  { app, folder }: TaskSurroundings,
): Promise<void> {
  const order = keyOrder(app);
  const paths = lasts.map((_, part) => folder.intermediate(task, part, token));
  await writeFiles(paths, folder.path, (files) => {
    files.forEach((file, part) => {
      const own = spills.map((spill) => spill[part]!);
      const merged = (number: number) => folder.spill(token, spills.length + number, part);
      const few = fewRuns(own, { order, merged });
      file.writePairs(mergeRuns([...few.paths.map(readRun), lasts[part]!], order));
      for (const path of [...own, ...few.made]) rmSync(path, { force: true });
    });
  });
}

/** Writes a last gasp only after an earlier failure, because it costs a system call per record. */
function recordAtHand({ token, isCareful }: Assignment, lastGasp?: LastGasp): RecordAtHand {
  if (lastGasp === undefined || !isCareful) return new RecordAtHand();
  return new RecordAtHand((range) => {
    if (range === undefined) lastGasp.forget();
    else lastGasp.note({ token, ...range });
  });
}
