/**
 * Log Matching: two logs with an entry of the same index and term are identical up to that index
 * (Figure 3, §5.3).
 *
 * The check works by induction. Across all logs, entries with the same index and term must have the
 * same content and the same preceding term.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { Log } from '../../../machines/state/log.js';
import type { Law, Watch } from '../../../sim/law.js';

interface SeenEntry {
  readonly entry: Entry;
  readonly previousTerm: number;
  readonly server: ServerId;
}

export const logMatching: Law = {
  name: 'Log Matching',
  sentence: 'If two logs hold an entry of the same index and term, they are identical up to it.',
  watch: () => new LogMatchingWatch(),
};

class LogMatchingWatch implements Watch {
  readonly sometimes = { 'an entry was in two logs': 0, 'the end of a log was overwritten': 0 };
  readonly #seenEntries: Map<number, SeenEntry>[] = [];

  started(server: ServerId, { after }: ServerStep): string | undefined {
    const { log } = after.context;
    return this.#checkEntries(server, log, log.slice(log.firstIndex, log.length));
  }

  step(server: ServerId, { before, after, effects }: ServerStep): string | undefined {
    const { log } = after.context;
    const previousLog = before!.context.log;
    if (log === previousLog) return undefined;
    for (const effect of effects) {
      if (effect.type === 'restore') {
        // After a snapshot is installed, check that the first remaining log entry follows correctly
        // from the snapshot's last entry.
        const violation = this.#checkEntries(server, log, log.slice(log.firstIndex, 1));
        if (violation !== undefined) return violation;
      }
      if (effect.type !== 'persist' || effect.entries.length === 0) continue;
      if (effect.entries[0]!.index <= previousLog.lastIndex)
        this.sometimes['the end of a log was overwritten']++;
      const violation = this.#checkEntries(server, log, effect.entries);
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  #checkEntries(server: ServerId, log: Log, entries: readonly Entry[]): string | undefined {
    for (const entry of entries) {
      const violation = this.#checkEntry(server, log, entry);
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  #checkEntry(server: ServerId, log: Log, entry: Entry): string | undefined {
    const { index, term } = entry;
    const byTerm = (this.#seenEntries[index] ??= new Map());
    const previousTerm = log.termAt(index - 1);
    if (previousTerm === undefined) return undefined;
    const seen = byTerm.get(term);
    if (seen === undefined) {
      byTerm.set(term, { entry, previousTerm, server });
      return undefined;
    }
    this.sometimes['an entry was in two logs']++;
    if (seen.previousTerm === previousTerm && sameContent(seen.entry, entry)) return undefined;
    return `entry ${index} of term ${term} differs between ${seen.server} and ${server}`;
  }
}

/** Whether two entries have the same content. Index and term are not compared. */
export function sameContent(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  if (a.sessionId !== b.sessionId || a.sequence !== b.sequence) return false;
  if (a.kind !== b.kind || a.stampMs !== b.stampMs || a.bytes.length !== b.bytes.length)
    return false;
  return a.bytes.every((byte, offset) => byte === b.bytes[offset]);
}
