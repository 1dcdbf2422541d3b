import { expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { definitionOf, replicate } from '../../replicate.js';
import { InstanceViews } from '../instanceViews.js';
import { type ScanQuery, scanInstances } from './scanInstances.js';

/** Stores the instances `m/0`, `m/1` and so on, with these contexts and states of this length. */
function setUp(contexts: readonly object[], options: object = {}, length = 0) {
  const views = new InstanceViews(definitionOf(replicate({ m: createMachine({}) }, options)));
  const store = Object.assign(views.store, { machinesVersion: 1, semanticsLevel: newestSemantics });
  for (const [n, context] of contexts.entries()) {
    const text = JSON.stringify({ status: 'active', value: {}, context }).padEnd(length);
    store.change({
      address: `m/${n}`,
      text,
      timers: [],
      activities: [],
      release: 1,
      lastNumber: 0,
    });
  }
  const scan = (query: Partial<ScanQuery> = {}) => scanInstances(views, { scan: 'list', ...query });
  return { views, store, scan, get: vi.spyOn(store, 'get') };
}

it.each([
  ['number of instances', { limit: 1 }, 0],
  ['length', {}, 1024 * 1024],
  ['work', { machine: 'm', context: { a: 1 } }, 9_999 * 200],
])('a scan ends as soon as it reaches its limit on the %s', (_, query, length) => {
  expect(setUp([{}, {}], {}, length).scan(query).next).toBe('m/0');
});

it('a plain count, and a list of a state without instances, read no instance', () => {
  const { scan, get } = setUp([{}, {}]);
  expect(scan({ scan: 'count' }).counts).toMatchObject([{ count: 2 }]);
  expect([scan({ state: 'other' }).instances, get.mock.calls]).toEqual([[], []]);
  expect(scan({ scan: 'count', after: 'm/0' }).counts).toMatchObject([{ count: 1 }]);
});

it.each([
  [10_000, 0],
  [10_001, 1],
])('a count beside %i instances of other shards reads %i of its own', (length, readCount) => {
  const { store, scan, get } = setUp([{}]);
  const other = { ...store.get('m/0'), address: 'other/k' };
  const others = Array.from({ length }, () => other);
  vi.spyOn(store.table, 'instancesOfShard').mockReturnValueOnce(others as never);
  get.mockClear();
  scan({ scan: 'count', machine: 'm', shards: [shardOfAddress('m/0')] });
  expect(get).toHaveBeenCalledTimes(readCount);
});

it.each([[['a', 'b']], [['b', 'a']]])('a scan takes the more selective of the indexes %j', (m) => {
  const { scan, get } = setUp(
    [1, 2, 3].map((b) => ({ a: 1, b })),
    { indexes: { m } },
  );
  scan({ machine: 'm', context: { a: 1, b: 2 } });
  expect(get.mock.calls).toEqual([['m/1']]);
});

it.each([{}, { m: ['a'] }])(
  'a scan with the indexes %j warns of a field with an array',
  (indexes) => {
    const { scan } = setUp([{ a: [] }], { indexes });
    expect(scan({ machine: 'm', context: { a: 1 } }).warning).toContain('holds an array');
  },
);

it('a sorted page reads only its own instances, or those that a rare value selects', () => {
  const contexts = Array.from({ length: 1_200 }, (_, a) => ({ a, b: a < 3 }));
  const { scan, get } = setUp(contexts, { indexes: { m: ['a', 'b'] } });
  const query = { machine: 'm', sort: { path: 'a', isDescending: true }, limit: 600 };
  scan({ ...query, after: scan(query).next });
  expect(get.mock.calls.flat()).toEqual(contexts.map(({ a }) => `m/${a}`).toReversed());
  get.mockClear();
  scan({ ...query, context: { b: true }, limit: 1 });
  expect(get.mock.calls.flat()).toEqual(['m/0', 'm/1', 'm/2', 'm/2']);
});

it('a scan reports no migration during an edit within one version', () => {
  const { store, scan } = setUp([{}]);
  store.upgradedFrom = 1;
  expect(scan().isMigrating).toBeUndefined();
});

it('a scan previews migrations for 10 ms, unless it is asked for the stored states', () => {
  const migrate = (old: object) => ({ ...old, context: { isNew: true } });
  const { views, store, scan } = setUp([{}, {}, {}], { version: 2, migrate });
  Object.assign(store, { machinesVersion: 2, upgradedFrom: 1 });
  let nowMs = 0;
  Object.assign(views, { nowMs: () => (nowMs += 10) });
  const contextsOf = (isStored: boolean) =>
    scan({ isStored }).instances.map(({ snapshot }) => snapshot!.context);
  expect(contextsOf(false)).toEqual([{ isNew: true }, { isNew: true }]);
  expect(contextsOf(true)).toEqual([{}, {}, {}]);
});
