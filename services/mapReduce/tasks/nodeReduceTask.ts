/** A reduce task: merges one partition's intermediate files and reduces them into one output. */
import { rmSync } from 'node:fs';
import type { MapReduceApp } from '../job/app.js';
import type { Assignment } from '../job/assignment.js';
import { skippedToken } from '../job/jobTasks.js';
import { groupPairs } from './keyGroups.js';
import { mergeRuns } from './mergeRuns.js';
import { type RunFile, writeFiles } from './nodeAtomicFile.js';
import type { TaskEnvironment } from './nodeMapTask.js';
import { premergeRuns } from './nodePremergeRuns.js';
import { readRun } from './nodeSortedRunReader.js';
import { type KeyValues, keyOrder, outputLines } from './pairLine.js';

/** Runs a reduce task, and resolves when its output is durable. Rejects if the app throws. */
export async function reduceTask(
  assignment: Assignment,
  environment: TaskEnvironment,
): Promise<void> {
  const { task, token, maps, plan } = assignment;
  const { app, folder } = environment;
  const inputs = maps.flatMap((mapToken, map) =>
    mapToken === skippedToken ? [] : [folder.intermediate(map, task, mapToken)],
  );
  const order = keyOrder(app);
  const premergedRuns = premergeRuns(inputs, {
    order,
    mergedPath: (index) => folder.spill(token, index, task),
  });
  const pairs = mergeRuns(premergedRuns.paths.map(readRun), order);
  await writeFiles([folder.attemptOutput(task, token)], folder.path, ([output]) =>
    reduceInto(output!, pairs, app, plan.separator),
  );
  for (const path of premergedRuns.created) rmSync(path, { force: true });
}

async function reduceInto(
  output: RunFile,
  pairs: Iterable<KeyValues>,
  app: MapReduceApp,
  separator: string | undefined,
): Promise<void> {
  for (const { key, reduce } of groupPairs(pairs, app)) {
    // Await the result only if it is a promise, because an `await` for each of millions of keys
    // would be slow.
    const result = reduce();
    const lines = outputLines(key, result instanceof Promise ? await result : result, separator);
    for (const line of lines) output.write(line);
  }
}
