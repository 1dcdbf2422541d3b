import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Numbered } from './numbered.js';

const step = fc.record({
  number: fc.oneof(fc.nat(12), fc.nat(900), fc.constant(2 ** 32), fc.constant(2 ** 50 + 70)),
  isTaken: fc.boolean(),
});

it('behaves like a Map, however far apart the keys are', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const [numbered, map] = [new Numbered<{ at: number }>(), new Map<number, { at: number }>()];
      for (const [at, { number, isTaken }] of steps.entries()) {
        if (isTaken) {
          expect(numbered.take(number)).toBe(map.get(number));
          map.delete(number);
        } else {
          numbered.set(number, { at });
          map.set(number, numbered.get(number)!);
        }
        expect(numbered.size).toBe(map.size);
        const sorted = [...map].sort(([a], [b]) => a - b).map(([, what]) => what);
        expect(numbered.all()).toEqual(sorted);
      }
      expect(numbered.takeAll()).toHaveLength(map.size);
      expect(numbered.all()).toEqual([]);
    }),
    { seed: 1, numRuns: 500 },
  );
});

it('keeps a long-lived entry while many others pass through', () => {
  const numbered = new Numbered<{ number: number }>();
  const waiting = { number: 0 };
  numbered.set(0, waiting);
  for (let number = 1; number < 1e5; number++) {
    numbered.set(number, { number });
    if (number > 64) expect(numbered.take(number - 64)?.number).toBe(number - 64);
  }
  expect(numbered.size).toBe(65);
  expect(numbered.take(0)).toBe(waiting);
});
