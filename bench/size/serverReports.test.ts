import { describe, expect, it } from 'vitest';
import type { Status } from '../../actors/observing/status.js';
import {
  caughtUpMs,
  firstMatchingReportMs,
  type LoopSample,
  loopDelaysWithin,
  parseReports,
  peakMemoryWithin,
  reportLine,
  type ServerReport,
  wasLeaderThroughout,
} from './serverReports.js';

function report(atMs: number, status: Partial<Status>, samples: LoopSample[] = []): ServerReport {
  return { atMs, status: status as Status, rssBytes: atMs * 10, samples };
}

describe('the log of a server', () => {
  it('is parsed into reports, skipping other lines', () => {
    const reports = [report(1, { term: 2 }), report(2, { term: 3 })];
    const [first, second] = reports.map(reportLine);
    expect(parseReports(`${first}(node:1) a warning\n${second}`)).toEqual(reports);
  });

  it('may end in the middle of a line', () => {
    const line = reportLine(report(1, {}));
    expect(parseReports(line + line.slice(0, -2))).toEqual([report(1, {})]);
    expect(parseReports('')).toEqual([]);
  });
});

describe('the event-loop delay', () => {
  const sample = (atMs: number, delayMs: number, cpuMs = delayMs): LoopSample => ({
    atMs,
    delayMs,
    cpuMs,
  });

  it('includes a delay that began in the interval and ended after it', () => {
    const reports = [report(0, {}, [sample(9, 4), sample(20, 5)]), report(1, {}, [sample(60, 31)])];
    expect(loopDelaysWithin(reports, 10, 30).longestMs).toBe(31);
    expect(loopDelaysWithin(reports, 10, 28).longestMs).toBe(5);
    expect(loopDelaysWithin(reports, 61, 70)).toEqual({
      p99Ms: Number.NaN,
      longestMs: 0,
      longestOnCpuMs: 0,
    });
  });

  it('on CPU excludes time in which the process did not run', () => {
    const reports = [report(0, {}, [sample(10, 200, 30), sample(20, 40, 90)])];
    expect(loopDelaysWithin(reports, 0, 30)).toMatchObject({ longestMs: 200, longestOnCpuMs: 40 });
  });

  it('has a 99th percentile', () => {
    const samples = Array.from({ length: 100 }, (_, i) => sample(i, i + 1));
    expect(loopDelaysWithin([report(0, {}, samples)], 0, 200).p99Ms).toBe(99);
  });
});

describe('reports', () => {
  it('give the time at which a condition first held', () => {
    const reports = [report(5, { term: 1 }), report(6, { term: 2 }), report(7, { term: 2 })];
    expect(firstMatchingReportMs(reports, ({ term }) => term === 2)).toBe(6);
    expect(firstMatchingReportMs(reports, ({ term }) => term === 3)).toBeUndefined();
  });

  it('give the peak memory of an interval', () => {
    const reports = [report(5, {}), report(6, {}), report(7, {})];
    expect(peakMemoryWithin(reports, 4, 6)).toBe(60);
    expect(peakMemoryWithin(reports, 8, 9)).toBe(0);
  });
});

describe('a follower has caught up', () => {
  const leader = [report(10, { commitIndex: 100 }), report(20, { commitIndex: 200 })];

  it('when it has applied what its leader had committed before', () => {
    const follower = [
      report(15, { lastApplied: 99 }),
      report(18, { lastApplied: 100 }),
      report(25, { lastApplied: 200 }),
    ];
    expect(caughtUpMs(follower, leader)).toBe(18);
    expect(caughtUpMs(follower.slice(0, 1), leader)).toBeUndefined();
  });

  it('not before its leader has reported', () => {
    expect(caughtUpMs([report(9, { lastApplied: 500 })], leader)).toBeUndefined();
  });
});

describe('a server has led throughout', () => {
  const reports = [
    report(10, { role: 'follower', term: 1 }),
    report(20, { role: 'leader', term: 2 }),
    report(30, { role: 'leader', term: 2 }),
    report(40, { role: 'leader', term: 4 }),
  ];

  it('if it led in one term in every report of the interval', () => {
    expect(wasLeaderThroughout(reports, 20, 30)).toBe(true);
    expect(wasLeaderThroughout(reports, 10, 30)).toBe(false);
    expect(wasLeaderThroughout(reports, 20, 40)).toBe(false);
  });

  it('not if it has no report in the interval', () => {
    expect(wasLeaderThroughout(reports, 21, 29)).toBe(false);
  });
});
