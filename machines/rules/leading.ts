/** Leader rules for replication, commits and heartbeats (§5.3, §5.4.2). */

import { invariant } from '../basics/invariant.js';
import { serversOf } from '../state/configuration.js';
import {
  type EventOf,
  latestConfiguration,
  patchContext,
  type RuleResult,
  type ServerContext,
} from '../state/context.js';
import type { Effect, SetTimer } from '../state/effects.js';
import { type Entry, type ProposedEntry, proposal, type ServerId } from '../state/entry.js';
import { type Leadership, patchLeadership, progressWith } from '../state/leadership.js';
import type { Log } from '../state/log.js';
import {
  afterAccepted,
  afterRefused,
  initialProgress,
  isCurrentRefusal,
  type Progress,
  patchProgress,
} from '../state/progress.js';
import { quorumValue } from '../state/quorum.js';
import { hasLostAcknowledgedEntries } from './lostState.js';
import { persistEntries, savedIndexPatch } from './persistence.js';
import { confirmPendingReads, leaseStartOf } from './reads.js';
import { heartbeatEffect, resendChunk } from './sending.js';
import {
  deferUnneededFollowers,
  flushDeferredFollowers,
  sendUnlessDeferred,
} from './thriftyReplication.js';
import { sendTimeoutNowIfCaughtUp, timeoutNowEffect } from './transfer.js';

/** Initializes the leader and appends a no-op, which commits all earlier entries (§5.4.2, §8). */
export function becomeLeader(context: ServerContext, event: { readonly atMs: number }): RuleResult {
  const { id, log } = context;
  const { atMs } = event;
  const initialLeadership: Leadership = {
    noOpIndex: log.lastIndex + 1,
    noOpWrite: context.writeNumber + 1,
    durableIndex: 0,
    progress: progressForMembers(context, {}, log.lastIndex + 1, atMs),
    round: 0,
    reads: [],
    beatMs: atMs,
    isNoticeDue: false,
    spared: [],
    transfer: undefined,
    hasToldTimeoutNow: false,
    isTickPostponed: false,
  };
  const noOp = toEntries(context, [proposal('noOp')], 0);
  const { patch, effects } = appendAndReplicate(
    { ...context, leadership: initialLeadership },
    noOp,
    atMs,
  );
  return {
    patch: { ...patch, leaderId: id, installation: undefined },
    effects: [...effects, { type: 'clearTimer', timer: 'election' }, heartbeatTimer(context)],
  };
}

/** Discards the leader state and stops the heartbeat timer. */
export function leaveOffice(): RuleResult {
  return {
    patch: { leadership: undefined },
    effects: [{ type: 'clearTimer', timer: 'heartbeat' }],
  };
}

/** Appends proposals, and replicates them while the local write runs (raft.tla ClientRequest). */
export function clientRequest(context: ServerContext, event: EventOf<'ClientRequest'>): RuleResult {
  if (event.proposals.length === 0) return { patch: {}, effects: [] };
  return appendAndReplicate(context, toEntries(context, event.proposals, event.wallMs), event.atMs);
}

/** Sends every follower a heartbeat with the commit index and the current round number (§5.2). */
export function sendHeartbeats(
  context: ServerContext,
  { atMs }: { readonly atMs: number },
): RuleResult {
  let leadership = context.leadership!;
  const effects: Effect[] = [];
  for (const to of Object.keys(leadership.progress)) {
    effects.push(heartbeatEffect(context, to, atMs));
    leadership = resendChunk(context, leadership, to, atMs, effects);
  }
  leadership = flushDeferredFollowers(context, leadership, effects, atMs);
  if (leadership.transfer?.isTold) effects.push(timeoutNowEffect(context, leadership.transfer.to));
  effects.push(heartbeatTimer(context, heartbeatIntervalMs(context, leadership)));
  leadership = patchLeadership(leadership, { beatMs: atMs, isNoticeDue: false });
  return { patch: { leadership }, effects };
}

/**
 * Sends heartbeats as soon as this process resumes from a pause. Does not check whether a quorum
 * still responds. The heartbeat timer makes that check later, once the queued responses have been
 * read.
 */
export function showLife(context: ServerContext, { atMs }: { readonly atMs: number }): RuleResult {
  const followers = Object.keys(context.leadership!.progress);
  return { patch: {}, effects: followers.map((to) => heartbeatEffect(context, to, atMs)) };
}

/** Clears `leaderId` when this leader has lost contact with a quorum (thesis §6.2). */
export function stepDown(): RuleResult {
  return { patch: { leaderId: undefined }, effects: [] };
}

/** Records a follower's `matchIndex`, sends more entries and advances the commit index. */
export function recordMatch(
  context: ServerContext,
  event: EventOf<'AppendEntriesResponse'>,
): RuleResult {
  const progress = context.leadership!.progress[event.from];
  if (progress === undefined) return { patch: {}, effects: [] };
  invariant(event.matchIndex <= context.log.lastIndex, 'Log Matching', `${event.from} is ahead`);
  return handleResponse(
    context,
    { from: event.from, atMs: event.atMs, sentMs: leaseStartOf(context, event) },
    event.round,
    afterAccepted(progress, event.matchIndex, event.atMs),
  );
}

/**
 * Handles a log mismatch by moving `nextIndex` back a whole term at a time (§5.3). Resets
 * `matchIndex` to 0 if the follower has lost entries that it had acknowledged.
 */
export function backTrack(
  context: ServerContext,
  event: EventOf<'AppendEntriesResponse'>,
): RuleResult {
  const recordedProgress = context.leadership!.progress[event.from];
  if (recordedProgress === undefined) return { patch: {}, effects: [] };
  const progress = hasLostAcknowledgedEntries(recordedProgress, event)
    ? { ...recordedProgress, matchIndex: 0 }
    : recordedProgress;
  const isCurrent = isCurrentRefusal(progress, event.matchIndex);
  const next = isCurrent ? afterRefused(progress, nextProbeIndex(context.log, event)) : progress;
  return handleResponse(context, withoutSendTime(event), progress.round, next);
}

/**
 * Records that the leader's own log is durable up to `lastIndex`. Only durable entries count toward
 * the quorum (raft.tla AdvanceCommitIndex). Also confirms pending reads, because a leader that has
 * become the only voter receives no responses that would confirm them.
 */
export function recordOwnMatch(context: ServerContext, event: EventOf<'persisted'>): RuleResult {
  const before = context.leadership!;
  const durableIndex = Math.max(before.durableIndex, event.lastIndex);
  let leadership = patchLeadership(before, { durableIndex });
  const readEffects: Effect[] = [];
  if (before.reads.length > 0) leadership = confirmPendingReads(context, leadership, readEffects);
  const { patch, effects } = advanceCommitIndex(context, leadership, readEffects);
  return { patch: Object.assign(patch, savedIndexPatch(context, event)), effects };
}

/**
 * Commits the highest index that a quorum holds, if the entry at that index is from the current
 * term. An entry of an older term can be overwritten even when a quorum holds it (§5.4.2, Figure
 * 8).
 */
function advanceCommitIndex(
  context: ServerContext,
  leadership: Leadership,
  effects: Effect[],
): RuleResult {
  const { id, log, currentTerm } = context;
  const { durableIndex, progress } = leadership;
  const quorumIndex = quorumValue(context.configuration.voters, (server) =>
    server === id ? durableIndex : (progress[server]?.matchIndex ?? 0),
  );
  if (quorumIndex <= context.commitIndex || log.termAt(quorumIndex) !== currentTerm) {
    return { patch: { leadership }, effects };
  }
  invariant(quorumIndex <= log.lastIndex, 'Leader Append-Only', 'the quorum index is past the log');
  effects.push({ type: 'apply', commitIndex: quorumIndex });
  const withNoticeScheduled = scheduleCommitNotice(
    context,
    deferUnneededFollowers(context, leadership, quorumIndex),
    effects,
  );
  return { patch: { leadership: withNoticeScheduled, commitIndex: quorumIndex }, effects };
}

/** The sender of a response, when it arrived (`atMs`), and when the request was sent (`sentMs`). */
interface ResponseTiming {
  readonly from: ServerId;
  readonly atMs: number;
  readonly sentMs: number;
}

/**
 * Discards a response's send time. The response then still proves that the follower is alive, but
 * does not extend the lease. This is needed because a rejection in the current term may answer a
 * request from an older term.
 */
export function withoutSendTime({
  from,
  atMs,
}: Pick<ResponseTiming, 'from' | 'atMs'>): ResponseTiming {
  return { from, atMs, sentMs: Number.NEGATIVE_INFINITY };
}

/**
 * Does the work that all responses from the current term share: updates the follower's progress,
 * sends more entries, confirms reads, continues a leadership transfer and advances the commit
 * index.
 */
export function handleResponse(
  context: ServerContext,
  response: ResponseTiming,
  round: number,
  progress: Progress,
  effects: Effect[] = [],
): RuleResult {
  const { from, atMs, sentMs } = response;
  const previous = context.leadership!;
  const updated = patchProgress(progress, {
    contactMs: atMs,
    answeredSentMs: Math.max(progress.answeredSentMs, sentMs),
    round: Math.max(progress.round, round),
  });
  const next = sendUnlessDeferred(context, from, updated, effects, atMs);
  let leadership = patchLeadership(previous, {
    progress: progressWith(previous.progress, from, next),
  });
  if (previous.reads.length > 0) leadership = confirmPendingReads(context, leadership, effects);
  if (previous.transfer !== undefined)
    leadership = sendTimeoutNowIfCaughtUp(context, leadership, effects);
  return advanceCommitIndex(context, leadership, effects);
}

/**
 * Returns the next index to probe (§5.3): the index after the leader's last entry of the
 * conflicting term. If the leader has no entry of that term, returns the follower's first index of
 * that term.
 */
function nextProbeIndex(log: Log, event: EventOf<'AppendEntriesResponse'>): number {
  if (event.conflictTerm === 0) return event.conflictIndex;
  const lastIndexOfTerm = log.lastIndexUpToTerm(event.matchIndex, event.conflictTerm);
  return log.termAt(lastIndexOfTerm) === event.conflictTerm
    ? lastIndexOfTerm + 1
    : event.conflictIndex;
}

/** Gives each proposal an index, a term and a timestamp. Timestamps never decrease. */
export function toEntries(
  context: ServerContext,
  proposals: readonly ProposedEntry[],
  wallMs: number,
): Entry[] {
  const { log, currentTerm: term } = context;
  const stampMs = Math.max(wallMs, log.lastStampMs);
  let index = log.lastIndex;
  return proposals.map((proposed) => ({
    index: ++index,
    term,
    kind: proposed.kind,
    stampMs,
    sessionId: proposed.sessionId,
    sequence: proposed.sequence,
    firstUnacknowledged: proposed.firstUnacknowledged,
    bytes: proposed.bytes,
  }));
}

/** Appends entries to the leader's log, and sends them as far as flow control allows. */
export function appendAndReplicate(
  context: ServerContext,
  entries: readonly Entry[],
  atMs: number,
): RuleResult {
  const log = context.log.append(entries);
  const previous = context.leadership!;
  const changesMembers = entries.some((entry) => entry.kind === 'configuration');
  const configuration = changesMembers
    ? latestConfiguration(log, context.snapshot)
    : context.configuration;
  const nextContext = patchContext(context, { log, configuration });
  const previousProgress = changesMembers
    ? progressForMembers(nextContext, previous.progress, log.lastIndex, atMs)
    : previous.progress;
  const effects: Effect[] = [];
  const progress: Record<ServerId, Progress> = {};
  for (const id in previousProgress)
    progress[id] = sendUnlessDeferred(nextContext, id, previousProgress[id]!, effects, atMs);
  const write = persistEntries(context, entries);
  effects.push(write);
  const withProgress = patchLeadership(previous, { progress });
  // A heartbeat may append a configuration entry at any time. Such an entry must not cancel the
  // early heartbeat that is scheduled to announce a commit.
  const leadership = changesMembers
    ? withProgress
    : cancelCommitNotice(nextContext, withProgress, atMs, effects);
  return { patch: { log, configuration, writeNumber: write.number, leadership }, effects };
}

/** Returns the progress map for the current members, with initial progress for new ones (§6). */
function progressForMembers(
  { id, configuration }: ServerContext,
  existing: Leadership['progress'],
  nextIndex: number,
  nowMs: number,
): Leadership['progress'] {
  const others = serversOf(configuration).filter((other) => other !== id);
  return Object.fromEntries(
    others.map((other) => [other, existing[other] ?? initialProgress(nextIndex, nowMs)]),
  );
}

function heartbeatTimer({ settings }: ServerContext, ms = settings.heartbeatMs): SetTimer {
  return { type: 'setTimer', timer: 'heartbeat', minMs: ms, maxMs: ms };
}

/**
 * Returns the time until the next regular heartbeat. Even for an idle leader, two intervals are
 * shorter than any election timeout. A leader on a busy host keeps the usual interval.
 */
function heartbeatIntervalMs(context: ServerContext, leadership: Leadership): number {
  const { settings, pace, log, commitIndex } = context;
  const { heartbeatMs, electionTimeoutMinMs } = settings;
  const isIdle =
    settings.slowIdleHeartbeats === true &&
    pace.pauseMs + pace.crowdMs === 0 &&
    commitIndex === log.lastIndex &&
    leadership.transfer === undefined &&
    Object.values(leadership.progress).every(({ matchIndex }) => matchIndex === log.lastIndex);
  if (!isIdle) return heartbeatMs;
  return Math.max(heartbeatMs, Math.min(2 * heartbeatMs, Math.floor(0.45 * electionTimeoutMinMs)));
}

/** Schedules an early heartbeat to announce a new commit index, unless one is scheduled. */
function scheduleCommitNotice(
  context: ServerContext,
  leadership: Leadership,
  effects: Effect[],
): Leadership {
  if (leadership.isNoticeDue) return leadership;
  effects.push(heartbeatTimer(context, context.settings.commitNoticeMs));
  return patchLeadership(leadership, { isNoticeDue: true });
}

/**
 * Cancels the early heartbeat that would announce a commit, if new entries have just carried the
 * commit index to every follower. The next heartbeat is never postponed past its regular time,
 * because it also triggers the quorum check. In thrifty mode, some followers may get their entries
 * in batches. The timer is then restarted with `commitNoticeMs` instead, to limit how long those
 * followers wait.
 */
function cancelCommitNotice(
  context: ServerContext,
  leadership: Leadership,
  nowMs: number,
  effects: Effect[],
): Leadership {
  const { log, settings } = context;
  const { isNoticeDue, beatMs, progress, spared } = leadership;
  const remainingMs = Math.floor(beatMs + settings.heartbeatMs - nowMs);
  if (!isNoticeDue || remainingMs <= settings.commitNoticeMs) return leadership;
  for (const id in progress) {
    if (progress[id]!.nextIndex <= log.lastIndex && !spared.includes(id)) return leadership;
  }
  effects.push(heartbeatTimer(context, spared.length > 0 ? settings.commitNoticeMs : remainingMs));
  return patchLeadership(leadership, { isNoticeDue: false });
}
