import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { MalformedDataError } from '../../platform/redis/protocol/fields.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { Keyspace } from './keyspace.js';
import { writeKvSnapshot } from './kvSnapshot.js';
import { noExpiry } from './record.js';
import { dropSlots, exportSlots, fitSlots, importSlots } from './slotTransfer.js';

const span = (text: string) => ({ bytes: latin1Bytes(text), start: 0, end: text.length });
const bytesOf = (keyspace: Keyspace) => Buffer.concat([...writeKvSnapshot(keyspace.freeze())]);

interface KeyBatch {
  readonly first: number;
  readonly tag: string;
  readonly count: number;
  readonly size: number;
  readonly expiresAt: number;
}

const keyBatch: fc.Arbitrary<KeyBatch> = fc.record({
  first: fc.nat(5_000),
  // Some keys share a slot, so that leaves are split.
  tag: fc.constantFrom('', '{a}', '{b}'),
  count: fc.constantFrom(1, 30, 900),
  size: fc.constantFrom(0, 100, 5_000),
  expiresAt: fc.constantFrom(noExpiry, noExpiry, 5, 50),
});
const range = fc.tuple(fc.nat(slotCount - 1), fc.nat(slotCount - 1));

function put(keyspaces: readonly Keyspace[], batches: readonly KeyBatch[]) {
  for (const { first, tag, count, size, expiresAt } of batches) {
    const value = span('x'.repeat(size));
    for (let number = first; number < first + count; number++) {
      for (const keyspace of keyspaces) keyspace.put(span(tag + number), value, 7, expiresAt);
    }
  }
}

it('imports migrated records as if each were put individually', slow, async () => {
  const run = fc.property(
    fc.array(keyBatch, { maxLength: 4 }),
    fc.array(keyBatch, { maxLength: 4 }),
    range,
    fc.constantFrom(1, 3_000, 200_000, 2_000_000),
    fc.constantFrom(9, 2 ** 45 + 9),
    (migrated, existing, [slotA, slotB], bytesMax, version) => {
      const [source, destination, expected] = [new Keyspace(), new Keyspace(), new Keyspace()];
      const slots = { first: Math.min(slotA, slotB), last: Math.max(slotA, slotB) };
      put([source], migrated);
      put([destination, expected], existing);
      for (const keyspace of [destination, expected]) {
        dropSlots(keyspace, slots);
        keyspace.advance(10);
        keyspace.freeze();
      }
      for (let from: Uint8Array | undefined; ;) {
        const { piece: chunk, next } = exportSlots(source, slots, from, bytesMax);
        importSlots(destination, chunk, version);
        if (next === undefined) break;
        from = next;
      }
      const { begin, end } = { begin: slots.first * 2 ** 16, end: (slots.last + 1) * 2 ** 16 };
      for (const [key, hash] of source.keysFrom(begin)) {
        if (hash >= end) break;
        const item = source.get(key)!;
        expected.put(key, item, version, item.expiresAt);
      }
      expect(bytesOf(destination).equals(bytesOf(expected))).toBe(true);
      expect([destination.expiringCount, destination.dueMs]).toEqual([
        expected.expiringCount,
        expected.dueMs,
      ]);
    },
  );
  await fc.assert(run, { seed: 1, numRuns: 60 });
});

const allSlots = { first: 0, last: slotCount - 1 };

it('rejects a truncated chunk without changing the keyspace', () => {
  const [source, destination] = [new Keyspace(), new Keyspace()];
  source.put(span('key'), span('x'.repeat(200)), 7, 1_000);
  const { piece: chunk } = exportSlots(source, allSlots, undefined, 1_000);
  for (let length = 1; length < chunk.length; length++) {
    const truncated = Uint8Array.of(...chunk, ...chunk.subarray(0, length));
    expect(() => importSlots(destination, truncated, 9)).toThrow(MalformedDataError);
  }
  expect(destination.size).toBe(0);
});

it.each([100, 5_000])('fits a range of slots with %i-byte values to the requested size', (size) => {
  const source = new Keyspace();
  put([source], [{ first: 0, tag: '', count: 5_000, size, expiresAt: noExpiry }]);
  const last = fitSlots(source, { ...allSlots, first: 5 }, 200_000);
  const { piece: chunk } = exportSlots(source, { first: 5, last }, undefined, 1e9);
  expect(chunk.length / 200_000).toBeCloseTo(1, 1);
  expect(fitSlots(source, { first: 5, last: 70 }, 1e9)).toBe(70);
});
