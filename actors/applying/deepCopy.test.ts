import { expect, it } from 'vitest';
import { deepCopy } from './deepCopy.js';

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
