/**
 * Skipped entries: commands that an operator has taken out of the log, because they stop every
 * server that applies them (`../membership/skipEntry.ts`).
 *
 * A store lists them in its identity, and recovery replaces each by a harmless entry with the same
 * index and term. Servers that catch up or join later receive the replacement. That departs from
 * Log Matching (§5.3): two logs may differ in an entry although they agree on its term. So the
 * handshake separates the members that have skipped an entry from those that have not.
 */
import { type Entry, proposal, type ServerId } from '../../machines/state/entry.js';

/** A log entry that was skipped with `raftchart skip`. */
export interface SkippedEntry {
  readonly index: number;
  /** The term of the entry that this store had at `index`; 0 if it had none. */
  readonly term: number;
  /** The members at that time. Any of them may hold the original entry. */
  readonly members: readonly ServerId[];
}

/**
 * Replaces the skipped entries of a log. The command of a session closes that session, so that the
 * retries which follow it in the log are not applied either.
 */
export function withoutSkipped(
  entries: readonly Entry[],
  skipped: readonly SkippedEntry[] = [],
): readonly Entry[] {
  if (skipped.length === 0) return entries;
  const termByIndex = new Map(skipped.map(({ index, term }) => [index, term]));
  return entries.map((entry) => {
    const { index, term, stampMs, sessionId } = entry;
    if (termByIndex.get(index) !== term) return entry;
    const kind = sessionId === 0 ? 'tick' : 'closeSession';
    return { ...proposal(kind), sessionId, index, term, stampMs };
  });
}
