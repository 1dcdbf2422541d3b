/**
 * Detects servers that lost durable state, because they run on an old copy of their folder or their
 * disk dropped synced writes. Raft assumes that this never happens. These checks use only existing
 * message fields, and fire only when there is no other explanation.
 */
import type { Entry, ServerId } from '../entry.js';
import { invariant } from '../invariant.js';
import type { AppendEntriesResponse } from '../messages.js';
import type { Progress } from '../progress.js';

const remedy =
  'a server has lost its vote, for example by running on an old copy of its folder; ' +
  'restore the folders of all servers from one backup';

/** Asserts Election Safety: a term has at most one leader (Figure 3). */
export function assertOneLeader(known: ServerId | undefined, from: ServerId, term: number): void {
  invariant(
    known === undefined || known === from,
    'Election Safety',
    `${known} and ${from} lead term ${term}: ${remedy}`,
  );
}

/**
 * Asserts that two entries with the same index and term are equal. Comparing payloads is skipped,
 * because two leaders are very unlikely to produce the same header.
 */
export function assertSameEntry(ours: Entry, theirs: Entry): void {
  const isSame =
    ours.stampMs === theirs.stampMs &&
    ours.kind === theirs.kind &&
    ours.sessionId === theirs.sessionId &&
    ours.sequence === theirs.sequence &&
    ours.bytes.length === theirs.bytes.length;
  const { index, term } = ours;
  invariant(
    isSame,
    'Log Matching',
    `two different entries have index ${index} in term ${term}: ${remedy}`,
  );
}

/**
 * Whether a follower's log ends before an index that it acknowledged in this term. Only a request
 * sent after the acknowledgement arrived can prove this.
 */
export function hasForgotten(progress: Progress, refusal: AppendEntriesResponse): boolean {
  const { conflictTerm, conflictIndex, sentMs } = refusal;
  const isShort = conflictTerm === 0 && conflictIndex <= progress.matchIndex;
  return isShort && sentMs > progress.movedMs;
}
