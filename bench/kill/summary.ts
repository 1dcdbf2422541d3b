/** Formats the kill test's output: a line per round, and a final summary. */

import { maxOf } from '../../machines/basics/arrays.js';
import { tableLines } from '../table.js';
import { type Gap, gapMs } from './availabilityGaps.js';
import type { AppendHistory } from './history.js';
import type { Round } from './rounds.js';
import {
  gapMsMax,
  medianGapMs,
  medianGapMsMax,
  type RoundGaps,
  reportedGapMsMin,
} from './rounds.js';

/** Maps the prefix of a worker's name to the client that it uses. */
export const clientNames = { r: 'ioredis', c: 'Clerk' } as const;

/** Formats a completed round, in which `count` appends were acknowledged. */
export function roundLine({ round, longestGap }: RoundGaps, count: number): string {
  const { fault, number, leaderBefore, leaderAfter, beganMs, recoveredMs, endedMs, stallMs } =
    round;
  const perSecond = formatCount(Math.round((count / (endedMs - beganMs)) * 1_000));
  return [
    `${fault} ${number}`.padEnd(17),
    `${leaderBefore} -> ${leaderAfter}`.padEnd(20),
    `gap ${gapMs(longestGap).toFixed(0).padStart(5)} ms`,
    `recovered after ${((recoveredMs - beganMs) / 1_000).toFixed(2)} s`,
    `stall ${stallMs.toFixed(0).padStart(3)} ms`,
    `${perSecond} per second`,
  ].join('  ');
}

export function summaryLines(history: AppendHistory, gaps: readonly RoundGaps[]): string[] {
  const medianMs = medianGapMs(gaps);
  const stallMs = maxOf([0, ...gaps.map(({ round }) => round.stallMs)]);
  const limits = `median below ${medianGapMsMax}, none above ${gapMsMax}`;
  return [
    ...outcomeLines(history),
    '',
    'Gaps without any acknowledgement, ms:',
    '',
    ...tableLines(['fault', 'rounds', 'median', 'longest', 'in round'], gapRows(gaps)),
    '',
    ...(medianMs === undefined
      ? []
      : [`Median after the loss of a leader: ${medianMs.toFixed(0)} (${limits})`]),
    `Longest stall of the load itself: ${stallMs.toFixed(0)} ms`,
    ...multipleGapLines(gaps),
  ];
}

/** Formats the outcome counts. Warns of outcomes that never occurred, and so were not tested. */
export function outcomeLines(history: AppendHistory): string[] {
  const { notDone, unknown } = history.countOutcomes();
  const missingOutcomes = [
    ...(notDone > 0 ? [] : ['no append was rejected']),
    ...(unknown > 0 ? [] : ['no outcome was unknown']),
  ];
  return [
    ...Object.entries(clientNames).map(([prefix, name]) => {
      const counts = history.countOutcomes(prefix);
      return (
        `${name}: ${formatCount(counts.done)} acknowledged, ` +
        `${formatCount(counts.notDone)} not done, ${formatCount(counts.unknown)} unknown`
      );
    }),
    ...(missingOutcomes.length === 0
      ? []
      : [`Not covered by this run: ${missingOutcomes.join(', ')}`]),
  ];
}

function formatCount(count: number): string {
  return count.toLocaleString('en');
}

function gapRows(gaps: readonly RoundGaps[]): string[][] {
  const faults = [...new Set(gaps.map(({ round }) => round.fault))];
  return faults.map((fault) => {
    const faultRounds = gaps.filter(({ round }) => round.fault === fault);
    const sortedRounds = faultRounds.toSorted((a, b) => gapMs(a.longestGap) - gapMs(b.longestGap));
    const longestGap = sortedRounds.at(-1)!;
    return [
      fault,
      String(sortedRounds.length),
      gapMs(sortedRounds[(sortedRounds.length - 1) >> 1]!.longestGap).toFixed(0),
      gapMs(longestGap.longestGap).toFixed(0),
      String(longestGap.round.number),
    ];
  });
}

/** Returns a line for each round in which acknowledgements paused noticeably more than once. */
function multipleGapLines(gaps: readonly RoundGaps[]): string[] {
  const lines = gaps
    .filter(({ reportedGaps }) => reportedGaps.length > 1)
    .map(
      ({ round, reportedGaps }) =>
        `  ${round.fault} ${round.number}: ${formatGaps(reportedGaps, round)}`,
    );
  if (lines.length === 0) return [];
  return ['', `Rounds with several gaps of ${reportedGapMsMin} ms and more:`, ...lines];
}

function formatGaps(reportedGaps: readonly Gap[], { beganMs }: Round): string {
  return reportedGaps
    .map((gap) => `${gapMs(gap).toFixed(0)} ms (from ${Math.round(gap.fromMs - beganMs)} ms on)`)
    .join(', ');
}
