/** Follower rules for AppendEntries (Figure 2; raft.tla HandleAppendEntriesRequest). */

import { invariant } from '../basics/invariant.js';
import {
  type EventOf,
  latestConfiguration,
  type RuleResult,
  type ServerContext,
} from '../state/context.js';
import type { Effect, Persist, Send } from '../state/effects.js';
import type { Entry, ServerId } from '../state/entry.js';
import { type AppendEntriesResponse, withReport } from '../state/messages.js';
import { leaseMsMax } from '../state/settings.js';
import { assertOneLeader, assertSameEntry } from './lostState.js';
import { persistEntries, sendAfterWrite } from './persistence.js';
import { followerTimer, longestSilenceMs } from './timeouts.js';

/** A server that is behind with applying passes its lag along with the request. */
export type AppendRequest = EventOf<'AppendEntriesRequest'> & { readonly ownApplyLagMs?: number };

/** The consistency check: whether the log matches at `prevLogIndex` (Figure 2, AppendEntries 2). */
export function logOk({ log }: ServerContext, event: AppendRequest): boolean {
  return (
    event.prevLogIndex < log.base.index || log.termAt(event.prevLogIndex) === event.prevLogTerm
  );
}

/** Rejects a stale leader's request and reports the current term (Figure 2, AppendEntries 1). */
export function rejectAppend(context: ServerContext, event: AppendRequest): RuleResult {
  if (event.term === context.currentTerm) assertOneLeader(context.id, event.from, event.term);
  return { patch: {}, effects: [rejectionResponse(context, event)] };
}

/**
 * Rejects a request that does not match the log, and sends the conflicting term as a hint (Figure
 * 2, AppendEntries 2; §5.3).
 */
export function askForEarlierEntries(context: ServerContext, event: AppendRequest): RuleResult {
  return {
    patch: recordLeaderContact(context, event),
    effects: [rejectionResponse(context, event), followerTimer(context)],
  };
}

/**
 * Stores the request's entries and updates the commit index (Figure 2, AppendEntries 3 to 5). Only
 * a real conflict truncates the log, so a late duplicate changes nothing. The response waits until
 * the entries are durable. The response to a heartbeat acknowledges only entries that are already
 * durable, so slow writes do not delay that response.
 */
export function acceptEntries(context: ServerContext, event: AppendRequest): RuleResult {
  const matchIndex = event.prevLogIndex + event.entries.length;
  const effects: Effect[] = [];
  const patch = recordLeaderContact(context, event);
  const newEntries = skipExistingEntries(context, event.entries);
  if (newEntries.length > 0) effects.push(appendNewEntries(context, newEntries, patch));
  const { configuration = context.configuration, writeNumber = context.writeNumber } = patch;
  const { pace = context.pace } = patch;
  const isHeartbeat = event.entries.length === 0;
  effects.push(
    isHeartbeat
      ? successResponse(
          context,
          event,
          Math.min(context.savedIndex, matchIndex),
          configuration.index,
        )
      : successResponse(context, event, matchIndex, configuration.index, writeNumber),
    followerTimer({ settings: context.settings, pace }),
  );

  const commitIndex = Math.min(event.leaderCommit, matchIndex); // (Figure 2, AppendEntries 5)
  if (commitIndex > context.commitIndex) {
    patch.commitIndex = commitIndex;
    effects.push({ type: 'apply', commitIndex });
  }
  return { patch, effects };
}

type ContextPatch = { -readonly [K in keyof ServerContext]?: ServerContext[K] };

/** Appends new entries, truncating any conflicting suffix first. */
function appendNewEntries(
  context: ServerContext,
  newEntries: readonly Entry[],
  patch: ContextPatch,
): Persist {
  const { log, savedIndex } = context;
  const firstIndex = newEntries[0]!.index;
  invariant(
    firstIndex > context.commitIndex,
    'Leader Completeness',
    `entry ${firstIndex} would be overwritten`,
  );
  patch.log = log.truncate(firstIndex).append(newEntries);
  const write = persistEntries(context, newEntries);
  patch.writeNumber = write.number;
  if (firstIndex <= log.lastIndex) {
    patch.savedIndex = Math.min(savedIndex, firstIndex - 1);
    patch.savedSince = write.number;
  }
  if (
    firstIndex <= context.configuration.index ||
    newEntries.some((entry) => entry.kind === 'configuration')
  ) {
    patch.configuration = latestConfiguration(patch.log, context.snapshot);
  }
  return write;
}

/** Drops the leading entries that the log already has (Figure 2, AppendEntries 3 and 4). */
function skipExistingEntries({ log }: ServerContext, entries: readonly Entry[]): readonly Entry[] {
  const firstNewPosition = entries.findIndex((entry) => {
    if (entry.index <= log.base.index) return false;
    const existing = log.entryAt(entry.index);
    if (existing?.term !== entry.term) return true;
    assertSameEntry(existing, entry);
    return false;
  });
  if (firstNewPosition < 0) return [];
  return firstNewPosition === 0 ? entries : entries.slice(firstNewPosition);
}

/** Handles AppendEntries on a full disk: notes that the leader is alive, but does not respond. */
export function hearLeaderOnly(context: ServerContext, event: AppendRequest): RuleResult {
  return { patch: recordLeaderContact(context, event), effects: [followerTimer(context)] };
}

/** Restarts the election timer when a fragment of a large message arrives from the leader. */
export function waitOn(context: ServerContext, event: EventOf<'pieceArrived'>): RuleResult {
  const patch = recordLeaderContact(context, event);
  const { pace = context.pace } = patch;
  return { patch, effects: [followerTimer({ settings: context.settings, pace })] };
}

/**
 * Shortens the election timeout after the leader's connection has closed. A closed connection means
 * that the leader is down rather than slow, so the extra time for a busy leader and any grace
 * period end. The fixed part of the timeout counts from the last contact. The random part stays
 * whole, because all followers lose their connections at the same moment (§5.2).
 */
export function waitNoLonger(
  context: ServerContext,
  { atMs }: { readonly atMs: number },
): RuleResult {
  const { settings, leaderContactMs } = context;
  const pace = { ...context.pace, crowdMs: 0, silenceMs: 0 };
  const timer = followerTimer({ settings, pace });
  const elapsedMs = Math.min(timer.minMs, Math.floor(atMs - leaderContactMs));
  return {
    patch: { leaderId: undefined, pace, graceEndMs: Number.NEGATIVE_INFINITY },
    effects: [{ ...timer, minMs: timer.minMs - elapsedMs, maxMs: timer.maxMs - elapsedMs }],
  };
}

export function recordLeaderContact(
  context: ServerContext,
  event: { readonly from: ServerId; readonly atMs: number },
): ContextPatch {
  const { leaderId, currentTerm, pace } = context;
  assertOneLeader(leaderId, event.from, currentTerm);
  const contact = { leaderId: event.from, leaderContactMs: event.atMs };
  const silentMs = longestSilenceMs(context, event.atMs);
  const isUnchanged = leaderId !== undefined && silentMs === pace.silenceMs;
  if (isUnchanged) return contact;
  return {
    ...contact,
    leaderContactTerm: currentTerm,
    campaigns: 0,
    hasYielded: false,
    pace: { ...pace, silenceMs: silentMs },
  };
}

function successResponse(
  context: ServerContext,
  event: AppendRequest,
  matchIndex: number,
  configurationIndex: number,
  awaitedWrite = context.voteNumber,
): Send {
  const leaseMs = Math.floor(context.settings.electionTimeoutMinMs);
  const response: AppendEntriesResponse = {
    type: 'AppendEntriesResponse',
    from: context.id,
    atMs: 0,
    term: context.currentTerm,
    success: true,
    matchIndex,
    conflictTerm: 0,
    conflictIndex: 0,
    round: event.round,
    sentMs: event.sentMs,
    configurationIndex,
  };
  const message = withReport(
    response,
    event.ownApplyLagMs ?? 0,
    leaseMs < leaseMsMax ? leaseMs : 0,
  );
  return sendAfterWrite(event.from, message, awaitedWrite);
}

/**
 * Builds a rejection that is sent without waiting for pending log writes, as it acknowledges no
 * entries. If it waited, a slow write could delay the response to a heartbeat.
 */
function rejectionResponse(context: ServerContext, event: AppendRequest): Send {
  const { log } = context;
  const isLogTooShort = event.prevLogIndex > log.lastIndex;
  return sendAfterWrite(
    event.from,
    {
      type: 'AppendEntriesResponse',
      from: context.id,
      atMs: 0,
      term: context.currentTerm,
      success: false,
      matchIndex: event.prevLogIndex,
      conflictTerm: isLogTooShort ? 0 : (log.termAt(event.prevLogIndex) ?? 0),
      conflictIndex: isLogTooShort ? log.lastIndex + 1 : log.firstIndexOfTermAt(event.prevLogIndex),
      round: event.round,
      sentMs: event.sentMs,
      configurationIndex: context.configuration.index,
    },
    context.voteNumber,
  );
}
