/** Tests state machines built from a reducer. */
import { describe, expect, it } from 'vitest';
import { deepCopy, fromReducer } from './fromReducer.js';
import type { AppliedEntry } from './stateMachine.js';

const entryAt = (index: number): AppliedEntry => ({
  index,
  term: 1,
  at: 1_000 * index,
  random: () => 0.5,
});

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: `at ${total}` }),
});

const shelf = fromReducer({
  initial: { books: [] as readonly string[] },
  apply: ({ books }, title: string, { index }: AppliedEntry) => {
    if (title === '') throw new Error('a book has a title');
    return { state: { books: [...books, `${title} ${index}`] }, result: books.length };
  },
});

describe('a reducer as a state machine', () => {
  it('returns the result for a command, and the state for a query', () => {
    const machine = counter('a');
    expect(machine.query!()).toBe(0);
    expect(machine.apply(41, entryAt(1))).toBe('at 0');
    expect(machine.apply(1, entryAt(2))).toBe('at 41');
    expect(machine.query!()).toBe(42);
  });

  it('starts from the initial state on every server', () => {
    const [a, b] = [shelf('a'), shelf('b')];
    a.apply('Ilias', entryAt(1));
    expect(b.query!()).toEqual({ books: [] });
    expect(shelf('a').query!()).toEqual({ books: [] });
  });

  describe('that mutates its state', () => {
    const list = fromReducer({
      initial: { items: ['first'] },
      apply(state, item: string) {
        state.items.push(item);
        return { state, result: state.items.length };
      },
    });

    it('gives each server its own copy of the initial state', () => {
      const [a, b] = [list('a'), list('b')];
      for (const machine of [a, b]) expect(machine.apply('second', entryAt(1))).toBe(2);
      expect(a.apply('third', entryAt(2))).toBe(3);
      expect(b.query!()).toEqual({ items: ['first', 'second'] });
      expect(list('c').query!()).toEqual({ items: ['first'] });
    });

    it('snapshots the state as of the call', () => {
      const machine = list('a');
      const snapshot = machine.snapshot();
      machine.apply('later', entryAt(1));
      machine.restore(snapshot);
      expect(machine.query!()).toEqual({ items: ['first'] });
    });
  });

  it('passes the entry to the reducer', () => {
    const machine = shelf('a');
    machine.apply('Ilias', entryAt(7));
    expect(machine.query!()).toEqual({ books: ['Ilias 7'] });
  });

  it('keeps its state when a command throws', () => {
    const machine = shelf('a');
    machine.apply('Ilias', entryAt(1));
    expect(() => machine.apply('', entryAt(2))).toThrow('a book has a title');
    expect(machine.query!()).toEqual({ books: ['Ilias 1'] });
  });

  it('restores a snapshot regardless of chunk boundaries', () => {
    const machine = shelf('a');
    machine.apply('Οδύσσεια', entryAt(1));
    const snapshot = [...machine.snapshot()];
    machine.apply('Ilias', entryAt(2));
    const bytes = Uint8Array.from(snapshot.flatMap((chunk) => [...chunk]));
    for (const splitAt of [0, 1, 12, bytes.length]) {
      const other = shelf('b');
      other.apply('gone', entryAt(1));
      other.restore([bytes.subarray(0, splitAt), bytes.subarray(splitAt)]);
      expect(other.query!()).toEqual({ books: ['Οδύσσεια 1'] });
    }
  });

  it('is not affected by commands applied before the snapshot is read', () => {
    const machine = shelf('a');
    machine.apply('Ilias', entryAt(1));
    const snapshot = machine.snapshot();
    machine.apply('Odyssee', entryAt(2));
    const other = shelf('b');
    other.restore(snapshot);
    expect(other.query!()).toEqual({ books: ['Ilias 1'] });
  });

  it('restores an undefined state', () => {
    const optionalState = fromReducer({
      initial: undefined as number | undefined,
      apply: (_state, to: number | undefined) => ({ state: to, result: to }),
    });
    const machine = optionalState('a');
    const snapshot = [...machine.snapshot()];
    machine.apply(1, entryAt(1));
    machine.restore(snapshot);
    expect(machine.query!()).toBeUndefined();
  });
});

it('returns an equal value that shares no mutable data', () => {
  const original = {
    list: [1, [2, { deep: true }]],
    map: new Map([['key', { of: 'map' }]]),
    set: new Set([1, 2]),
    bare: Object.assign(Object.create(null), { none: undefined }),
    ...JSON.parse('{ "__proto__": { "own": 1 } }'),
  };
  const copy = deepCopy(original);
  expect(copy).toEqual(original);
  expect(Object.keys(copy)).toEqual(Object.keys(original));
  copy.list.push(3);
  copy.list[1].push(3);
  copy.map.get('key')!.of = 'copy';
  copy.set.add(3);
  copy.bare.none = 1;
  expect([original.list.length, original.list[1].length]).toEqual([2, 2]);
  expect([original.map.get('key'), original.set.size]).toEqual([{ of: 'map' }, 2]);
  expect(original.bare.none).toBeUndefined();
});

it('preserves shared references and cycles', () => {
  const inner = { value: 1 };
  const original: Record<string, unknown> = { one: inner, other: inner };
  original['self'] = original;
  const copy = deepCopy(original);
  expect(copy['one']).toBe(copy['other']);
  expect(copy['one']).not.toBe(inner);
  expect(copy['self']).toBe(copy);
});

it('shares functions and class instances', () => {
  class Board {
    #cells = 9;
    get size() {
      return this.#cells;
    }
  }
  const [board, run] = [new Board(), () => 1];
  expect(deepCopy({ board, run })).toEqual({ board, run });
  expect(deepCopy({ board }).board.size).toBe(9);
  for (const value of [1, 'text', null, undefined]) expect(deepCopy(value)).toBe(value);
});
