/** Plans the kill test's membership changes, and checks how long each one stalls the clients. */

import { maxOf } from '../../../machines/basics/arrays.js';
import { type ServerIndex, serverIdOf } from '../../harness/processCluster.js';
import { tableLines } from '../../table.js';
import { gapMs, longestGap } from '../availabilityGaps.js';

export interface MemberStep {
  readonly joining: number;
  /** The role of the server to remove, if any. */
  readonly leaving?: 'leader' | 'follower';
}

type StepKind = 'replace' | 'remove' | 'add';

/** One cycle of membership changes: three replacements, then resizing to 1, 3, 5 and 3 members. */
const changeCycle: readonly StepKind[] = [
  ...(['replace', 'replace', 'replace'] as const),
  ...(['remove', 'remove', 'add', 'add', 'remove', 'remove'] as const),
];

export const stepsPerCycle = changeCycle.length;

const joiningCounts: Readonly<Record<StepKind, number>> = { replace: 1, remove: 0, add: 2 };

/** Returns the membership change at `index`. Removals alternate between leader and follower. */
export function memberStep(index: number): MemberStep {
  const kindOf = (i: number): StepKind => changeCycle[i % changeCycle.length]!;
  const kind = kindOf(index);
  if (kind === 'add') return { joining: joiningCounts.add };
  const earlierKinds = Array.from({ length: index }, (_, i) => kindOf(i));
  const earlierRemovals = earlierKinds.filter((earlierKind) => earlierKind !== 'add');
  const leaving = earlierRemovals.length % 2 === 0 ? 'leader' : 'follower';
  return { joining: joiningCounts[kind], leaving };
}

export interface MemberChange {
  readonly joining: readonly ServerIndex[];
  readonly leaving: ServerIndex | undefined;
}

export function memberArgs(
  { joining, leaving }: MemberChange,
  addressOf: (server: ServerIndex) => string,
): readonly string[] {
  const additions = joining.map((server) => `${serverIdOf(server)}=${addressOf(server)}`).join(',');
  if (leaving === undefined) return ['member', 'add', additions];
  if (joining.length === 0) return ['member', 'remove', serverIdOf(leaving)];
  return ['member', 'replace', serverIdOf(leaving), additions];
}

/** A completed membership change. Times come from the clock of the append history. */
export interface MemberRound {
  /** The arguments of the `raftchart` command that made the change, without addresses. */
  readonly command: string;
  /** Number of members after the change. */
  readonly memberCount: number;
  readonly removedLeader: boolean;
  /** Whether servers were killed during the change. */
  readonly withKills: boolean;
  readonly beganMs: number;
  /** The time by which the command had succeeded and the removed server had exited. */
  readonly endedMs: number;
  /** The errors of the failed attempts. */
  readonly errors: readonly string[];
  /** The load generator's longest event-loop stall. */
  readonly stallMs: number;
}

/**
 * The longest time without an acknowledgement that a membership change may cause, by the role of
 * the removed server. The limit applies only if no servers are killed. An allowance for machine
 * noise is subtracted from the measured time first.
 */
export const gapMsMax = { leader: 500, follower: 100 } as const;

/** Tolerance for machine noise, as a multiple of the longest pause in an undisturbed cluster. */
const noiseFactor = 3;

export function memberLine(round: MemberRound, acknowledgedMs: readonly number[]): string {
  const { command, memberCount, removedLeader, beganMs, endedMs, errors, stallMs } = round;
  return [
    `${command}${removedLeader ? ' (leader)' : ''}`.padEnd(46),
    `${memberCount} members`,
    `${((endedMs - beganMs) / 1_000).toFixed(2).padStart(5)} s`,
    `gap ${longestGapMsOf(round, acknowledgedMs).toFixed(0).padStart(5)} ms`,
    `stall ${stallMs.toFixed(0).padStart(3)} ms`,
    ...(errors.length === 0 ? [] : [`retried ${errors.length} times`]),
  ].join('  ');
}

/** Formats the longest times without an acknowledgement, and the errors that caused retries. */
export function formatGapsAndRetries(
  rounds: readonly MemberRound[],
  acknowledgedMs: readonly number[],
): string[] {
  const rows = [false, true].flatMap((withKills) =>
    [true, false].map((removedLeader) => {
      const matchingRounds = rounds.filter(
        (round) => round.withKills === withKills && round.removedLeader === removedLeader,
      );
      const longestMs = maxOf([
        0,
        ...matchingRounds.map((round) => longestGapMsOf(round, acknowledgedMs)),
      ]);
      const label = `${removedLeader ? 'the leader' : 'a follower or no server'} was removed`;
      return [label, withKills ? 'yes' : 'no', String(matchingRounds.length), longestMs.toFixed(0)];
    }),
  );
  const errorCounts = new Map<string, number>();
  for (const reason of rounds.flatMap((round) => round.errors)) {
    errorCounts.set(reason, (errorCounts.get(reason) ?? 0) + 1);
  }
  return [
    ...tableLines(['change', 'kills', 'times', 'longest gap, ms'], rows),
    ...(errorCounts.size === 0 ? [] : ['', 'Errors that were retried:']),
    ...[...errorCounts].map(([reason, times]) => `  ${times} times: ${reason}`),
  ];
}

/**
 * Returns a message for each membership change that delayed acknowledgements for too long although
 * no server was killed. A change starts processes that compete for CPU, so an allowance for machine
 * noise is subtracted first. The allowance is the load generator's own stall or a multiple of
 * `baselineGapMs`, whichever is larger.
 */
export function verifyMemberGaps(
  rounds: readonly MemberRound[],
  acknowledgedMs: readonly number[],
  baselineGapMs: number,
): readonly string[] {
  return rounds.flatMap((round) => {
    const noiseMs = Math.max(noiseFactor * baselineGapMs, round.stallMs);
    const gapBeyondNoiseMs = longestGapMsOf(round, acknowledgedMs) - noiseMs;
    const limitMs = gapMsMax[round.removedLeader ? 'leader' : 'follower'];
    if (round.withKills || gapBeyondNoiseMs < limitMs) return [];
    const noiseText = `beyond ${noiseMs.toFixed(0)} ms of machine noise`;
    return [
      `"${round.command}": a gap of ${gapBeyondNoiseMs.toFixed(0)} ` +
        `ms ${noiseText}; it must be below ${limitMs}`,
    ];
  });
}

function longestGapMsOf(
  { beganMs, endedMs }: MemberRound,
  acknowledgedMs: readonly number[],
): number {
  return gapMs(longestGap(acknowledgedMs, beganMs, endedMs));
}
