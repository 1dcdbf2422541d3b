/** Attributes gaps in acknowledgements to rounds, and checks them against availability limits. */
import { defaultSettings } from '../../machines/settings.js';
import { median } from '../percentile.js';
import { type Gap, gapMs, gapsWithin, longestGap } from './gaps.js';
import type { ProcessFault, Round } from './rounds.js';

/** Shorter gaps are reported only if they are the longest of their round. */
export const reportedMsMin = 100;
/** Limit for the median gap of the rounds that remove the leader. */
export const medianMsMax = 500;
/** Limit for any gap: twice the maximum election timeout, plus a margin. */
export const longestMsMax = 2 * defaultSettings.electionTimeoutMaxMs + 200;

export interface RoundGaps {
  readonly round: Round;
  readonly longest: Gap;
  /** The round's gaps of at least `reportedMsMin`, in order. */
  readonly reported: readonly Gap[];
}

/** Only these faults have gap limits. The others remove the majority, which causes long gaps. */
const leaderFaults: ReadonlySet<ProcessFault> = new Set(['kill leader', 'stop leader']);
const boundedFaults: ReadonlySet<ProcessFault> = new Set([...leaderFaults, 'stop follower']);

/** Returns the gaps that end in each round. `acknowledgedMs` must be ascending. */
export function gapsOfRounds(
  rounds: readonly Round[],
  acknowledgedMs: readonly number[],
): readonly RoundGaps[] {
  return rounds.map((round) => ({
    round,
    longest: longestGap(acknowledgedMs, round.beganMs, round.endedMs),
    reported: gapsWithin(acknowledgedMs, round.beganMs, round.endedMs, reportedMsMin),
  }));
}

/** Returns the median gap of the rounds that removed the leader, if there were any. */
export function medianGapMs(gaps: readonly RoundGaps[]): number | undefined {
  const gapsMs = gaps
    .filter(({ round }) => leaderFaults.has(round.fault))
    .map(({ longest }) => gapMs(longest));
  return gapsMs.length === 0 ? undefined : median(gapsMs);
}

/** Returns a line for each exceeded gap limit. */
export function verifyGaps(gaps: readonly RoundGaps[]): readonly string[] {
  const medianMs = medianGapMs(gaps) ?? 0;
  const tooLong = gaps.filter(
    ({ round, longest }) => boundedFaults.has(round.fault) && gapMs(longest) > longestMsMax,
  );
  const medianLine =
    `the median gap without a leader is ${medianMs.toFixed(0)} ms; it must be below ` +
    `${medianMsMax}`;
  return [
    ...(medianMs < medianMsMax ? [] : [medianLine]),
    ...tooLong.map(
      ({ round, longest }) =>
        `${round.fault} ${round.number}: a gap of ${gapMs(longest).toFixed(0)} ms; ` +
        `${longestMsMax} are allowed (the load itself stalled for ${round.stallMs.toFixed(0)})`,
    ),
  ];
}
