/** Computes the quiet period: how long a cluster may take to make progress once the faults end. */
import type { WalLimits } from '../../actors/store/wal/walLimits.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { defaultSettings } from '../../machines/state/settings.js';
import type { Schedule } from '../../sim/schedule.js';

/** The minimum time allowed for progress once the faults end: ten election timeouts. */
const baseQuietMs = 4_000;
/** Extra time for a follower that must catch up one entry at a time, in ms. */
const catchUpMs = 12_000;
/** Slow disks get the time of this many extra fsyncs. An election plus a commit need about ten. */
const extraSyncCount = 50;
/** A new leader may have to replicate this many old entries before it can commit its own. */
const backlogEntries = 200;
/** The most time for that backlog, in ms. A longer wait would let permanent faults end. */
const backlogMsMax = 35_000;
/** The duration, in ms, given to a permanent fault. It outlasts every deadline for progress. */
export const permanentFaultMs = 40_000;

/** The parts of a schedule that determine the cluster's speed. */
type SpeedFactors = Partial<Pick<Schedule, 'slowDisksMs' | 'settings'> & WalLimits>;

/**
 * Returns the time allowed for progress after the faults, in ms. Returns 0 if the disks are too
 * slow for any progress.
 */
export function quietPeriodMs(schedule: SpeedFactors): number {
  const slowestMs = voteSaveMs(schedule);
  const timeoutMs = schedule.settings?.electionTimeoutMinMs ?? 200;
  // Servers extend their timeouts when votes are slow to save, but only up to a limit (§5.6).
  if (slowestMs > 2 * timeoutMs) return 0;
  const slowDiskExtraMs = timeoutMs > 4 * slowestMs ? 0 : extraSyncCount * slowestMs;
  const usualMs = baseQuietMs + slowDiskExtraMs + (isUnbatched(schedule) ? catchUpMs : 0);
  return Math.max(usualMs, backlogMs(schedule));
}

/** Returns the time to replicate a backlog. Each window of entries in flight takes two fsyncs. */
function backlogMs({ slowDisksMs = [], settings }: SpeedFactors): number {
  const limits = { ...defaultSettings, ...settings };
  const entriesPerMessage = limits.bytesPerMessageMax === 1 ? 1 : limits.entriesPerMessageMax;
  const windowCount = Math.ceil(backlogEntries / (limits.messagesInFlightMax * entriesPerMessage));
  return Math.min(backlogMsMax, windowCount * 2 * maxOf([0, ...slowDisksMs]));
}

/** Returns the time that the slowest disk may need to save a vote, in ms. */
function voteSaveMs({ slowDisksMs = [], segmentRecordsMax }: SpeedFactors): number {
  // With a limit on records per segment, a write may first have to create a log segment, which
  // costs two more fsyncs.
  return (segmentRecordsMax === undefined ? 1 : 3) * maxOf([0, ...slowDisksMs]);
}

/** Whether a slow disk cannot save entries in batches, because messages or segments are tiny. */
function isUnbatched({ slowDisksMs = [], settings, segmentRecordsMax }: SpeedFactors): boolean {
  const { messagesInFlightMax, entriesPerMessageMax, bytesPerMessageMax } = settings ?? {};
  const isStopAndWait =
    messagesInFlightMax === 1 && (entriesPerMessageMax === 1 || bytesPerMessageMax === 1);
  return (isStopAndWait || segmentRecordsMax !== undefined) && maxOf([0, ...slowDisksMs]) >= 30;
}
