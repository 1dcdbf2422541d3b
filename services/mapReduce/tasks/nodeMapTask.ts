/** A map task: turns an input split into one sorted intermediate file per reduce task. */
import { rmSync } from 'node:fs';
import type { MapReduceApp } from '../app.js';
import type { Assignment } from '../job/assignment.js';
import type { JobFolder } from '../job/jobFolder.js';
import { CurrentRecord } from './currentRecord.js';
import { MapBuffer } from './mapBuffer.js';
import { mergeRuns } from './mergeRuns.js';
import { collectGarbage, retainForJit } from './nodeCollect.js';
import { premergeRuns } from './nodeFewRuns.js';
import type { LastGasp } from './nodeLastGasp.js';
import { MapCalls } from './nodeMapCalls.js';
import { mapInput } from './nodeMapInput.js';
import { readRun } from './nodeReadRun.js';
import { writeFiles, writeRun } from './nodeRunFile.js';
import type { Runs } from './pairBuffer.js';
import { keyOrder } from './pairLine.js';

/** With a smaller buffer than this, in bytes, garbage is not collected after each spill. */
const collectAfterSpillBytesMin = 4 * 1024 * 1024;

/** The resources that a task runs with. */
export interface TaskEnvironment {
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
export async function mapTask(assignment: Assignment, environment: TaskEnvironment): Promise<void> {
  const { plan, token } = assignment;
  const { app, folder, bytesMax } = environment;
  const record = createCurrentRecord(assignment, environment.lastGasp);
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
    buffer.assertNoSpillError();
    await writeMerged(buffer.take(), spills, assignment, environment);
    buffer.clear();
    await calls.settle();
  } finally {
    buffer.clear();
  }
}

/** Merges the spilled runs and the buffered pairs into the intermediate files. */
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
      const premerged = premergeRuns(spilledPaths, { order, mergedPath });
      file.writePairs(mergeRuns([...premerged.paths.map(readRun), bufferedRuns[part]!], order));
      for (const path of [...spilledPaths, ...premerged.created]) rmSync(path, { force: true });
    });
  });
}

/** Writes a last gasp only after an earlier failure, because it costs a system call per record. */
function createCurrentRecord({ token, isCareful }: Assignment, lastGasp?: LastGasp): CurrentRecord {
  if (lastGasp === undefined || !isCareful) return new CurrentRecord();
  return new CurrentRecord((range) => {
    if (range === undefined) lastGasp.clear();
    else lastGasp.write({ token, ...range });
  });
}
