/**
 * Detects servers that have lost durable state. A server loses state if it runs on an old copy of
 * its folder, or if its disk drops synced writes. Raft assumes that this never happens. The checks
 * use only existing message fields, and report a loss only when there is no other explanation.
 */

import { invariant } from '../basics/invariant.js';
import type { Entry, ServerId } from '../state/entry.js';
import type { AppendEntriesResponse } from '../state/messages.js';
import type { Progress } from '../state/progress.js';

const lostVoteAdvice =
  'a server has lost its vote, for example by running on an old copy of its folder; ' +
  'restore the folders of all servers from one backup';

/** Asserts Election Safety: a term has at most one leader (Figure 3). */
export function assertOneLeader(
  knownLeader: ServerId | undefined,
  from: ServerId,
  term: number,
): void {
  invariant(
    knownLeader === undefined || knownLeader === from,
    'Election Safety',
    `${knownLeader} and ${from} lead term ${term}: ${lostVoteAdvice}`,
  );
}

/**
 * Asserts that two entries with the same index and term are equal. Payloads are not compared,
 * because two leaders are very unlikely to produce entries with the same header.
 */
export function assertSameEntry(local: Entry, received: Entry): void {
  const isSame =
    local.stampMs === received.stampMs &&
    local.kind === received.kind &&
    local.sessionId === received.sessionId &&
    local.sequence === received.sequence &&
    local.bytes.length === received.bytes.length;
  const { index, term } = local;
  invariant(
    isSame,
    'Log Matching',
    `two different entries have index ${index} in term ${term}: ${lostVoteAdvice}`,
  );
}

/**
 * Whether a follower's log ends before an index that the follower acknowledged in this term. A
 * rejection proves this only if the rejected request was sent after the acknowledgement arrived.
 */
export function hasLostAcknowledgedEntries(
  progress: Progress,
  rejection: AppendEntriesResponse,
): boolean {
  const { conflictTerm, conflictIndex, sentMs } = rejection;
  const isLogTooShort = conflictTerm === 0 && conflictIndex <= progress.matchIndex;
  return isLogTooShort && sentMs > progress.movedMs;
}
