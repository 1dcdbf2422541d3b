import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { runProperty, sample } from './fastCheckRuns.js';
import { schedules } from './schedules.js';

it.each([1, -7, 2 ** 31 + 5])('sample gives the values of fast-check for seed %d', async (seed) => {
  const options = { seed, numRuns: 12 };
  expect(sample(schedules(), options)).toEqual(await fc.sample(schedules(), options));
});

it('runProperty returns a shrunk failure, or a success', async () => {
  const isBelow = (limit: number) => fc.property(fc.nat(1_000), (number) => number < limit);
  const failure = { failed: true, counterexample: [123] };
  expect(await runProperty(isBelow(123), { seed: 1 })).toMatchObject(failure);
  expect(await runProperty(isBelow(1_001), { seed: 1 })).toMatchObject({ failed: false });
});
