/** A reduce task: merges one partition's intermediate files and reduces them into one output. */
import { rmSync } from 'node:fs';
import type { MapReduceApp } from '../app.js';
import type { Assignment } from '../job/assignment.js';
import { skippedToken } from '../job/jobTasks.js';
import { groupPairs, mergeRuns } from './mergeRuns.js';
import { fewRuns } from './nodeFewRuns.js';
import type { TaskSurroundings } from './nodeMapTask.js';
import { readRun } from './nodeReadRun.js';
import { type RunFile, writeFiles } from './nodeRunFile.js';
import { type KeyValues, keyOrder, outputLines } from './pairLine.js';

/** Resolves when the output is durable. Rejects with the app's error. */
export async function reduceTask(assignment: Assignment, around: TaskSurroundings): Promise<void> {
  const { task, token, maps, plan } = assignment;
  const { app, folder } = around;
  const inputs = maps.flatMap((mapToken, map) =>
    mapToken === skippedToken ? [] : [folder.intermediate(map, task, mapToken)],
  );
  const order = keyOrder(app);
  const few = fewRuns(inputs, { order, merged: (number) => folder.spill(token, number, task) });
  const pairs = mergeRuns(few.paths.map(readRun), order);
  await writeFiles([folder.attempted(task, token)], folder.path, ([output]) =>
    reduceInto(output!, pairs, app, plan.separator),
  );
  for (const path of few.made) rmSync(path, { force: true });
}

async function reduceInto(
  output: RunFile,
  pairs: Iterable<KeyValues>,
  app: MapReduceApp,
  separator: string | undefined,
): Promise<void> {
  for (const { key, values } of groupPairs(pairs)) {
    // Await only real promises, because there may be millions of keys.
    const answer = app.reduce(key, values);
    const lines = outputLines(key, answer instanceof Promise ? await answer : answer, separator);
    for (const line of lines) output.write(line);
  }
}
