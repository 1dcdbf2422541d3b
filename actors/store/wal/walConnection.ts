/** Reconciles the log that was read from disk with the newest snapshot. */
import type { Entry } from '../../../machines/entry.js';
import { type LogBase, logStart } from '../../../machines/log.js';
import type { WalReplay } from './walReplay.js';

export interface ReconciledLog {
  /** The entry just before `entries`, at or before the end of the snapshot. */
  readonly base: LogBase;
  readonly entries: readonly Entry[];
  /** Whether the log on disk does not reach or match the snapshot, and must be reset to `base`. */
  readonly needsReset: boolean;
}

/**
 * Reconciles the replayed log with the newest snapshot. A received snapshot is committed before the
 * log is reset, so a crash can separate the two steps. The log is kept if it contains the
 * snapshot's last entry, and discarded otherwise (Figure 13, 6 and 7). Returns undefined if entries
 * are missing that the snapshot does not cover.
 */
export function reconcileWithSnapshot(
  replay: WalReplay,
  snapshot: LogBase | undefined,
): ReconciledLog | undefined {
  const { base, entries, baseIndex } = replay;
  if (baseIndex > (snapshot?.index ?? 0)) return undefined;
  if (snapshot === undefined) return { base: base ?? logStart, entries, needsReset: false };
  const term = replay.termAt(snapshot.index);
  // The snapshot ends before the known entries, so compaction relied on a newer, lost snapshot.
  if (term === undefined && snapshot.index < replay.lastIndex) return undefined;
  if (term !== snapshot.term) return { base: snapshot, entries: [], needsReset: true };
  if (base !== undefined) return { base, entries, needsReset: false };
  const [first] = entries;
  if (first === undefined || first.index > snapshot.index)
    return { base: snapshot, entries, needsReset: false };
  // The original base was compacted away, so the first entry becomes the base. This keeps the
  // entries before the snapshot available for lagging followers.
  return { base: baseOf(first), entries: entries.slice(1), needsReset: false };
}

function baseOf({ index, term, stampMs }: Entry): LogBase {
  return { index, term, stampMs };
}
