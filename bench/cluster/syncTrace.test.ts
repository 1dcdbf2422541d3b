import { describe, expect, it } from 'vitest';
import {
  countSyncedWrites,
  flushesBetween,
  type Interval,
  parseFlushCounts,
  parseSyncs,
} from './syncTrace.js';

const noDescriptors = new Set<number>();

describe('parsing strace output', () => {
  it('finds the start and end of each sync', () => {
    const [sync] = parseSyncs(
      '77 1700000000.500000 fdatasync(9)       = 0 <0.002000>\n',
      noDescriptors,
    );
    expect(sync?.startMs).toBeCloseTo(1_700_000_000_500, 3);
    expect(sync?.endMs).toBeCloseTo(1_700_000_000_502, 3);
  });

  it('counts a sync once if another thread interrupts its line', () => {
    const trace = [
      '77 1700000000.500000 fsync(9 <unfinished ...>',
      '78 1700000000.500100 fdatasync(4)       = 0 <0.000300>',
      '77 1700000000.503000 <... fsync resumed>) = 0 <0.003000>',
    ].join('\n');
    const syncs = parseSyncs(trace, noDescriptors);
    expect(syncs.length).toBe(2);
    expect(syncs[1]?.startMs).toBeCloseTo(1_700_000_000_500, 3);
    expect(syncs[1]?.endMs).toBeCloseTo(1_700_000_000_503, 3);
  });

  it('counts writes only on O_DSYNC descriptors', () => {
    const trace = [
      '77 1700000000.500000 pwrite64(21, ""..., 512, 4096) = 512 <0.000200>',
      '78 1700000000.600000 pwrite64(22, ""..., 512, 4096) = 512 <0.000200>',
      '77 1700000000.700000 pwritev(21, [{iov_base=""..., iov_len=9}], 1, 0 <unfinished ...>',
      '78 1700000000.700100 pwritev(22, [{iov_base=""..., iov_len=9}], 1, 0 <unfinished ...>',
      '77 1700000000.700400 <... pwritev resumed>) = 9 <0.000400>',
      '78 1700000000.700500 <... pwritev resumed>) = 9 <0.000400>',
    ].join('\n');
    const syncs = parseSyncs(trace, new Set([21]));
    expect(syncs.map(({ endMs }) => Math.round(endMs * 10) / 10)).toEqual([
      1_700_000_000_500.2, 1_700_000_000_700.4,
    ]);
  });

  it('ignores failed calls and other lines', () => {
    const trace = [
      '77 1700000000.500000 fdatasync(9)       = -1 EIO (Input/output error) <0.002000>',
      '77 1700000000.600000 --- SIGURG {si_signo=SIGURG} ---',
      '77 1700000000.700000 +++ exited with 0 +++',
      '77 1700000000.800000 fdatasync(9 <detached ...>',
    ].join('\n');
    expect(parseSyncs(trace, noDescriptors)).toEqual([]);
  });
});

describe('a write that was synced on a majority', () => {
  const write: Interval = { startMs: 100, endMs: 110 };
  const within: Interval = { startMs: 102, endMs: 105 };
  const before: Interval = { startMs: 95, endMs: 105 };
  const after: Interval = { startMs: 105, endMs: 112 };

  it('had a sync between request and response on two of three servers', () => {
    expect(countSyncedWrites([write], [[within], [], [before, within]], 2)).toBe(1);
  });

  it('does not count syncs that began before the request or ended after the response', () => {
    expect(countSyncedWrites([write], [[within], [before], [after]], 2)).toBe(0);
  });

  it('does not count two syncs of the same server', () => {
    expect(countSyncedWrites([write], [[within, within], [], []], 2)).toBe(0);
  });
});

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
