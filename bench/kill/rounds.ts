/**
 * Plans the rounds of a trial. Each round injects one fault. After the trial, this module finds
 * each round's gaps (times without an acknowledgement) and checks them against limits.
 */
import { defaultSettings } from '../../machines/state/settings.js';
import { draw } from '../../sim/random.js';
import { median } from '../percentile.js';
import { type Gap, gapMs, gapsWithin, longestGap } from './availabilityGaps.js';
import type { KillOptions } from './killOptions.js';
import { randomStreams } from './randomStreams.js';

/**
 * The fault that a round injects.
 * - *Kill*: SIGKILL followed by a restart. If a majority but not all servers are killed, they stay
 *   down for a while.
 * - *Stop*: SIGSTOP.
 * - *Overrule*: kills the followers and later the leader. The leader restarts only after the others
 *   have elected a new one, so its uncommitted entries must be truncated.
 */
export type ProcessFault =
  | 'kill leader'
  | 'stop leader'
  | 'stop follower'
  | 'kill followers'
  | 'overrule leader'
  | 'kill majority'
  | 'kill all';

/** The faults that are injected after the leader kills, in this order. */
const otherFaults: readonly ProcessFault[] = [
  'stop leader',
  'stop follower',
  'kill followers',
  'overrule leader',
  'kill majority',
  'kill all',
];

export interface PlannedRound {
  readonly fault: ProcessFault;
  /** The position of this round among the rounds with the same fault, starting at 1. */
  readonly number: number;
  /** How long the cluster runs without a fault before this round begins. */
  readonly quietMs: number;
  /** Which follower to target, if the fault targets one: 0 or 1. */
  readonly follower: number;
}

/** A completed round, from its fault to the next fault. Times use the append history's clock. */
export interface Round extends PlannedRound {
  /** The time just before the fault's first signal was sent. */
  readonly beganMs: number;
  /** When the next round began, or the load ended. */
  readonly endedMs: number;
  /** The leader and term before and after the fault. */
  readonly leaderBefore: string;
  readonly leaderAfter: string;
  /** The interval in which a majority was deliberately kept down. */
  readonly outage?: Outage;
  /** When all servers had caught up. */
  readonly recoveredMs: number;
  /** The load generator's longest event-loop stall, which may explain a pause in responses. */
  readonly stallMs: number;
}

export interface Outage {
  readonly fromMs: number;
  readonly toMs: number;
}

export type RoundPlanOptions = Pick<KillOptions, 'rounds' | 'repeats' | 'seed'>;

const quietMsMin = 1_200;
const quietMsMax = 1_600;

/** Returns the rounds in order. The result is deterministic for the same options. */
export function plannedRounds({ rounds, repeats, seed }: RoundPlanOptions): PlannedRound[] {
  const faults = [
    ...Array.from({ length: rounds }, (): ProcessFault => 'kill leader'),
    ...otherFaults.flatMap((fault) => Array.from({ length: repeats }, () => fault)),
  ];
  return faults.map((fault, i) => ({
    fault,
    number: i - faults.indexOf(fault) + 1,
    quietMs: quietMsMin + (draw(seed, randomStreams.quiet, i, 0) % (quietMsMax - quietMsMin)),
    follower: draw(seed, randomStreams.follower, i, 0) % 2,
  }));
}

/** Gaps between acknowledgements of at least this many ms are reported, as is the longest gap. */
export const reportedGapMsMin = 100;
/** Limit for the median gap in acknowledgements, over rounds that kill or suspend the leader. */
export const medianGapMsMax = 500;
/** Limit for one gap in acknowledgements: twice the maximum election timeout, plus a margin. */
export const gapMsMax = 2 * defaultSettings.electionTimeoutMaxMs + 200;

export interface RoundGaps {
  readonly round: Round;
  readonly longestGap: Gap;
  /** The round's gaps in acknowledgements that are long enough to report, in order. */
  readonly reportedGaps: readonly Gap[];
}

/** The faults that hit only the leader. A majority stays up, so their downtime has a limit. */
const leaderFaults: ReadonlySet<ProcessFault> = new Set(['kill leader', 'stop leader']);
const boundedFaults: ReadonlySet<ProcessFault> = new Set([...leaderFaults, 'stop follower']);

/** Returns each round's pauses in acknowledgements. `acknowledgedMs` must be ascending. */
export function gapsOfRounds(
  rounds: readonly Round[],
  acknowledgedMs: readonly number[],
): readonly RoundGaps[] {
  return rounds.map((round) => ({
    round,
    longestGap: longestGap(acknowledgedMs, round.beganMs, round.endedMs),
    reportedGaps: gapsWithin(acknowledgedMs, round.beganMs, round.endedMs, reportedGapMsMin),
  }));
}

/** Returns the median downtime of the rounds that killed or suspended the leader, if any. */
export function medianGapMs(gaps: readonly RoundGaps[]): number | undefined {
  const gapsMs = gaps
    .filter(({ round }) => leaderFaults.has(round.fault))
    .map(({ longestGap }) => gapMs(longestGap));
  return gapsMs.length === 0 ? undefined : median(gapsMs);
}

/** Checks the gaps in acknowledgements, and returns a message for each limit that they exceed. */
export function verifyGaps(gaps: readonly RoundGaps[]): readonly string[] {
  const medianMs = medianGapMs(gaps) ?? 0;
  const roundsOverLimit = gaps.filter(
    ({ round, longestGap }) => boundedFaults.has(round.fault) && gapMs(longestGap) > gapMsMax,
  );
  const medianLine =
    `the median gap without a leader is ${medianMs.toFixed(0)} ms; it must be below ` +
    `${medianGapMsMax}`;
  return [
    ...(medianMs < medianGapMsMax ? [] : [medianLine]),
    ...roundsOverLimit.map(
      ({ round, longestGap }) =>
        `${round.fault} ${round.number}: a gap of ${gapMs(longestGap).toFixed(0)} ms; ` +
        `${gapMsMax} are allowed (the load itself stalled for ${round.stallMs.toFixed(0)})`,
    ),
  ];
}
