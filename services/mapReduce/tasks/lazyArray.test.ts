import { expect, it } from 'vitest';
import { LazyArray, ValueStream } from './lazyArray.js';
import { groupPairs } from './mergeRuns.js';

type Use = (values: any) => unknown;

const entries = [
  { key: 'a', values: '3,1' },
  { key: 'a', values: '2' },
  { key: 'b', values: '7' },
];
const reduceWith = (use: Use): unknown[] =>
  Array.from(groupPairs(entries), ({ values }) => use(values));

it.each<Use>([
  (values) => values.length,
  (values) => [values[0], values[9], values.at(-1)],
  (values) => [values.length, ...values, ...values],
  (values) => values.sort() && [...values],
  (values) => [values.shift(), ...values],
  (values) => [(values[0] = 5), ...values],
  (values) => values.filter((n: number) => n > 1).length,
  (values) => values.map(String).join('+'),
  (values) => [values.length, values.map(String)],
  (values) => values.reduce((a: number, b: number) => a + b),
  (values) => `${values}`,
  (values) => JSON.stringify({ values }),
  (values) => [0].concat(values),
  (values) => Array.prototype.slice.call(values),
])('%s gives what it gives for an array', (use) => {
  expect(reduceWith(use)).toEqual([use([3, 1, 2]), use([7])]);
  expect(use(new LazyArray(new Set([3, 1, 2])))).toEqual(use([3, 1, 2]));
});

it.each<Use>([
  (values) => Math.max(...values) - Math.min(...values),
  (values) => [...values, values.length],
  (values) => [values.next(), values[0]],
  (values) => Array.from(values, () => [...values]),
  (values) => {
    const [first] = values;
    return [first, ...values];
  },
])('%s fails with the remedy', (use) => {
  expect(() => reduceWith(use)).toThrow('const all = [...values]');
});

it('a loop over the indexes fails with the remedy', () => {
  const indexes: string[] = [];
  const use: Use = (values) => {
    for (const index in values) indexes.push(index);
  };
  expect(() => reduceWith(use)).toThrow('use for...of');
});

it('a loop continues after `next`, and reads no more than it needs', () => {
  const use: Use = (values) => [values[Symbol.iterator]().next().value, [...values]];
  expect(reduceWith(use)).toEqual([
    [3, [1, 2]],
    [7, []],
  ]);
  const source = [1, 2, 3].values();
  const [first] = new ValueStream(source);
  expect([first, ...source]).toEqual([1, 2, 3]);
});
