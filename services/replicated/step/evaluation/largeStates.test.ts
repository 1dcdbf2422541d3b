import { types } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { pack, sharedValues, unpack } from '../../model/packing/pack.js';
import { withSharedObjects, withSharedPaths } from '../../model/packing/sharedObjects.js';
import { LargeStates } from './largeStates.js';

const lines = Array.from({ length: 130 }, (_, id) => ({ id, tags: [id] }));
const initial = JSON.stringify({ status: 'active', value: {}, context: { count: 0, lines } });

/** A change of a context. It may return fields for the result of its step. */
type Change = (context: any) => unknown;

/** Returns a function that steps one instance, through `cache` if there is one. */
function stepperOf(cache: LargeStates | undefined, address = 'm/k', first = initial) {
  let text = first;
  return (change: Change = () => {}) => {
    let isShared = false;
    const step = (state: any): any => {
      const context = unpack(state.context, '');
      isShared = types.isProxy(state.value);
      const result = { isChanged: true, effects: [], emitted: [], timers: [], started: [] };
      return {
        ...result,
        ...Object(change(context)),
        state: { ...state, context: pack(context, '') },
      };
    };
    const result =
      cache?.step(address, text, true, step) ?? step(withSharedObjects(JSON.parse(text)));
    text = result.text ?? JSON.stringify(withSharedPaths(result.state));
    const { state, emitted, timers, started, effects } = result;
    // Cloning fails for a shared value.
    const parts = structuredClone([text.trimEnd(), state, emitted, timers, started, effects]);
    return { isShared, seen: JSON.stringify(parts) };
  };
}

const quietly =
  (change: Change): Change =>
  (context) => {
    try {
      change(context);
    } catch {
      context.count = 'caught';
    }
  };

it.each<[string, boolean, Change]>([
  ['changes nothing', true, () => ({ isChanged: false })],
  ['replaces an item', true, (c) => (c.lines[129] = { id: -0, at: new Date(1) })],
  ['appends an item', true, (c) => c.lines.push({ id: 'new' })],
  ['removes the last item', true, (c) => c.lines.pop()],
  ['removes the first item', true, (c) => c.lines.shift()],
  ['repeats an item', true, (c) => (c.lines[129] = c.lines[0])],
  ['selects an item', true, (c) => (c.selected = c.lines[1])],
  [
    'passes items on',
    true,
    ({ lines: [line] }) => ({ emitted: [{ line }], timers: [{ line }], started: [{ line }] }),
  ],
  ['passes an item to the leader', false, (c) => ({ effects: [c.lines[0]] })],
  ['mutates an item', false, (c) => c.lines[0].tags.push(1)],
  ['catches a failed write', false, quietly((c) => c.lines[0].id++)],
  ['catches a failed clone', false, quietly((c) => structuredClone(c.lines[0]))],
])('a step that %s has the same result in the cache', (_, isShared, change) => {
  const inspect: Change = (c) =>
    (c.seen = [new Set([c.selected, ...c.lines]).size, types.isDate(c.lines.at(-1).at)]);
  const [cached, plain] = [stepperOf(new LargeStates()), stepperOf(undefined)];
  const changes = [undefined, change, inspect, change];
  const results = changes.map(cached);
  expect(results.map(({ seen }) => seen)).toEqual(changes.map((it) => plain(it).seen));
  expect(results.map((it) => it.isShared)).toEqual([false, isShared, isShared, isShared]);
});

it('a state that was replaced meanwhile is not taken from the cache', () => {
  const cache = new LargeStates();
  const step = stepperOf(cache);
  for (let n = 0; n < 2; n++) step((c) => c.count++);
  expect(stepperOf(cache)().seen).toBe(stepperOf(undefined)().seen);
});

it('the cache keeps the most recent 4 MiB of states', () => {
  const cache = new LargeStates();
  const step = (address: string, mebibytes: number) =>
    stepperOf(cache, address, initial.padEnd(mebibytes * 2 ** 20))().isShared;
  for (const address of 'abcde') step(address, 1);
  expect([step('b', 0), step('a', 1), step('b', 0), step('c', 0)]).toEqual([
    true,
    false,
    true,
    false,
  ]);
});

it('steps share the items of a list without looking each up, which ends with the step', () => {
  const [step, lists] = [stepperOf(new LargeStates()), [] as unknown[][]];
  const keep: Change = (c) => void lists.push(c.lines);
  for (let n = 0; n < 2; n++) step(keep);
  const lookUp = vi.spyOn(sharedValues, 'get');
  onTestFinished(() => lookUp.mockRestore());
  step(keep);
  expect([lists[2]![0] === lists[1]![0], lookUp.mock.calls.length < 20]).toEqual([true, true]);
  lookUp.mockClear();
  pack(lists[2], '');
  expect(lookUp).toHaveBeenCalledTimes(lines.length);
});
