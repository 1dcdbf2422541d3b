import { expect, it } from 'vitest';
import { chartsWith, emptyStore, put } from '../../testSupport/stores.fixture.js';
import { chartsInUse, describeMismatch } from './chartsInUse.js';

const group = (version: number, layouts: object, hasInstances = true) => ({
  version,
  layouts: Object.entries(layouts),
  hasInstances,
});
const door = { door: 'a' };

it.each([
  ['the same charts', group(2, door), undefined],
  ['unknown charts', undefined, undefined],
  ['a further machine', group(2, { ...door, lamp: 'b' }), undefined],
  ['an older version and no instances', group(1, { door: 'b' }, false), undefined],
  ['an older version', group(1, door), 'version 1 of the machines instead of 2'],
  ['a newer version', group(3, door, false), 'version 3 of the machines instead of 2'],
  ['other states', group(2, { door: 'b' }, false), 'another chart for door'],
  ['a machine less', group(2, {}), 'no chart for door'],
])('judges a move to a group with %s', (_, destination, mismatch) => {
  expect(describeMismatch(group(2, door), destination)).toBe(mismatch);
});

it('lets a group without instances give its shards to newer charts', () => {
  expect(describeMismatch(group(1, door, false), group(2, {}))).toBeUndefined();
});

it('compares the context fields if both groups have recorded them', () => {
  const inUse = (fields?: Record<string, string[][]>) => {
    const store = Object.assign(emptyStore(), { charts: chartsWith(fields && { fields }) });
    put(store, 'm/k');
    return chartsInUse(store);
  };
  const [fee, none] = [{ '': [['fee']] }, { '': [] }];
  const mismatches = [fee, none, undefined].flatMap((it) => [
    describeMismatch(inUse(it), inUse(fee)),
    describeMismatch(inUse(fee), inUse(it)),
  ]);
  expect(mismatches.map(Boolean)).toEqual([false, false, true, true, false, false]);
});

it('tells whether a group has instances', () => {
  const store = Object.assign(emptyStore(), { charts: chartsWith() });
  expect(chartsInUse(store)!.hasInstances).toBe(false);
  put(store, 'm/k');
  expect(chartsInUse(store)!.hasInstances).toBe(true);
});
