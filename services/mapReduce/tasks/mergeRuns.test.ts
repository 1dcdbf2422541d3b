import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { mergeRuns } from './mergeRuns.js';
import { type KeyValues, keyOrder } from './pairLine.js';

const order = keyOrder({ map: () => {}, reduce: () => undefined });
const pair = fc.record({
  key: fc.constantFrom('a', 'b', 'c', 'd'),
  values: fc.array(fc.nat(9), { minLength: 1, maxLength: 3 }).map((values) => values.join()),
});
const byKey = (entry: KeyValues, other: KeyValues) => order(entry.key, other.key);
const run = fc.array(pair).map((pairs) => pairs.toSorted(byKey));

describe('runs that are merged', () => {
  it('equal a stable sort of all pairs', slow, async () => {
    await fc.assert(
      fc.property(fc.array(run), (runs) => {
        expect([...mergeRuns(runs, order)]).toEqual(runs.flat().toSorted(byKey));
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('are read lazily', () => {
    const read: number[] = [];
    const trackedRun = (runIndex: number) =>
      (function* () {
        for (const key of ['a', 'b', 'c']) {
          read.push(runIndex);
          yield { key, values: `${runIndex}` };
        }
      })();
    mergeRuns([trackedRun(0), trackedRun(1)], order).next();
    expect(read).toEqual([0, 1]);
  });

  it('are all closed if the consumer stops early', () => {
    let open = 0;
    const countedRun = () =>
      (function* () {
        open++;
        try {
          for (const key of ['a', 'b']) yield { key, values: '1' };
        } finally {
          open--;
        }
      })();
    for (const { key } of mergeRuns([countedRun(), countedRun()], order)) {
      expect([key, open]).toEqual(['a', 2]);
      break;
    }
    expect(open).toBe(0);
  });
});
