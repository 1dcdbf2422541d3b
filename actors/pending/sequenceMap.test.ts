import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { SequenceMap } from './sequenceMap.js';

const step = fc.record({
  number: fc.oneof(fc.nat(12), fc.nat(900), fc.constant(2 ** 32), fc.constant(2 ** 50 + 70)),
  isTaken: fc.boolean(),
});

it('behaves like a Map, however far apart the keys are', slow, async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const [sequenceMap, map] = [
        new SequenceMap<{ at: number }>(),
        new Map<number, { at: number }>(),
      ];
      for (const [at, { number, isTaken }] of steps.entries()) {
        if (isTaken) {
          expect(sequenceMap.take(number)).toBe(map.get(number));
          map.delete(number);
        } else {
          sequenceMap.set(number, { at });
          map.set(number, sequenceMap.get(number)!);
        }
        expect(sequenceMap.size).toBe(map.size);
        const sorted = [...map].sort(([a], [b]) => a - b).map(([, value]) => value);
        expect(sequenceMap.all()).toEqual(sorted);
      }
      expect(sequenceMap.takeAll()).toHaveLength(map.size);
      expect(sequenceMap.all()).toEqual([]);
    }),
    { seed: 1, numRuns: 500 },
  );
});

it('keeps a long-lived entry while many others pass through', slow, () => {
  const sequenceMap = new SequenceMap<{ number: number }>();
  const longLived = { number: 0 };
  sequenceMap.set(0, longLived);
  for (let number = 1; number < 1e5; number++) {
    sequenceMap.set(number, { number });
    if (number > 64) expect(sequenceMap.take(number - 64)?.number).toBe(number - 64);
  }
  expect(sequenceMap.size).toBe(65);
  expect(sequenceMap.take(0)).toBe(longLived);
});

it('has no value for the next key, even if its ring is full', () => {
  const sequenceMap = new SequenceMap<object>();
  for (let key = 0; key <= 128; key++) {
    expect(sequenceMap.get(key)).toBeUndefined();
    sequenceMap.set(key, {});
  }
});

it('values that were all taken do not reappear under later keys', () => {
  const sequenceMap = new SequenceMap<{ key: number }>();
  for (const key of [0, 1, 2]) sequenceMap.set(key, { key });
  sequenceMap.takeAll();
  for (const key of [64, 66]) sequenceMap.set(key, { key });
  expect([sequenceMap.size, sequenceMap.all()]).toEqual([2, [{ key: 64 }, { key: 66 }]]);
});
