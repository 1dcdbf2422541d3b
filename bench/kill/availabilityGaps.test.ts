import { describe, expect, it } from 'vitest';
import { countsPerBin, gapMs, gapsWithin, longestGap } from './availabilityGaps.js';

describe('a gap', () => {
  it('reaches from one acknowledgement to the next', () => {
    expect(gapsWithin([10, 20, 50, 55], 0, 55, 20)).toEqual([{ fromMs: 20, toMs: 50 }]);
  });

  it('belongs to the interval in which it ends, and keeps its full length', () => {
    const acknowledged = [10, 95, 140];
    expect(longestGap(acknowledged, 100, 140)).toEqual({ fromMs: 95, toMs: 140 });
    expect(longestGap(acknowledged, 0, 100)).toEqual({ fromMs: 10, toMs: 95 });
  });

  it('that is still open lasts until the end of the interval', () => {
    expect(longestGap([10, 20], 0, 500)).toEqual({ fromMs: 20, toMs: 500 });
    expect(longestGap([], 100, 500)).toEqual({ fromMs: 100, toMs: 500 });
  });

  it('is empty in an empty interval', () => {
    expect(gapMs(longestGap([1, 5], 5, 5))).toBe(0);
  });

  it('is reported if it reaches the minimum length', () => {
    const gaps = gapsWithin([0, 100, 350, 400, 700], 0, 700, 200);
    expect(gaps.map(gapMs)).toEqual([250, 300]);
  });
});

describe('acknowledgements', () => {
  it('are counted per bin, and ignored outside the bins', () => {
    expect(countsPerBin([5, 11, 12, 29, 30, 41], 10, 10, 3)).toEqual([2, 1, 1]);
  });

  it('leave an empty bin where there are none', () => {
    expect(countsPerBin([11, 31], 10, 10, 3)).toEqual([1, 0, 1]);
  });
});
