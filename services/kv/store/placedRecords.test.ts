import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { slotCount } from './keySlot.js';
import { Keyspace } from './keyspace.js';
import { writeSnapshot } from './kvSnapshot.js';
import { latin1Bytes } from './latin1.js';
import { MalformedPieces } from './pieces.js';
import { never } from './record.js';
import { dropSlots, fitSlots, giveSlots, takeSlots } from './slots.js';

const span = (text: string) => ({ bytes: latin1Bytes(text), start: 0, end: text.length });
const bytesOf = (keyspace: Keyspace) => Buffer.concat([...writeSnapshot(keyspace.freeze())]);

interface Some {
  readonly first: number;
  readonly tag: string;
  readonly count: number;
  readonly size: number;
  readonly expiresAt: number;
}

const some: fc.Arbitrary<Some> = fc.record({
  first: fc.nat(5_000),
  // Some keys share a slot, so that leaves are split.
  tag: fc.constantFrom('', '{a}', '{b}'),
  count: fc.constantFrom(1, 30, 900),
  size: fc.constantFrom(0, 100, 5_000),
  expiresAt: fc.constantFrom(never, never, 5, 50),
});
const range = fc.tuple(fc.nat(slotCount - 1), fc.nat(slotCount - 1));

function put(keyspaces: readonly Keyspace[], groups: readonly Some[]) {
  for (const { first, tag, count, size, expiresAt } of groups) {
    const value = span('x'.repeat(size));
    for (let number = first; number < first + count; number++) {
      for (const keyspace of keyspaces) keyspace.put(span(tag + number), value, 7, expiresAt);
    }
  }
}

it('imports migrated records as if each were put individually', () => {
  const run = fc.property(
    fc.array(some, { maxLength: 4 }),
    fc.array(some, { maxLength: 4 }),
    range,
    fc.constantFrom(1, 3_000, 200_000, 2_000_000),
    fc.constantFrom(9, 2 ** 45 + 9),
    (given, others, [one, other], bytesMax, version) => {
      const [giver, taker, expected] = [new Keyspace(), new Keyspace(), new Keyspace()];
      const slots = { first: Math.min(one, other), last: Math.max(one, other) };
      put([giver], given);
      put([taker, expected], others);
      for (const keyspace of [taker, expected]) {
        dropSlots(keyspace, slots);
        keyspace.advance(10);
        keyspace.freeze();
      }
      for (let from: Uint8Array | undefined; ; ) {
        const { piece, next } = giveSlots(giver, slots, from, bytesMax);
        takeSlots(taker, piece, version);
        if (next === undefined) break;
        from = next;
      }
      const { begin, end } = { begin: slots.first * 2 ** 16, end: (slots.last + 1) * 2 ** 16 };
      giver.visit(begin, (key, place) => {
        if (place >= end) return false;
        const item = giver.get(key)!;
        expected.put(key, item, version, item.expiresAt);
        return true;
      });
      expect(bytesOf(taker).equals(bytesOf(expected))).toBe(true);
      expect([taker.expiringSize, taker.dueMs]).toEqual([expected.expiringSize, expected.dueMs]);
    },
  );
  fc.assert(run, { seed: 1, numRuns: 60 });
});

const all = { first: 0, last: slotCount - 1 };

it('rejects a truncated chunk without changing the keyspace', () => {
  const [giver, taker] = [new Keyspace(), new Keyspace()];
  giver.put(span('key'), span('x'.repeat(200)), 7, 1_000);
  const { piece } = giveSlots(giver, all, undefined, 1_000);
  for (let length = 1; length < piece.length; length++) {
    const cut = Uint8Array.of(...piece, ...piece.subarray(0, length));
    expect(() => takeSlots(taker, cut, 9)).toThrow(MalformedPieces);
  }
  expect(taker.size).toBe(0);
});

it.each([100, 5_000])('fits a range of slots with %i-byte values to the requested size', (size) => {
  const giver = new Keyspace();
  put([giver], [{ first: 0, tag: '', count: 5_000, size, expiresAt: never }]);
  const last = fitSlots(giver, { ...all, first: 5 }, 200_000);
  const { piece } = giveSlots(giver, { first: 5, last }, undefined, 1e9);
  expect(piece.length / 200_000).toBeCloseTo(1, 1);
  expect(fitSlots(giver, { first: 5, last: 70 }, 1e9)).toBe(70);
});
