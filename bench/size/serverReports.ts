/**
 * Defines and analyzes the JSON reports that a server of the size benchmarks prints. Times are in
 * ms since the Unix epoch, so they are comparable between processes.
 */
import type { Status } from '../../actors/observing/status.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { percentile } from '../percentile.js';

/** Interval at which a server samples its event-loop delay. */
export const samplePeriodMs = 5;

export interface LoopSample {
  readonly atMs: number;
  readonly delayMs: number;
  /** CPU time of all threads since the previous sample. */
  readonly cpuMs: number;
}

/** The server's status, and the samples since its previous report. */
export interface ServerReport {
  readonly atMs: number;
  readonly status: Status;
  readonly rssBytes: number;
  readonly samples: readonly LoopSample[];
}

type Reports = readonly ServerReport[];

export function epochMs(): number {
  return performance.timeOrigin + performance.now();
}

export function reportLine(report: ServerReport): string {
  return `${JSON.stringify(report)}\n`;
}

/** Parses the reports in a log, skipping other lines and an incomplete last line. */
export function parseReports(text: string): ServerReport[] {
  return text
    .split('\n')
    .slice(0, -1)
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as ServerReport);
}

/** Statistics of the event-loop delay, in ms. */
export interface LoopDelays {
  readonly p99Ms: number;
  readonly longestMs: number;
  /** The longest delay, not counting time in which the process was descheduled. */
  readonly longestOnCpuMs: number;
}

/** Returns the statistics of the delays that overlap [fromMs, toMs]. */
export function loopDelaysWithin(reports: Reports, fromMs: number, toMs: number): LoopDelays {
  const inRange = reports
    .flatMap(({ samples }) => samples)
    .filter(({ atMs, delayMs }) => atMs >= fromMs && atMs - delayMs <= toMs);
  const sorted = Float64Array.from(inRange, ({ delayMs }) => delayMs).sort();
  const onCpuDelays = inRange.map(({ delayMs, cpuMs }) => Math.min(delayMs, cpuMs));
  return {
    p99Ms: percentile(sorted, 99),
    longestMs: sorted.at(-1) ?? 0,
    longestOnCpuMs: onCpuDelays.reduce((longest, ms) => Math.max(longest, ms), 0),
  };
}

export function firstMatchingReportMs(
  reports: Reports,
  predicate: (status: Status) => boolean,
): number | undefined {
  return reports.find(({ status }) => predicate(status))?.atMs;
}

/** Returns the peak resident memory in [fromMs, toMs], in bytes. */
export function peakMemoryWithin(reports: Reports, fromMs: number, toMs: number): number {
  const inRange = reports.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
  return maxOf([0, ...inRange.map(({ rssBytes }) => rssBytes)]);
}

/** Returns the time at which a follower first caught up with its leader's commit index, if ever. */
export function caughtUpMs(follower: Reports, leader: Reports): number | undefined {
  let nextLeaderIndex = 0;
  const caughtUpReport = follower.find(({ atMs, status }) => {
    while (nextLeaderIndex < leader.length && leader[nextLeaderIndex]!.atMs < atMs)
      nextLeaderIndex++;
    const leaderReport = leader[nextLeaderIndex - 1];
    return leaderReport !== undefined && status.lastApplied >= leaderReport.status.commitIndex;
  });
  return caughtUpReport?.atMs;
}

/** Returns whether a server was the leader throughout [fromMs, toMs], without a change of term. */
export function wasLeaderThroughout(reports: Reports, fromMs: number, toMs: number): boolean {
  const inRange = reports.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
  const terms = new Set(inRange.map(({ status }) => status.term));
  return terms.size === 1 && inRange.every(({ status }) => status.role === 'leader');
}
