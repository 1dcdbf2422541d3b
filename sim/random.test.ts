import { describe, expect, it } from 'vitest';
import { slow } from '../testSupport/sampling.js';
import { draw, isWithinPercent, purposes, serverRandom, withSeedSalt } from './random.js';

const sampleSize = 10_000;
const numbers = Array.from({ length: sampleSize }, (_, i) => i);

describe('a draw', () => {
  it('is the same for the same seed and purpose, regardless of the order of draws', () => {
    const forwards = numbers.map((i) => draw(1, purposes.latency, 2, i));
    const backwards = numbers.toReversed().map((i) => draw(1, purposes.latency, 2, i));
    expect(backwards.toReversed()).toEqual(forwards);
  });

  it('differs for a different seed, purpose, link or number', () => {
    const draws = new Set<number>();
    for (const i of numbers.slice(0, 1_000)) {
      draws.add(draw(1, purposes.latency, 2, i));
      draws.add(draw(2, purposes.latency, 2, i));
      draws.add(draw(1, purposes.loss, 2, i));
      draws.add(draw(1, purposes.latency, 3, i));
      draws.add(draw(1, purposes.latency, 2, i, 1));
    }
    // 5,000 random 32-bit values collide with a probability of about 0.3 %.
    expect(draws.size).toBe(5_000);
  });

  it('is a 32-bit integer with each bit set half of the time', slow, () => {
    const setBitCounts = Array<number>(32).fill(0);
    for (const i of numbers) {
      const drawn = draw(7, purposes.disk, 0, i);
      expect(drawn).toBe(drawn >>> 0);
      for (let bit = 0; bit < 32; bit++) setBitCounts[bit]! += (drawn >>> bit) & 1;
    }
    // Each bit is expected 5,000 times in 10,000 draws; five standard deviations are 250.
    for (const count of setBitCounts) expect(Math.abs(count - sampleSize / 2)).toBeLessThan(250);
  });

  it('is independent of the previous draw', () => {
    let repeats = 0;
    const lowBits = numbers.map((i) => draw(7, purposes.latency, 0, i) % 16);
    for (const i of numbers.slice(1)) if (lowBits[i] === lowBits[i - 1]) repeats++;
    expect(Math.abs(repeats - sampleSize / 16)).toBeLessThan(125);
  });
});

describe('happens', () => {
  it('is true for the given percentage of draws', () => {
    for (const percent of [0, 0.5, 1, 30, 60, 100]) {
      const happened = numbers.filter((i) =>
        isWithinPercent(percent, draw(3, purposes.loss, 1, i)),
      ).length;
      const expected = (sampleSize * percent) / 100;
      const deviation = Math.sqrt(expected * (1 - percent / 100));
      expect(Math.abs(happened - expected)).toBeLessThanOrEqual(5 * deviation);
    }
  });
});

describe('serverRandom', () => {
  it('keeps the draws for different purposes independent', () => {
    const [quiet, busy] = [serverRandom(1, 2), serverRandom(1, 2)];
    const expected = [1, 2, 3].map(() => quiet.integer(1_000, 'timer.election'));
    const interleaved = [1, 2, 3].map(() => {
      busy.integer(1_000, 'storeId');
      return busy.integer(1_000, 'timer.election');
    });
    expect(interleaved).toEqual(expected);
    expect(new Set(expected).size).toBe(3);
  });

  it('differs between servers and between seeds', () => {
    const first = (seed: number, server: number) =>
      serverRandom(seed, server).integer(2 ** 30, 'timer.election');
    expect(new Set([first(1, 1), first(1, 2), first(2, 1), first(2, 2)]).size).toBe(4);
  });

  it('returns every integer below its bound, and no other', () => {
    const random = serverRandom(1, 1);
    const drawn = new Set(numbers.map(() => random.integer(7, 'proof')));
    expect(drawn).toEqual(new Set([0, 1, 2, 3, 4, 5, 6]));
  });
});

describe('a seed salt', () => {
  const drawn = () => numbers.slice(0, 20).map((n) => draw(1, purposes.latency, 1, n));

  it('changes the draws for each future, and only while it is set', () => {
    const before = drawn();
    const [first, second] = [1, 2].map((future) => withSeedSalt(future, drawn));
    expect(first).not.toEqual(before);
    expect(second).not.toEqual(before);
    expect(second).not.toEqual(first);
    expect(withSeedSalt(1, drawn)).toEqual(first);
    expect(withSeedSalt(0, drawn)).toEqual(before);
    expect(drawn()).toEqual(before);
  });

  it('is reset when the callback throws', () => {
    const before = drawn();
    const fail = () => {
      throw new Error('no');
    };
    expect(() => withSeedSalt(3, fail)).toThrow('no');
    expect(drawn()).toEqual(before);
  });
});
