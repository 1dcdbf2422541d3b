import { expect, it } from 'vitest';
import { fromReducer } from '../applying/fromReducer.js';
import { createCluster } from '../cluster.js';
import { copyValue } from './copyValue.js';

it.each([
  [{ a: [1] }],
  [Object.create(null)],
  [new Map([[1, {}]])],
  [new Set([1])],
  [new Date(1)],
  [Buffer.of(1)],
])('%o is copied with its class', (value) => {
  expect(copyValue({ value })).toStrictEqual({ value });
  expect(copyValue({ value }).value).not.toBe(value);
});

it('an object of another class and a circular value are left to the codec', () => {
  const circular: unknown[] = [];
  circular.push(circular, circular);
  for (const value of [new URL('a:b'), circular]) expect(copyValue(value)).toBe(value);
});

it('the result of a local query is not the state itself', async () => {
  const stateMachine = fromReducer({
    initial: [1],
    apply: (state) => ({ state, result: 0 }),
  });
  await using cluster = await createCluster({ servers: 1, stateMachine });
  (await cluster.query(undefined, { consistency: 'local' })).push(2);
  expect(await cluster.query(undefined)).toEqual([1]);
});

it('a copy fails with the error of a getter, and stops below 1,000 levels', () => {
  const broken = {
    get field() {
      return JSON.parse('{');
    },
  };
  expect(() => copyValue(broken)).toThrow(SyntaxError);
  const deepest: unknown = JSON.parse('['.repeat(1_001) + ']'.repeat(1_001));
  expect([deepest, [deepest]].map((value) => copyValue(value) === value)).toEqual([false, true]);
});

it('shares raw JSON, which a copy would turn into an ordinary object', () => {
  const id = JSON.rawJSON('12345678901234567891');
  expect(JSON.stringify(copyValue({ id }))).toBe('{"id":12345678901234567891}');
});
