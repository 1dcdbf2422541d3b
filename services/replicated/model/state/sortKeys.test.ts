import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { addressAt, numberKeyOf, positionOf, textKeyOf } from './sortKeys.js';

const compare = <T>(a: T, b: T): number => Number(a > b) - Number(a < b);
const small = fc.integer({ min: -120, max: 120 });

it.each<[string, fc.Arbitrary<number | bigint | string>]>([
  [
    'numbers',
    fc.oneof(
      fc.double({ noNaN: true }),
      small.map((n) => n / 10),
    ),
  ],
  ['bigints and integers', fc.oneof(fc.bigInt(), fc.maxSafeInteger(), small, small.map(BigInt))],
  [
    'texts',
    fc.string({ unit: fc.constantFrom('\0', '\x01', '\x02', 'a', '\uffff'), maxLength: 3 }),
  ],
])('positions sort like their %s', async (_, values) => {
  const positionFor = (value: number | bigint | string): string =>
    positionOf(typeof value === 'string' ? textKeyOf(value) : numberKeyOf(value)!, 'm/\0k');
  const property = fc.property(values, values, (a, b) => {
    expect(compare(positionFor(a), positionFor(b))).toBe(compare(a, b));
    expect(addressAt(positionFor(a))).toBe('m/\0k');
  });
  await fc.assert(property, { seed: 1, numRuns: 500 });
});
