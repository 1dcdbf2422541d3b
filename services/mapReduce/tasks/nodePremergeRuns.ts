/** Merges some sorted files (runs) in advance, so that the final merge opens few files at once. */
import { rmSync } from 'node:fs';
import { mergeRuns } from './mergeRuns.js';
import { writeRun } from './nodeAtomicFile.js';
import { readRun } from './nodeSortedRunReader.js';
import type { KeyOrder } from './pairLine.js';

/** The maximum number of sorted run files that are open at once. Each has a 64 KiB buffer. */
const runsMax = 64;

export interface PremergeOptions {
  readonly order: KeyOrder;
  /** Returns the path of the file to write for merge number `index`, counted from 0. */
  readonly mergedPath: (index: number) => string;
}

/** `paths` lists the sorted files to read. `created` lists the files that premerging wrote. */
export interface PremergedRuns {
  readonly paths: readonly string[];
  readonly created: readonly string[];
}

/** Merges sorted files (runs) until at most {@link runsMax} remain. Keeps the input files. */
export function premergeRuns(
  runs: readonly string[],
  { order, mergedPath }: PremergeOptions,
): PremergedRuns {
  const paths = [...runs];
  const created = new Set<string>();
  for (let index = 0; paths.length > runsMax; index++) {
    // Merge as few runs as necessary, because merged data is written an extra time.
    const batch = paths.splice(0, Math.min(runsMax, paths.length - runsMax + 1));
    const path = mergedPath(index);
    writeRun(path, mergeRuns(batch.map(readRun), order));
    for (const input of batch) if (created.delete(input)) rmSync(input, { force: true });
    created.add(path);
    paths.push(path);
  }
  return { paths, created: [...created] };
}
