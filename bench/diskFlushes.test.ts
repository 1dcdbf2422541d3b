import { describe, expect, it } from 'vitest';
import { flushesBetween, parseFlushCounts } from './diskFlushes.js';

describe('flush counts in /proc/diskstats', () => {
  it('are in the second to last column', () => {
    const diskstats = ' 254  0 vda 36 8 360 149 400 179 246 53 0 62 211 33 46 520 27 18200 62\n';
    expect(parseFlushCounts(diskstats)).toEqual(new Map([['vda', 18_200]]));
  });

  it('are missing if the kernel does not count them', () => {
    expect(parseFlushCounts(' 8 0 sda 1 2 3 4 5 6 7 8 9 10 11\n')).toEqual(new Map());
  });

  it('are compared per disk, and the largest increase counts', () => {
    const before = new Map(Object.entries({ sda: 900, sdb: 10 }));
    const after = new Map(Object.entries({ sda: 905, sdb: 60 }));
    expect(flushesBetween(before, after)).toBe(50);
    expect(flushesBetween(new Map(), new Map())).toBe(0);
  });
});
