import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sample } from '../../properties/search/fastCheckRuns.js';
import { checkLinearizable } from './checkLinearizable.js';
import type { Model } from './model.js';
import type { Operation } from './operation.js';

/** Returns some bits of a number, and flips them unless there are three. */
const plain: Model<number, readonly number[], number> = {
  initial: 0,
  step(state, bits, output) {
    const mask = bits.reduce((sum, bit) => sum | (1 << bit), 0);
    return output === undefined || output === (state & mask)
      ? state ^ (bits.length === 3 ? 0 : mask)
      : false;
  },
};
const withFootprints: typeof plain = {
  ...plain,
  footprint: (bits) => bits,
  isReadOnly: (bits) => bits.length === 3,
};

describe('a model with footprints and read-only operations', () => {
  it('gets the same verdicts as without them', () => {
    const operation = fc
      .record({
        input: fc.uniqueArray(fc.nat(3), { minLength: 1, maxLength: 3 }),
        called: fc.nat(6),
        ms: fc.nat(6),
        seen: fc.nat(15),
        outcome: fc.constantFrom('done' as const, 'done' as const, 'unknown' as const),
      })
      .map(({ input, called, ms, seen, outcome }) => {
        const output = input.reduce((sum, bit) => sum | (seen & (1 << bit)), 0);
        return { client: 0, input, called, returned: called + ms, output, outcome };
      });
    const verdicts = sample(fc.array(operation, { minLength: 3, maxLength: 7 }), {
      seed: 1,
      numRuns: 1_000,
    }).map((history) => {
      const { verdict } = checkLinearizable(history, plain);
      expect(checkLinearizable(history, withFootprints).verdict).toBe(verdict);
      return verdict;
    });
    expect(new Set(verdicts)).toEqual(new Set(['linearizable', 'violated']));
  });

  it('decides a history with many independent operations', () => {
    const history = Array.from({ length: 24 }, (_, bit): Operation<number[], number> => {
      const output = bit === 23 ? 1 << bit : 0;
      return { client: bit, input: [bit], called: 0, returned: 1, output, outcome: 'done' };
    });
    expect(checkLinearizable(history, plain, { states: 1_000 }).verdict).toBe('undecided');
    expect(checkLinearizable(history, withFootprints, { states: 1_000 }).verdict).toBe('violated');
  });
});
