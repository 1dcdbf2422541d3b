/** Computes the quiet period: the time that an undisturbed cluster gets to make progress. */
import type { WalLimits } from '../../actors/store/wal/walLimits.js';
import { maxOf } from '../../machines/arrays.js';
import type { Schedule } from '../../sim/schedule.js';

/** The base period, ten election timeouts, in ms. */
const quietMs = 4_000;
/** Extra time for a follower that must catch up one entry at a time, in ms. */
const catchUpMs = 12_000;
/**
 * The number of fsyncs for which the quiet period is extended on slow disks. Each attempt at an
 * election and its first commit takes about ten.
 */
const syncsMax = 50;
/** Duration of a permanent fault, longer than any quiet period, in ms. */
export const lastingMs = 40_000;

/** The parts of a schedule that determine the cluster's speed. */
type SpeedFactors = Partial<Pick<Schedule, 'slowDisksMs' | 'settings'> & WalLimits>;

/** Returns the `quietMs` of a schedule, or 0 if progress cannot be required. */
export function quietMsOf(schedule: SpeedFactors): number {
  const slowestMs = voteSaveMs(schedule);
  const timeoutMs = schedule.settings?.electionTimeoutMinMs ?? 200;
  // Servers extend their timeouts when votes are slow to save, but only up to a limit (§5.6).
  if (slowestMs > 2 * timeoutMs) return 0;
  const slowMs = timeoutMs > 4 * slowestMs ? 0 : syncsMax * slowestMs;
  return quietMs + slowMs + (isStopAndWait(schedule) ? catchUpMs : 0);
}

/** Returns the time that the slowest disk may need to save a vote, in ms. */
function voteSaveMs({ slowDisksMs = [], segmentRecordsMax }: SpeedFactors): number {
  // Creating a segment before the write costs two more fsyncs.
  return (segmentRecordsMax === undefined ? 1 : 3) * maxOf([0, ...slowDisksMs]);
}

/** Whether the leader sends each entry only after a slow disk has saved the previous one. */
function isStopAndWait({ slowDisksMs = [], settings = {} }: SpeedFactors): boolean {
  const { messagesInFlightMax, entriesPerMessageMax, bytesPerMessageMax } = settings;
  return (
    messagesInFlightMax === 1 &&
    (entriesPerMessageMax === 1 || bytesPerMessageMax === 1) &&
    maxOf([0, ...slowDisksMs]) >= 30
  );
}
