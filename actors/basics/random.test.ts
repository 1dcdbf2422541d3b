import { describe, expect, it } from 'vitest';
import { systemRandom } from './random.js';

describe('systemRandom', () => {
  it('returns every integer from 0 up to, but excluding, the bound', () => {
    const random = systemRandom();
    const drawn = Array.from({ length: 1_000 }, () => random.integer(4, 'proof'));
    expect(new Set(drawn)).toEqual(new Set([0, 1, 2, 3]));
  });

  it('returns 0 for a bound of 1', () => {
    expect(systemRandom().integer(1, 'proof')).toBe(0);
  });
});
