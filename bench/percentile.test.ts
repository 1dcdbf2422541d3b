import { describe, expect, it } from 'vitest';
import { median, percentile } from './percentile.js';

describe('the median', () => {
  it('is the value in the middle, whatever the order', () => {
    expect(median([9, 1, 5])).toBe(5);
    expect(median([3])).toBe(3);
  });

  it('is the mean of the two middle values if the count is even', () => {
    expect(median([4, 1, 3, 2])).toBe(2.5);
  });

  it('sorts numerically', () => {
    expect(median([10, 9, 100])).toBe(10);
  });

  it('does not modify its input', () => {
    const values = [3, 1, 2];
    median(values);
    expect(values).toEqual([3, 1, 2]);
  });

  it('throws for empty input', () => {
    expect(() => median([])).toThrow(RangeError);
  });
});

describe('a percentile', () => {
  const oneToHundred = Array.from({ length: 100 }, (_, i) => i + 1);

  it('is the smallest value that the given percentage does not exceed', () => {
    expect(percentile(oneToHundred, 50)).toBe(50);
    expect(percentile(oneToHundred, 99)).toBe(99);
    expect(percentile(oneToHundred, 100)).toBe(100);
    expect(percentile([7, 8], 99)).toBe(8);
  });

  it('is NaN for empty input', () => {
    expect(percentile([], 50)).toBeNaN();
  });
});
