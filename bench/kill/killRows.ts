/**
 * What was measured around each kill of the leader, as little of it as the plot needs: it is kept
 * beside the plot, so that anybody can draw it again.
 */
import { countsPerBin, type Gap } from './gaps.js';
import type { RoundGaps } from './roundGaps.js';

/** The time window that a row shows around its kill. */
export const span = { binMs: 10, beforeMs: 250, afterMs: 1_500 } as const;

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
  return kills.map(({ round: { number, beganMs, endedMs, wholeMs, before, after }, longest }) => ({
    number,
    counts: countsPerBin(
      acknowledgedMs,
      beganMs - span.beforeMs,
      span.binMs,
      binsUntil(endedMs - beganMs),
    ),
    gap: { fromMs: tenths(longest.fromMs - beganMs), toMs: tenths(longest.toMs - beganMs) },
    wholeMs: tenths(wholeMs - beganMs),
    leaders: [idOf(before), idOf(after)],
  }));
}

/** Serializes the rows as JSON Lines. */
export function rowsText(rows: readonly KillRow[]): string {
  return rows.map((row) => `${JSON.stringify(row)}\n`).join('');
}

/** Parses the output of {@link serializeRows}. */
export function rowsOf(text: string): readonly KillRow[] {
  const lines = text.split('\n').filter((line) => line !== '');
  return lines.map((line) => JSON.parse(line) as KillRow);
}

/** Returns the number of bins in a row, which ends when the next round begins. */
function binsUntil(endedMs: number): number {
  return Math.floor((span.beforeMs + Math.min(endedMs, span.afterMs)) / span.binMs);
}

function idOf(named: string): string {
  return named.split(' ')[0]!;
}

function tenths(ms: number): number {
  return Math.round(ms * 10) / 10;
}
