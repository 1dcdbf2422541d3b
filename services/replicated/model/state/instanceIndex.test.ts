import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { emptyStore, put, stateJson } from '../../testSupport/stores.fixture.js';
import type { Instance } from './instance.js';
import { InstanceIndex, labelOf, SortedAddresses } from './instanceIndex.js';
import { headOf, resultStateOf } from './stateText.js';

function instanceIn(address: string, value: number): Instance {
  const text = JSON.stringify({ status: 'active', value: `${value}`, context: {} });
  return { address, text, release: 1, timers: [], activities: [] } as never;
}

it('the counts survive the removal of states that no instance is in', () => {
  const index = new InstanceIndex();
  for (const address of ['m/still', 'm/busy']) index.change(undefined, instanceIn(address, 0));
  for (let n = 0; n < 1_100; n++)
    index.change(instanceIn('m/busy', n), instanceIn('m/busy', n + 1));
  const counts = index.buckets().map(({ label, count }) => [JSON.parse(`${label}}`).value, count]);
  expect(counts).toEqual([
    ['0', 1],
    ['1100', 1],
  ]);
});

it('a sorted set matches a sorted list, as it grows and shrinks', () => {
  const set = new SortedAddresses();
  let model: string[] = [];
  for (const [round, removed] of [/^[1-6]/u, /7$/u, /./u, /^9/u].entries()) {
    const added = Array.from({ length: 700 }, (_, n) => `${(n * 37) % 700}-${round}${n % 10}`);
    for (const address of added) set.add(address);
    model = [...model, ...added].sort();
    expect([...set.from(model[100]!)].join()).toBe(model.slice(100).join());
    for (const address of model) if (removed.test(address)) set.remove(address);
    model = model.filter((address) => !removed.test(address));
    expect([...set.from('')].join()).toBe(model.join());
  }
});

it.each(['a', 'a",\\', { a: { b: '}],' }, c: 'd' }, {}])(
  'the label of the value %j leaves out the context',
  (value) => {
    const head = { status: 'active', value };
    for (const text of [stateJson({ a: [1, 2] }, value), JSON.stringify(head)])
      expect([`${labelOf(text)}}`, headOf(text)]).toEqual([JSON.stringify(head), head]);
  },
);

describe('an index of a field', () => {
  function setUp() {
    const store = emptyStore();
    store.indexFields(new Map([['m', ['user.id']]]));
    const set = (address: string, id: unknown, value?: string) =>
      put(store, address, { text: stateJson({ user: { id } }, value) });
    const find = (id: string, first = '') => [
      ...store.fieldIndex!.addresses(store.index.buckets(), 'user.id', id, first),
    ];
    return { store, index: store.fieldIndex!, set, find };
  }

  it('merges the states in the order of addresses, and follows changes', () => {
    const { store, index, set, find } = setUp();
    for (const [key, value] of ['da', 'ab', 'cb', 'ba']) set(`m/${key}`, 7, value);
    set('m/e', 77);
    set('m/f', null, 'c');
    set('other/a', 7);
    expect([find('7'), find('7', 'm/c')]).toEqual([
      ['m/a', 'm/b', 'm/c', 'm/d'],
      ['m/c', 'm/d'],
    ]);
    set('m/a', { $bigint: '77' }, 'b');
    set('m/b', undefined);
    expect([find('7'), find('77'), index.bytes > 200]).toEqual([
      ['m/c', 'm/d'],
      ['m/a', 'm/e'],
      true,
    ]);
    for (const each of Array.from(store.table.instances())) store.remove(each);
    expect(index.bytes).toBe(0);
  });

  it.each([
    [[], 'an array'],
    [{}, 'an object'],
    [{ $date: 1 }, 'a Date'],
  ])('reports %j until no instance has it', (id, kind) => {
    const { index, set } = setUp();
    for (const address of ['m/a', 'm/b']) set(address, id);
    set('m/a', 1);
    expect(index.problemOf('m', 'user.id', 'equality')).toContain(`holds ${kind}`);
    set('m/b', null);
    expect(index.problemOf('m', 'user.id', 'equality')).toBeUndefined();
  });
});

it('an empty bucket is dropped once the new ones exceed those in use by about 1,024', () => {
  const index = new InstanceIndex();
  let value = 0;
  while (value < 100) index.change(undefined, instanceIn(`m/${++value}`, value));
  const visit = (state: number) => {
    const instance = instanceIn('m/k', state);
    index.change(undefined, instance);
    const bucket = state === 0 ? index.buckets().at(-1) : undefined;
    index.change(instance, undefined);
    return bucket;
  };
  const areKept = [10, 930, 1_050, 80, 1_130].map((count) => {
    const before = visit(0);
    for (let n = 0; n < count; n++) visit(++value);
    return visit(0) === before;
  });
  expect(areKept).toEqual([true, false, true, false, false]);
});

it('an index of a field drops the set of a state that has no instance left', () => {
  const [store, add] = [emptyStore(), vi.spyOn(SortedAddresses.prototype, 'add')];
  onTestFinished(() => add.mockRestore());
  store.indexFields(new Map([['m', ['id']]]));
  const sets = ['a', 'b', 'a'].map((value) => {
    put(store, 'm/k', { text: stateJson({ id: 7 }, value) });
    return add.mock.contexts.at(-1);
  });
  expect(new Set(sets).size).toBe(3);
});

it('the label of a state does not depend on the one before, even if its context is a state', () => {
  const text = stateJson(JSON.parse(stateJson()));
  for (const value of [{}, 'a'.repeat(1 + '"context":'.length)]) labelOf(stateJson({}, value));
  expect(labelOf(text)).toBe('{"status":"active","value":"a"');
});

it('equal states share their head, in a cache of at most 1,024', () => {
  const head = headOf(stateJson(1));
  expect(headOf(stateJson(2))).toBe(head);
  for (let n = 0; n < 2_048; n++) headOf(stateJson({}, `${n}`));
  expect(headOf(stateJson(2))).not.toBe(head);
});

it.each([1_024, 1_025])('the state of a result is lazy only above 1 KiB: %i', (length) => {
  const state = resultStateOf(stateJson(7).padEnd(length));
  expect([state.context, 'toJSON' in state]).toEqual([7, length > 1_024]);
});
