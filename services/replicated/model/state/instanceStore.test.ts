import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { slow } from '../../../../testSupport/sampling.js';
import {
  allShardsBut,
  emptyStore,
  put,
  putActivity,
  stateJson,
} from '../../testSupport/stores.fixture.js';
import type { Instance, Timer } from './instance.js';
import {
  checkpointOf,
  formatDigest,
  payloadDigestOf,
  textHashOf,
  withLargeMark,
} from './instance.js';
import { bytesOf, roughBytesOf } from './instanceBytes.js';
import { InstanceStore, InstanceTable, TimerQueue } from './instanceStore.js';
import { pageCount, pageIndexOf, shardCount } from './shardMapping.js';

function instance(address: string, timers: readonly Timer[]): Instance {
  return { address, timers } as Instance;
}

describe('TimerQueue', () => {
  it(
    'yields timers in deadline order after any sequence of arming and cancelling',
    slow,
    async () => {
      const step = fc.record({ key: fc.nat(4), dueMs: fc.nat(20), cancel: fc.nat(3) });
      await fc.assert(
        fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
          const queue = new TimerQueue();
          const instances = new Map<number, Instance>();
          steps.forEach(({ key, dueMs, cancel }, number) => {
            const before = instances.get(key);
            const kept = (before?.timers ?? []).filter((_, at) => at !== cancel);
            const timer = { id: undefined, dueMs, number, event: null };
            const after = instance(`${key}`, cancel === 0 ? kept : [...kept, timer]);
            queue.change(before, after);
            instances.set(key, after);
          });
          const expected = [...instances.values()]
            .flatMap(({ address, timers }) => timers.map((timer) => ({ address, timer })))
            .toSorted((a, b) => a.timer.dueMs - b.timer.dueMs || a.timer.number - b.timer.number);
          expect(queue.length).toBe(expected.length);
          for (const pending of expected) {
            expect(queue.earliest).toMatchObject(pending);
            const owner = instances.get(Number(pending.address))!;
            const after = instance(
              owner.address,
              owner.timers.filter((timer) => timer !== pending.timer),
            );
            queue.change(owner, after);
            instances.set(Number(pending.address), after);
          }
          expect(queue.earliest).toBeUndefined();
        }),
        { seed: 1, numRuns: 200 },
      );
    },
  );
});

const timerAt = (dueMs: number, number: number): Timer => ({
  id: undefined,
  dueMs,
  number,
  event: null,
});

/** Everything that a store derives from its instances. */
function derivedFrom(store: InstanceStore) {
  const { instanceCount, digest, heldBytes, heapBytes, backlogBytes, failed, activities, index } =
    store;
  return {
    sums: [instanceCount, digest, heldBytes, heapBytes, backlogBytes, store.finishedBytes],
    failed,
    timers: [...store.timerQueue.inOrder()].map(({ timer }) => timer),
    activities: new Set(activities.numbers()),
    workers: activities.byWorker,
    addresses: [...index.addresses.from('')],
    conditions: Object.values(index.byCondition).map((set) => [...set.from('')]),
    buckets: index
      .buckets()
      .map((bucket) => JSON.stringify(bucket))
      .sort(),
  };
}

it('the indexes and sums of a store depend only on its current instances', () => {
  const [dice, store, model] = [new Dice(1), emptyStore(), new Map<string, Instance>()];
  const fields = new Map([['m', ['note']]]);
  store.indexFields(fields);
  store.idle.lengthMax = 400;
  const onChange = (store.onChange = vi.fn());
  let number = 0;
  for (let round = 0; round < 60; round++) {
    const address = `m/${dice.between(0, 4)}`;
    const [before, { revision: version }] = [model.get(address), store];
    if (before && dice.oneIn(3)) {
      store.remove(before);
      model.delete(address);
    } else {
      const added = dice.list(0, 5, () => timerAt(dice.between(0, 20), ++number));
      model.set(
        address,
        put(store, address, {
          text: stateJson({ note: 'x'.repeat(dice.pick([1, 200])) }, dice.pick(['a', { b: 'c' }])),
          timers: [...(before?.timers.filter(() => dice.oneIn(2)) ?? []), ...added],
          activities: dice.list(0, 1, () => ({
            number: ++number,
            ...dice.pick([{ failures: 1 }, { claim: { worker: 'w' } }]),
          })),
          ...dice.pick([
            {},
            { release: 2 },
            { layout: 'b' },
            { failure: {} },
            { pause: { inbox: [{ event: '{}' }] } },
          ]),
        }),
      );
    }
    expect([store.revision, onChange.mock.calls[round]]).toEqual([version + 1, [address]]);
    if (round % 3 > 0) continue;
    const [rebuilt, all] = [emptyStore(), [...model.values()]];
    rebuilt.indexFields(fields);
    for (const each of all) rebuilt.put(each);
    const live = all.filter(({ pause }) => !pause);
    expect(derivedFrom(store)).toEqual({
      ...derivedFrom(rebuilt),
      failed: new Set(all.flatMap((each) => (each.failure ? each.address : []))),
      timers: live
        .flatMap(({ timers }) => timers)
        .sort((a, b) => a.dueMs - b.dueMs || a.number - b.number),
      addresses: [...model.keys()].sort(),
      conditions: [
        all.filter((each) => each.failure),
        live.filter((each) => !each.failure && each.activities[0]?.failures),
        all.filter((each) => each.pause),
      ].map((list) => list.map((each) => each.address).sort()),
    });
  }
});

const long = 'x'.repeat(1_000);

it.each<[string, object, number]>([
  ['state', { text: stateJson(long) }, 1_000],
  ['timer', { timers: [timerAt(0, 1)] }, 300],
  [
    'event of a timer',
    { timers: [{ ...timerAt(0, 1), event: long, ...payloadDigestOf(long) }] },
    2_300,
  ],
  ['activity', { activities: [{ number: 1 }] }, 300],
  ['checkpoint', { activities: [{ number: 1, checkpoint: checkpointOf(long) }] }, 2_300],
  ['failure', { failure: { event: long } }, 2_300],
  ['parent', { parent: { address: long } }, 1_000],
  ['inbox', { pause: { inbox: [{ event: long }] } }, 2_300],
])('the memory of an instance includes its %s', (_, fields, bytesMin) => {
  const store = emptyStore();
  const plainBytes = bytesOf(put(store, 'm/k'));
  const stored = put(store, 'm/k', fields);
  expect(store.heldBytes - plainBytes).toBeGreaterThanOrEqual(bytesMin);
  expect(store.heldBytes - plainBytes).toBeLessThan(bytesMin + 300);
  expect([bytesOf(stored), roughBytesOf(stored)]).toEqual([store.heldBytes, store.heldBytes]);
  store.histories.set('m/k', 'line\n');
  store.remove(stored);
  expect([store.bytes, bytesOf(undefined), roughBytesOf(undefined)]).toEqual([0, 0, 0]);
});

it('timers are due only while their shard is served', () => {
  const store = emptyStore();
  const seen = () => [
    store.hasDueTimer(4),
    store.hasDueTimer(5),
    store.servedHash === 0,
    store.servesAnyShard,
  ];
  put(store, 'm/k', { timers: [timerAt(5, 1)] });
  store.setServed(allShardsBut('m/k'));
  expect(seen()).toEqual([false, false, false, true]);
  store.setServed(() => false);
  put(store, 'm/k', { timers: [timerAt(5, 2)] });
  store.remove(put(store, 'm/other', { timers: [timerAt(1, 3)] }));
  expect(seen()).toEqual([false, false, false, false]);
  store.setServed(() => true);
  expect([seen(), store.earliestTimer()!.timer.number]).toEqual([[false, true, true, true], 2]);
});

it('counters rise to those of another group, and never fall', () => {
  const store = emptyStore();
  for (const n of [7, 3]) store.raiseCounters({ version: n, lastNumber: 2 * n });
  expect(store.counters).toMatchObject({ version: 7, lastNumber: 14 });
});

it('a scan by pages finds each instance once', () => {
  const store = emptyStore();
  for (const key of 'abc') put(store, `m/${key}`);
  const first = store.table.pagesFrom(0, 2);
  const all = [...store.table.instances()];
  expect([first.instances, store.table.pagesFrom(first.next!, 2)]).toEqual([
    all.slice(0, 2),
    { instances: all.slice(2) },
  ]);
});

it('a view inherits the backlog, the shards and the remaining activities of its base', () => {
  const base = emptyStore();
  for (const number of [1, 2]) putActivity(base, number);
  put(base, 'm/k', { pause: { inbox: [{ event: long }] } });
  base.setServed(allShardsBut('m/k'));
  const view = new InstanceStore(base.counters, base);
  view.get = (address) => (address === 'm/1' ? base.get(address) : undefined);
  expect([1, 2, 3].map((number) => view.activities.get(number))).toEqual([
    'm/1',
    undefined,
    undefined,
  ]);
  expect([view.backlogBytes, view.servedHash, view.isServed('m/k')]).toEqual([
    2_380,
    base.servedHash,
    false,
  ]);
});

it('an instance from a speculation is reused only if nothing about it has changed since', () => {
  const store = emptyStore();
  const known = put(store, 'm/k');
  const areReused = [
    {},
    { version: 2 },
    { release: 2 },
    { pause: { atMs: 0, inbox: [] } },
    { parent: { address: 'm/p', id: '' } },
  ].map((fields) => {
    const next = { ...known, lastNumber: 0, ...fields };
    return store.change(next, next.version, known) === known;
  });
  expect(areReused).toEqual([true, false, false, false, false]);
});

it('digests never change, because stored snapshots and other releases have them', () => {
  const timerWith = (event: string) => ({ ...timerAt(1, 1), event, ...payloadDigestOf(event) });
  const digests = [
    {},
    { release: 2, layout: 'b' },
    { timers: [198, 199].map((length) => timerWith('x'.repeat(length))) },
    { activities: [{ input: 1 }, { input: long, ...payloadDigestOf(long) }] },
    { activities: [{}, { checkpoint: checkpointOf(1) }] },
    { text: withLargeMark(stateJson('€'.repeat(20_000))) },
    { text: withLargeMark(stateJson(1), stateJson(1).length) },
  ].map((fields) => formatDigest(put(emptyStore(), 'm/k', fields).digest));
  expect(digests).toEqual([
    '4b77f8ac7c37c378',
    '922011deb92c134f',
    'a0f534bd995aaeb1',
    '89ed3f496083072d',
    '7c9756336def0b08',
    '80412b9efe6bc6b1',
    'f9111bcae5bbca5a',
  ]);
  const hashesAfter = ['a', 'b'].map(
    (letter) => [letter.repeat(9), 'short'].map((text) => textHashOf({ text } as Instance))[1],
  );
  expect(hashesAfter[0]).toBe(hashesAfter[1]);
  expect(['m/k', 'order/€'].map(pageIndexOf)).toEqual([3_522, 3_099]);
});

it('a table has readers only while a snapshot reads it', () => {
  const table = new InstanceTable();
  table.put(put(emptyStore(), 'm/k'));
  expect([
    Array.from(table.freeze().instances(), () => table.hasReaders),
    table.hasReaders,
  ]).toEqual([[true], false]);
});

it('actor systems begin with rules 4', () => {
  expect([3, 4].map((level) => emptyStore(level).hasActorSystems)).toEqual([false, true]);
});

it('removing an instance twice leaves the count and the digest of the others', () => {
  const [store, table] = [emptyStore(), new InstanceTable()];
  const [kept, removed] = [put(store, 'm/a'), put(store, 'm/b')];
  for (const each of [kept, removed]) table.put(each);
  for (let n = 0; n < 2; n++) table.remove(removed);
  expect([table.size, table.digest]).toEqual([1, kept.digest]);
});

it('a scan that fills up on the last page has no next page', () => {
  const store = emptyStore();
  for (let n = 0; store.instanceCount === 0; n++)
    if (pageIndexOf(`m/${n}`) === pageCount - 1) put(store, `m/${n}`);
  const { instances, next } = store.table.pagesFrom(0, 1);
  expect([instances.length, next]).toEqual([1, undefined]);
});

it('a store that serves one shard serves some, and one that serves all is like a new one', () => {
  const store = emptyStore();
  store.setServed((shard) => shard === 0);
  expect(store.servesAnyShard).toBe(true);
  store.setServed((shard) => shard < shardCount);
  expect(store.servedHash).toBe(emptyStore().servedHash);
});

it.each([1, 5])('an activity that begins beside %i others is the only change', (length) => {
  const store = emptyStore();
  const activities = Array.from({ length: length + 1 }, (_, number) => ({
    id: 'a',
    source: 'work',
    number,
  }));
  put(store, 'm/k', { activities: activities.slice(1) });
  store.activities.trackChanges();
  store.activities.takeChanges();
  put(store, 'm/k', { activities });
  expect(store.activities.takeChanges()).toEqual([0]);
});

it('compares the old and new timers of an instance in linear time', () => {
  const [queue, count] = [new TimerQueue(), 200];
  const timers = Array.from({ length: count }, (_, number) => ({ id: 't', number, dueMs: number }));
  const before = put(emptyStore(), 'm/k', { timers });
  const get = vi.fn((list: object, key: PropertyKey): unknown => Reflect.get(list, key));
  queue.change(undefined, before);
  queue.change(before, { ...before, timers: new Proxy<Timer[]>(before.timers.slice(1), { get }) });
  expect(get.mock.calls.length).toBeLessThan(20 * count);
});
