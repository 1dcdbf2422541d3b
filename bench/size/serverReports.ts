/**
 * The JSON reports that a server of the size benchmarks prints, and queries on them. Times are in
 * ms since the Unix epoch, so they are comparable between processes.
 */
import type { Status } from '../../actors/observing/status.js';
import { percentile } from '../percentile.js';

/** Interval at which a server samples its event-loop delay. */
export const samplePeriodMs = 5;

/** One sample of the event-loop delay. */
export interface LoopSample {
  readonly atMs: number;
  readonly lateMs: number;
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

/** Serializes a report as one line. */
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
export interface Lateness {
  readonly p99: number;
  readonly longest: number;
  /**
   * The longest delay, with each capped by the CPU time used. This excludes time in which the
   * process was descheduled.
   */
  readonly longestOwn: number;
}

/** Returns the statistics of the delays that overlap [fromMs, toMs]. */
export function latenessWithin(
  reports: readonly ServerReport[],
  fromMs: number,
  toMs: number,
): Lateness {
  const within = reports
    .flatMap(({ samples }) => samples)
    .filter(({ atMs, lateMs }) => atMs >= fromMs && atMs - lateMs <= toMs);
  const sorted = Float64Array.from(within, ({ lateMs }) => lateMs).sort();
  const own = within.map(({ lateMs, cpuMs }) => Math.min(lateMs, cpuMs));
  return {
    p99: percentile(sorted, 99),
    longest: sorted.at(-1) ?? 0,
    longestOwn: own.reduce((longest, ms) => Math.max(longest, ms), 0),
  };
}

/** Returns the time of the first report whose status matches, if any. */
export function firstTime(
  reports: readonly ServerReport[],
  isWanted: (status: Status) => boolean,
): number | undefined {
  return reports.find(({ status }) => isWanted(status))?.atMs;
}

/** Returns the peak resident memory in [fromMs, toMs], in bytes. */
export function memoryWithin(
  reports: readonly ServerReport[],
  fromMs: number,
  toMs: number,
): number {
  const within = reports.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
  return Math.max(0, ...within.map(({ rssBytes }) => rssBytes));
}

/**
 * Returns when a follower first applied the commit index that its leader had last reported, if
 * ever.
 */
export function caughtUpMs(
  follower: readonly ServerReport[],
  leader: readonly ServerReport[],
): number | undefined {
  let next = 0;
  const last = follower.find(({ atMs, status }) => {
    while (next < leader.length && leader[next]!.atMs < atMs) next++;
    const known = leader[next - 1];
    return known !== undefined && status.lastApplied >= known.status.commitIndex;
  });
  return last?.atMs;
}

/** Returns whether a server led, in a single term, throughout [fromMs, toMs]. */
export function ledThroughout(
  reports: readonly ServerReport[],
  fromMs: number,
  toMs: number,
): boolean {
  const within = reports.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
  const terms = new Set(within.map(({ status }) => status.term));
  return terms.size === 1 && within.every(({ status }) => status.role === 'leader');
}
