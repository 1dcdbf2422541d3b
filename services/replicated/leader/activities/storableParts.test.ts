import { expect, it, onTestFinished } from 'vitest';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { unpack } from '../../model/packing/pack.js';
import { retryDelayMs } from '../../step/activity.js';
import { storablePartsOf } from './storableParts.js';

it('the storable parts of a result are its data, without cycles and the insides of classes', () => {
  class Row {
    id = 7;
    pool = { password: 'secret' };
  }
  const result: Record<string, unknown> = {
    rows: [new Row()],
    links: new Map([['self', new URL('https://shop.example/7')]]),
    at: new Date(5),
    nothing: null,
    broken: { toJSON: () => JSON.parse('{') },
  };
  result['self'] = result;
  expect(unpack(storablePartsOf(result), '')).toEqual({
    rows: [{ id: 7 }],
    links: new Map([['self', 'https://shop.example/7']]),
    at: new Date(5),
    nothing: null,
  });
});

it('an error sets the delay of the next attempt, but grants no further attempt', () => {
  const retry = { attempts: 2, delayMs: 10, delayMsMax: 20 };
  const delays = [90_000, 0, Number.NaN, -1, '5'].map((retryAfterMs) =>
    retryDelayMs(retry, 1, { retryAfterMs }),
  );
  expect(delays).toEqual([90_000, 0, 10, 10, 10]);
  expect(retryDelayMs(retry, 2, { retryAfterMs: 5 })).toBeUndefined();
});

it('a set keeps its storable parts, and an oversized list has none', () => {
  expect(storablePartsOf(new Set([{ id: 1, close() {} }]))).toEqual({ $set: [{ id: 1 }] });
  expect(storablePartsOf(['x'.repeat(2 ** 20)])).toBeUndefined();
});

it('a result that cannot be inspected has no storable parts', () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  expect(storablePartsOf(proxy)).toBeUndefined();
});

it('storable parts end at a depth of 20, and may have exactly the length of a state', () => {
  const nested = (depth: number, inner: unknown): unknown =>
    depth ? { a: nested(depth - 1, inner) } : inner;
  expect([20, 21].map((depth) => storablePartsOf(nested(depth, 1)))).toEqual([
    nested(20, 1),
    nested(20, {}),
  ]);
  onTestFinished(overrideLimits({ stateLengthMax: 14 }));
  expect(['x'.repeat(12), ['x'.repeat(11)], { a: 1, b: 234 }].map(storablePartsOf)).toEqual([
    'x'.repeat(12),
    undefined,
    { a: 1 },
  ]);
});

it('delays grow up to their limit, unless `when` declines', () => {
  const retry = { attempts: 9, delayMs: 10, factor: 3, delayMsMax: 50, when: JSON.parse };
  expect([1, 2, 3].map((failures) => retryDelayMs(retry, failures, 'true'))).toEqual([10, 30, 50]);
  expect(['false', '{'].map((error) => retryDelayMs(retry, 1, error))).toEqual([undefined, 10]);
});

it('a field of more than 100,000 values is dropped as a whole', () => {
  const byId = Object.assign([], { 40000000: 'row' });
  const [most, more] = [Array(99_999).fill(0), Array(100_000).fill(0)];
  expect(storablePartsOf({ byId, more, most, id: 7 })).toEqual({ most, id: 7 });
});

it('the fields that are kept of an oversized result stay below the limit', () => {
  onTestFinished(overrideLimits({ stateLengthMax: 14 }));
  expect(storablePartsOf({ a: 1, b: 2, c: 'too long' })).toEqual({ a: 1 });
});
