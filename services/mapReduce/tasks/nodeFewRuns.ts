/** Multi-pass merging: reduces any number of run files to few enough to be open at once. */
import { rmSync } from 'node:fs';
import { mergeRuns } from './mergeRuns.js';
import { readRun } from './nodeReadRun.js';
import { writeRun } from './nodeRunFile.js';
import type { KeyOrder } from './pairLine.js';

/** The maximum number of open runs, each with a 64 KiB buffer. */
const runsMax = 64;

export interface FewRunsOptions {
  readonly order: KeyOrder;
  /** Returns the path for the n-th merged run, counted from 0. */
  readonly merged: (number: number) => string;
}

/** `paths` are the runs to read. `created` is the subset that was produced by merging. */
export interface FewRuns {
  readonly paths: readonly string[];
  readonly made: readonly string[];
}

/** Merges runs until at most {@link runsMax} remain. Does not delete the input runs. */
export function fewRuns(runs: readonly string[], { order, merged }: FewRunsOptions): FewRuns {
  const paths = [...runs];
  const made = new Set<string>();
  for (let number = 0; paths.length > runsMax; number++) {
    // Merge as few as necessary, because merged data is written an extra time.
    const some = paths.splice(0, Math.min(runsMax, paths.length - runsMax + 1));
    const path = merged(number);
    writeRun(path, mergeRuns(some.map(readRun), order));
    for (const one of some) if (made.delete(one)) rmSync(one, { force: true });
    made.add(path);
    paths.push(path);
  }
  return { paths, made: [...made] };
}
