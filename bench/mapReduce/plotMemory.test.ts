import { describe, expect, it } from 'vitest';
import { plotMemory } from './plotMemory.js';

const points = [1, 10, 2_000].map((megabytes) => ({ megabytes, workerMb: 100 + megabytes / 100 }));
const series = ['one app', 'other'].map((title) => ({ title, points }));
const text = plotMemory(series, 200);

describe('the plot of memory', () => {
  it('has a text alternative for screen readers', () => {
    expect(text).toContain('one app: 100 MB for 1 MB, 100 MB for 10 MB, 120 MB for 2 GB.');
    expect(text).toContain('role="img" aria-labelledby="title description"');
  });

  it('labels each app without overlaps', () => {
    const labels = text.matchAll(/class="name s\d" x="\d+" y="([\d.]+)"/gu);
    const [first, second] = Array.from(labels, ([, height]) => Number(height));
    expect(second! - first!).toBeGreaterThanOrEqual(18);
    expect(text.match(/class="series/gu)).toHaveLength(2);
  });

  it('is self-contained and has no invalid numbers', () => {
    expect(text).not.toMatch(/<script|href|url\(|@import|NaN|undefined|Infinity/u);
  });
});
