/**
 * What was measured around each kill of the leader, as little of it as the plot needs: it is kept
 * beside the plot, so that anybody can draw it again.
 */
import { countsPerBin, type Gap } from './gaps.js';
import type { RoundGaps } from './roundGaps.js';

/** The time window that a row shows around its kill. */
export const rowWindow = { binMs: 10, beforeMs: 250, afterMs: 1_500 } as const;

/** One leader kill, as stored in kill.jsonl. Times are in ms since the kill. */
export interface KillRow {
  readonly number: number;
  /** Acknowledged appends per bin. The first bin starts `beforeMs` before the kill. */
  readonly counts: readonly number[];
  /** The longest interval without an acknowledgement. */
  readonly gap: Gap;
  /** When the killed server had restarted and caught up. */
  readonly wholeMs: number;
  /** The leaders before and after the kill. */
  readonly leaders: readonly [string, string];
}

/** Returns a row for each round that killed the leader. `acknowledgedMs` must be ascending. */
export function killRows(
  acknowledgedMs: readonly number[],
  gaps: readonly RoundGaps[],
): readonly KillRow[] {
  const kills = gaps.filter(({ round }) => round.fault === 'kill leader');
  return kills.map(
    ({
      round: {
        number,
        beganMs,
        endedMs,
        recoveredMs: wholeMs,
        leaderBefore: before,
        leaderAfter: after,
      },
      longest,
    }) => ({
      number,
      counts: countsPerBin(
        acknowledgedMs,
        beganMs - rowWindow.beforeMs,
        rowWindow.binMs,
        binCount(endedMs - beganMs),
      ),
      gap: {
        fromMs: roundToTenths(longest.fromMs - beganMs),
        toMs: roundToTenths(longest.toMs - beganMs),
      },
      wholeMs: roundToTenths(wholeMs - beganMs),
      leaders: [leaderIdOf(before), leaderIdOf(after)],
    }),
  );
}

/** Serializes the rows as JSON Lines. */
export function serializeRows(rows: readonly KillRow[]): string {
  return rows.map((row) => `${JSON.stringify(row)}\n`).join('');
}

/** Parses the output of {@link serializeRows}. */
export function parseRows(text: string): readonly KillRow[] {
  const lines = text.split('\n').filter((line) => line !== '');
  return lines.map((line) => JSON.parse(line) as KillRow);
}

/** Returns the number of bins in a row, which ends when the next round begins. */
function binCount(endedMs: number): number {
  return Math.floor((rowWindow.beforeMs + Math.min(endedMs, rowWindow.afterMs)) / rowWindow.binMs);
}

function leaderIdOf(leaderAndTerm: string): string {
  return leaderAndTerm.split(' ')[0]!;
}

function roundToTenths(ms: number): number {
  return Math.round(ms * 10) / 10;
}
