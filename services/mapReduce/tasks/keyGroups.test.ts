import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import type { MapReduceApp } from '../job/app.js';
import { PermanentFailure } from '../job/assignment.js';
import { groupPairs } from './keyGroups.js';
import type { KeyValues } from './pairLine.js';

const pairs = [
  { key: 'a', values: '3,1' },
  { key: 'a', values: '2' },
  { key: 'b', values: '4' },
];

/** Returns what `use` makes of the values of each key. */
function reduceAll(
  use: (values: any) => unknown,
  streamsValues: boolean,
  entries: Iterable<KeyValues> = pairs,
): unknown[] {
  const app = { map() {}, streamsValues, reduce: (_: string, values: unknown) => use(values) };
  return Array.from(groupPairs(entries, app as MapReduceApp), ({ reduce }) => reduce());
}

describe('the values of a key', () => {
  it('are an array by default', () => {
    expect(reduceAll((values) => values, false)).toStrictEqual([[3, 1, 2], [4]]);
  });

  it.each([
    ['10 million', `${'1,'.repeat(999)}1`],
    ['128 MiB of', JSON.stringify('x'.repeat(2 ** 20))],
  ])('are refused beyond %s values, with the remedy', slow, (limit, values) => {
    function* endless(): Generator<KeyValues> {
      for (;;) yield { key: 'a', values };
    }
    expect(() => reduceAll(() => 0, false, endless())).toThrow(
      expect.objectContaining({
        constructor: PermanentFailure,
        message: expect.stringMatching(`"a" has more than ${limit} values.*streamsValues = true`),
      }),
    );
  });

  it('are streamed on request, and the app may stop early', () => {
    expect(reduceAll((values) => [...values], true)).toEqual([[3, 1, 2], [4]]);
    expect(reduceAll(([first]) => first, true)).toEqual([3, 4]);
  });

  it.each<[string, (values: any) => unknown]>([
    ['can be read only once', (values) => [...values, ...values]],
    ['has no length', (values) => values.length],
    ['has no indexes', (values) => values[0]],
    ['is not JSON', (values) => JSON.stringify(values)],
  ])('say that a stream %s', (problem, use) => {
    expect(() => reduceAll(use, true)).toThrow(`a stream ${problem}`);
  });

  it('are closed if the consumer stops early', () => {
    const entries = (function* () {
      yield* pairs;
    })();
    const [first] = groupPairs(entries, { map() {}, reduce: () => 0 });
    expect([first?.key, entries.next().done]).toEqual(['a', true]);
  });
});
