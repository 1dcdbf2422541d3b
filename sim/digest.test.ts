import { describe, expect, it } from 'vitest';
import { Digest } from './digest.js';

function digestOf(...values: readonly (number | string)[]): string {
  const digest = new Digest();
  for (const value of values) {
    if (typeof value === 'number') digest.add(value);
    else digest.addText(value);
  }
  return digest.toString();
}

describe('a digest', () => {
  it('is 16 hexadecimal digits, the same for the same numbers', () => {
    expect(digestOf()).toMatch(/^[0-9a-f]{16}$/);
    expect(digestOf(1, 2, 3)).toBe(digestOf(1, 2, 3));
  });

  it('depends on the values, their order and their count', () => {
    const digests = [
      digestOf(),
      digestOf(0),
      digestOf(0, 0),
      digestOf(1),
      digestOf(1, 2),
      digestOf(2, 1),
      digestOf(-1),
      digestOf(1, 2, 0),
      digestOf(0, 1, 2),
    ];
    expect(new Set(digests).size).toBe(digests.length);
  });

  it('resolves sixteenths, the granularity of random delays', () => {
    expect(digestOf(1 + 1 / 16)).not.toBe(digestOf(1));
    expect(digestOf(1 + 1 / 64)).toBe(digestOf(1));
  });

  it('hashes text character by character', () => {
    expect(digestOf('ab')).toBe(digestOf('a', 'b'));
    expect(digestOf('ab')).not.toBe(digestOf('ba'));
    expect(digestOf('')).toBe(digestOf());
  });

  it('has no collisions among 20,000 similar inputs', () => {
    const digests = new Set<string>();
    for (let a = 0; a < 200; a++) for (let b = 0; b < 100; b++) digests.add(digestOf(7, a, b, 7));
    expect(digests.size).toBe(20_000);
  });

  it('depends on the first value, however many follow', () => {
    const zeros = Array<number>(10_000).fill(0);
    expect(digestOf(1, ...zeros)).not.toBe(digestOf(2, ...zeros));
  });
});
