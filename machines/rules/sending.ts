/** Builds the leader's outgoing messages: pipelined entries, heartbeats and snapshot chunks. */
import type { ServerContext } from '../state/context.js';
import type { Effect } from '../state/effects.js';
import type { Entry, ServerId } from '../state/entry.js';
import type { Leadership } from '../state/leadership.js';
import {
  afterChunkSent,
  afterEntriesSent,
  heartbeatIndex,
  maySend,
  type Progress,
  startSnapshotting,
} from '../state/progress.js';
import { send } from './persistence.js';

/**
 * Sends entries from `nextIndex` until the in-flight limit is reached. Sends a snapshot instead if
 * that entry was compacted (§7).
 */
export function sendEntries(
  context: ServerContext,
  to: ServerId,
  before: Progress,
  effects: Effect[],
  nowMs: number,
): Progress {
  const { log, settings, snapshot } = context;
  if (before.nextIndex <= log.base.index && before.state !== 'snapshotting') {
    effects.push(sendChunkEffect(context, to, snapshot.base, 0, nowMs));
    return startSnapshotting(before, snapshot.base, nowMs);
  }
  let progress = before;
  let next = progress.nextIndex;
  while (next <= log.lastIndex && maySend(progress, settings)) {
    const entries = log.slice(next, settings.entriesPerMessageMax, settings.bytesPerMessageMax);
    effects.push(appendEntries(context, to, next - 1, entries, nowMs));
    next += entries.length;
    progress = afterEntriesSent(
      progress,
      next - 1,
      entries.reduce((bytes, entry) => bytes + entry.bytes.length, 0),
      nowMs,
    );
  }
  return progress;
}

/**
 * Builds an AppendEntries request without entries. The request carries the commit index and the
 * round number for confirming reads. The follower's response reveals lost messages. During a
 * snapshot transfer, `prevLogIndex` is 0.
 */
export function heartbeatEffect(context: ServerContext, to: ServerId, nowMs: number): Effect {
  const progress = context.leadership!.progress[to]!;
  const index = heartbeatIndex(progress, nowMs, context.settings);
  // If the entry at `index` was compacted, use index 0, which matches every log.
  const isInLog = context.log.termAt(index) !== undefined;
  return appendEntries(context, to, isInLog ? index : 0, [], nowMs);
}

/** Builds the effect that sends the snapshot chunk at `offset` (§7). */
export function sendChunkEffect(
  context: ServerContext,
  to: ServerId,
  base: ServerContext['snapshot']['base'],
  offset: number,
  nowMs: number,
): Effect {
  return {
    type: 'sendChunk',
    to,
    message: {
      type: 'InstallSnapshotRequest',
      from: context.id,
      atMs: 0,
      term: context.currentTerm,
      base,
      offset,
      bytes: noBytes,
      isLast: false,
      sentMs: Math.floor(nowMs),
    },
  };
}

/** Resends a chunk that has not been acknowledged within the maximum election timeout. */
export function resendChunk(
  context: ServerContext,
  leadership: Leadership,
  to: ServerId,
  nowMs: number,
  effects: Effect[],
): Leadership {
  const progress = leadership.progress[to]!;
  const { installing } = progress;
  if (installing === undefined) return leadership;
  if (nowMs - installing.sentMs < context.settings.electionTimeoutMaxMs) return leadership;
  effects.push(sendChunkEffect(context, to, installing.base, installing.offset, nowMs));
  const next = afterChunkSent(progress, installing.offset, nowMs);
  return { ...leadership, progress: { ...leadership.progress, [to]: next } };
}

function appendEntries(
  context: ServerContext,
  to: ServerId,
  prevLogIndex: number,
  entries: readonly Entry[],
  nowMs: number,
): Effect {
  return send(context, to, {
    type: 'AppendEntriesRequest',
    from: context.id,
    atMs: 0,
    term: context.currentTerm,
    prevLogIndex,
    prevLogTerm: prevLogIndex === 0 ? 0 : context.log.termAt(prevLogIndex)!,
    entries,
    leaderCommit: context.commitIndex,
    round: context.leadership!.round,
    sentMs: Math.floor(nowMs),
  });
}

const noBytes = new Uint8Array(0);
