import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { mergeRuns } from './mergeRuns.js';
import { fewRuns } from './nodeFewRuns.js';
import { readRun } from './nodeReadRun.js';
import { writeRun } from './nodeRunFile.js';
import { keyOrder, valuesOf } from './pairLine.js';

const root = mkdtempSync(join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const order = keyOrder({ map: () => {}, reduce: () => undefined });
const keyOf = (number: number) => `k${String(number % 7)}`;

/** Writes `count` runs of one pair each, and premerges them. */
function some(count: number) {
  const folder = mkdtempSync(join(root, 'runs-'));
  const runs = Array.from({ length: count }, (_, number) => join(folder, `run-${number}`));
  runs.forEach((run, number) => writeRun(run, [{ key: keyOf(number), values: `${number}` }]));
  const few = fewRuns(runs, { order, merged: (number) => join(folder, `merged-${number}`) });
  return { folder, runs, few };
}

describe('run files', () => {
  it('are not merged if there are at most 64', () => {
    const { runs, few } = some(64);
    expect(few).toEqual({ paths: runs, made: [] });
  });

  it.each([65, 66, 127, 128, 1_000])(
    'are merged into 64 without losing pairs, starting from %i',
    (count) => {
      const { folder, runs, few } = some(count);
      expect(few.paths).toHaveLength(64);
      const all = [...mergeRuns(few.paths.map(readRun), order)];
      const keys = all.map(({ key }) => key);
      expect(keys).toEqual(keys.toSorted());
      const numbers = all.flatMap((entry) => valuesOf(entry) as number[]).sort((a, b) => a - b);
      expect(numbers).toEqual(runs.map((_, number) => number));
      for (const entry of all)
        for (const value of valuesOf(entry)) expect(keyOf(value as number)).toBe(entry.key);
      // The inputs remain, and superseded merged runs are deleted.
      expect(readdirSync(folder)).toHaveLength(count + few.made.length);
      expect(few.paths).toEqual(expect.arrayContaining([...few.made]));
    },
  );
});
