import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { mergeRuns } from './mergeRuns.js';
import { writeRun } from './nodeAtomicFile.js';
import { premergeRuns } from './nodePremergeRuns.js';
import { readRun } from './nodeSortedRunReader.js';
import { keyOrder, valuesOf } from './pairLine.js';

const root = mkdtempSync(join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const order = keyOrder({ map: () => {}, reduce: () => undefined });
const keyOf = (index: number) => `k${String(index % 7)}`;

/** Writes `count` runs of one pair each, and premerges them. */
function premergeCount(count: number) {
  const folder = mkdtempSync(join(root, 'runs-'));
  const runs = Array.from({ length: count }, (_, index) => join(folder, `run-${index}`));
  runs.forEach((run, index) => writeRun(run, [{ key: keyOf(index), values: `${index}` }]));
  const premerged = premergeRuns(runs, {
    order,
    mergedPath: (index) => join(folder, `merged-${index}`),
  });
  return { folder, runs, few: premerged };
}

describe('run files', () => {
  it('are not merged if there are at most 64', () => {
    const { runs, few: premerged } = premergeCount(64);
    expect(premerged).toEqual({ paths: runs, created: [] });
  });

  it.each([65, 66, 127, 128, 1_000])(
    'are merged into 64 without losing pairs, starting from %i',
    (count) => {
      const { folder, runs, few: premerged } = premergeCount(count);
      expect(premerged.paths).toHaveLength(64);
      const entries = [...mergeRuns(premerged.paths.map(readRun), order)];
      const keys = entries.map(({ key }) => key);
      expect(keys).toEqual(keys.toSorted());
      const numbers = entries.flatMap((entry) => valuesOf(entry) as number[]).sort((a, b) => a - b);
      expect(numbers).toEqual(runs.map((_, index) => index));
      for (const entry of entries)
        for (const value of valuesOf(entry)) expect(keyOf(value as number)).toBe(entry.key);
      // The inputs remain, and superseded merged runs are deleted.
      expect(readdirSync(folder)).toHaveLength(count + premerged.created.length);
      expect(premerged.paths).toEqual(expect.arrayContaining([...premerged.created]));
    },
  );
});
