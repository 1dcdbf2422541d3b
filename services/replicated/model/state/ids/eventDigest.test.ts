import { expect, it } from 'vitest';
import { digestOfEvents, isOtherEvent } from './eventDigest.js';

const digestOf = (event: object, version = 1) => digestOfEvents([event as never], version);

it('ignores the order of fields, at any depth', () => {
  expect(digestOf({ type: 'pay', card: { last: 4, brand: 'v' } })).toEqual(
    digestOf({ card: { brand: 'v', last: 4 }, type: 'pay' }),
  );
});

it('tells values, their types and their places apart', () => {
  const values = [1, '1', 2, null, 'null', true, '', [], {}, [[]], [1, 2], [2, 1], { 0: 1, 1: 2 }];
  const swapped = [{ a: 1, b: 2 }, { a: 2, b: 1 }, { a: { b: 1 } }, { b: { a: 1 } }, { ab: 1 }];
  const events = [...values, ...swapped].map((value) => ({ type: 'set', value }));
  expect(new Set(events.map((event) => digestOf(event).hash)).size).toBe(events.length);
});

it('keeps its value, because snapshots hold it', () => {
  expect(digestOf({ type: 'pay', cents: [5, null] }, 257)).toMatchInlineSnapshot(`
    {
      "hash": 1857233995,
      "version": 1,
    }
  `);
});

it('takes an event of another version, or a receipt without a digest, for the same event', () => {
  const second = digestOf({ type: 'b' });
  const firsts = [digestOf({ type: 'a' }), digestOf({ type: 'a' }, 2), undefined, second];
  expect(firsts.map((first) => isOtherEvent(first, second))).toEqual([true, false, false, false]);
});
