import { expect, it } from 'vitest';
import { maxOf, minOf, pushAll } from './arrays.js';

it('handles more values than a call can take as arguments', () => {
  const values = Array.from({ length: 500_000 }, (_, i) => ((i + 1_000) % 500_000) - 7);
  expect(() => Math.max(...values)).toThrow(RangeError);
  const target = [1];
  pushAll(target, values);
  expect([target.length, target[1], target.at(-1)]).toEqual([500_001, 993, 992]);
  expect([minOf(values), maxOf(values)]).toEqual([-7, 499_992]);
});

it('agrees with Math on no values and on NaN', () => {
  expect([minOf([]), maxOf([])]).toEqual([Math.min(), Math.max()]);
  expect([minOf([1, Number.NaN, 0]), maxOf([1, Number.NaN, 2])]).toEqual([Number.NaN, Number.NaN]);
});
