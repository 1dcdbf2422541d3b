/** Snapshot rules (§7): log compaction, and both sides of InstallSnapshot. */

import { pushAll } from '../basics/arrays.js';
import {
  type EventOf,
  latestConfiguration,
  type RuleResult,
  type ServerContext,
} from '../state/context.js';
import type { Effect } from '../state/effects.js';
import type { ServerId } from '../state/entry.js';
import type { Leadership } from '../state/leadership.js';
import { Log, type LogBase } from '../state/log.js';
import { afterAccepted, afterChunkSent, startSnapshotting } from '../state/progress.js';
import * as installation from '../state/snapshotInstallation.js';
import { recordLeaderContact } from './following.js';
import { handleResponse, withoutSendTime } from './leading.js';
import { assertOneLeader } from './lostState.js';
import { persistBase, sendAfterWrite } from './persistence.js';
import { sendChunkEffect, sendEntries } from './sending.js';
import { noChange } from './terms.js';
import { followerTimer } from './timeouts.js';

type SnapshotRequest = EventOf<'InstallSnapshotRequest'>;
type SnapshotResponse = EventOf<'InstallSnapshotResponse'>;

// ---- compaction

/** Compacts the log after a snapshot, keeping some trailing entries for slow followers. */
export function compactLog(context: ServerContext, event: EventOf<'snapshotTaken'>): RuleResult {
  const { snapshot } = event;
  if (snapshot.base.index <= context.snapshot.base.index) return noChange;
  const { index } = snapshot.base;
  const log = context.log.compact(event.dropsEntries ? index : compactionIndex(context, event));
  const effects: Effect[] = [{ type: 'compact', index: log.base.index }];
  const nextContext = { ...context, log, snapshot };
  const leadership = startSnapshotTransfers(nextContext, event.atMs, effects);
  return { patch: { log, snapshot, leadership }, effects };
}

/**
 * Returns the index up to which the log can be compacted. A limited number of entries before the
 * snapshot is kept for slow followers. If the previous snapshot is still being sent, all entries
 * after that snapshot are kept too.
 */
function compactionIndex(
  { log, leadership, settings, snapshot }: ServerContext,
  event: EventOf<'snapshotTaken'>,
): number {
  const { index } = event.snapshot.base;
  const { trailingEntriesMax } = settings;
  const trailingBytesMax = Math.min(settings.trailingBytesMax, event.trailingBytesMax ?? Infinity);
  let baseIndex = index;
  let trailingByteCount = 0;
  for (; baseIndex > log.base.index && index - baseIndex < trailingEntriesMax; baseIndex--) {
    trailingByteCount += log.entryAt(baseIndex)!.bytes.length;
    if (trailingByteCount > trailingBytesMax) break;
  }
  for (const { installing } of Object.values(leadership?.progress ?? {})) {
    const sendingIndex = installing?.base.index ?? index;
    if (sendingIndex >= snapshot.base.index) baseIndex = Math.min(baseIndex, sendingIndex);
  }
  return baseIndex;
}

function startSnapshotTransfers(
  context: ServerContext,
  nowMs: number,
  effects: Effect[],
): Leadership | undefined {
  const { leadership, log } = context;
  if (leadership === undefined) return undefined;
  const progress = Object.entries(leadership.progress).map(([to, follower]) => {
    const isBehind = follower.nextIndex <= log.base.index;
    return [to, isBehind ? sendEntries(context, to, follower, effects, nowMs) : follower] as const;
  });
  return { ...leadership, progress: Object.fromEntries(progress) };
}

// ---- leader side

/** Resumes replication to a follower that has everything the snapshot covers. */
export function recordInstall(context: ServerContext, event: SnapshotResponse): RuleResult {
  const progress = context.leadership!.progress[event.from];
  if (progress === undefined) return noChange;
  // The response does not say how long its sender withholds votes, so it extends no lease.
  const { round } = progress;
  return handleResponse(
    context,
    withoutSendTime(event),
    round,
    afterAccepted(progress, event.baseIndex, event.atMs),
  );
}

/** Sends the chunk that the follower requests, unless that chunk is already in flight. */
export function sendNextChunk(context: ServerContext, event: SnapshotResponse): RuleResult {
  const progress = context.leadership!.progress[event.from];
  if (progress === undefined) return noChange;
  const { installing } = progress;
  const wantsOtherChunk =
    installing !== undefined &&
    installing.base.index === event.baseIndex &&
    installing.offset !== event.offset;
  const timing = withoutSendTime(event);
  if (!wantsOtherChunk) return handleResponse(context, timing, progress.round, progress);
  const effects = [sendChunkEffect(context, event.from, installing.base, event.offset, event.atMs)];
  const next = afterChunkSent(progress, event.offset, event.atMs);
  return handleResponse(context, timing, progress.round, next, effects);
}

/** Replaces the transfer of an unreadable snapshot with a transfer of the newest one. */
function restartTransfer(
  context: ServerContext,
  to: ServerId,
  { base: unreadable, atMs }: EventOf<'snapshotFailed'>,
): RuleResult {
  const { leadership } = context;
  const { base } = context.snapshot;
  const follower = leadership?.progress[to];
  if (follower?.installing?.base.index !== unreadable.index) return noChange;
  if (base.index <= unreadable.index) return noChange;
  const progress = { ...leadership!.progress, [to]: startSnapshotting(follower, base, atMs) };
  const effects = [sendChunkEffect(context, to, base, 0, atMs)];
  return { patch: { leadership: { ...leadership!, progress } }, effects };
}

// ---- follower side

/** Figure 13, step 1: rejects a stale leader's request and reports the current term. */
export function rejectSnapshot(context: ServerContext, event: SnapshotRequest): RuleResult {
  if (event.term === context.currentTerm) assertOneLeader(context.id, event.from, event.term);
  return { patch: {}, effects: [immediateResponse(context, event, 0, false)] };
}

/** Whether this server has already committed everything that the snapshot covers. */
export function isCovered({ commitIndex }: ServerContext, event: SnapshotRequest): boolean {
  return event.base.index <= commitIndex;
}

export function acknowledgeSnapshot(context: ServerContext, event: SnapshotRequest): RuleResult {
  return withLeaderContact(context, event, [immediateResponse(context, event, 0, true)]);
}

export function isWantedChunk(context: ServerContext, event: SnapshotRequest): boolean {
  return installation.isChunkWanted(context.installation, event);
}

/** Writes a snapshot chunk (Figure 13, steps 2 and 3). The response is sent after the write. */
export function takeChunk(context: ServerContext, event: SnapshotRequest): RuleResult {
  const { base, offset, bytes, isLast } = event;
  const { patch, effects } = withLeaderContact(context, event, [
    { type: 'storeChunk', base, offset, bytes, isLast },
  ]);
  return { patch: { ...patch, installation: installation.afterChunkAccepted(event) }, effects };
}

/** Responds to an unexpected chunk with the expected offset, unless a chunk is being written. */
export function askForChunk(context: ServerContext, event: SnapshotRequest): RuleResult {
  const offset = installation.expectedOffset(context.installation, event);
  if (offset === undefined) return withLeaderContact(context, event, []);
  return withLeaderContact(context, event, [immediateResponse(context, event, offset, false)]);
}

export function isStoringChunk(context: ServerContext, event: EventOf<'chunkStored'>): boolean {
  return installation.isStoring(context.installation, event.base, event.offset);
}

/** Figure 13, steps 3 and 4: acknowledges the written chunk and requests the next one. */
export function acknowledgeChunk(context: ServerContext): RuleResult {
  const next = installation.afterChunkStored(context.installation!);
  const { leaderId, base, offset } = next;
  const effects = [deferredResponse(context, leaderId, base, offset, false, context.voteNumber)];
  return { patch: { installation: next }, effects };
}

/**
 * Installs the stored snapshot (Figure 13, steps 5 to 8). If the log contains the snapshot's last
 * entry, the later entries are kept. Otherwise the log is discarded. The response waits until the
 * result is durable.
 */
export function installSnapshot(
  context: ServerContext,
  event: EventOf<'snapshotStored'>,
): RuleResult {
  const { snapshot } = event;
  const { base } = snapshot;
  const { writeNumber } = context;
  const isCurrentSnapshot = installation.isWritingSnapshot(context.installation, base);
  const patch: { -readonly [K in keyof ServerContext]?: ServerContext[K] } = isCurrentSnapshot
    ? { installation: undefined }
    : {};
  if (base.index <= context.commitIndex) {
    return { patch, effects: installedResponse(context, base, writeNumber) };
  }
  const keepsSuffix = context.log.termAt(base.index) === base.term;
  const log = keepsSuffix ? context.log.compact(base.index) : Log.empty(base);
  patch.log = log;
  patch.snapshot = snapshot;
  patch.commitIndex = base.index;
  patch.configuration = latestConfiguration(log, snapshot);
  const effects: Effect[] = [{ type: 'restore', base }];
  if (keepsSuffix) {
    pushAll(effects, [
      ...installedResponse(context, base, writeNumber),
      {
        type: 'compact',
        index: base.index,
      },
    ]);
    return { patch, effects };
  }
  const write = persistBase(context, base);
  effects.unshift(write);
  pushAll(effects, [
    ...installedResponse(context, base, write.number),
    {
      type: 'compact',
      index: base.index,
    },
  ]);
  const { number } = write;
  return { patch: { ...patch, writeNumber: number, savedIndex: 0, savedSince: number }, effects };
}

/** Abandons a failed snapshot transfer. The leader restarts from the first chunk. */
export function abandonInstallation(
  context: ServerContext,
  event: EventOf<'snapshotFailed'>,
): RuleResult {
  if (event.to !== undefined) return restartTransfer(context, event.to, event);
  const isCurrentSnapshot = installation.isWritingSnapshot(context.installation, event.base);
  return isCurrentSnapshot ? { patch: { installation: undefined }, effects: [] } : noChange;
}

function withLeaderContact(
  context: ServerContext,
  event: SnapshotRequest,
  effects: Effect[],
): RuleResult {
  return {
    patch: recordLeaderContact(context, event),
    effects: [...effects, followerTimer(context)],
  };
}

function installedResponse(context: ServerContext, base: LogBase, awaitedWrite: number): Effect[] {
  const { installation: receiving } = context;
  if (!installation.isWritingSnapshot(receiving, base)) return [];
  return [
    deferredResponse(context, receiving.leaderId, base, receiving.offset, true, awaitedWrite),
  ];
}

function immediateResponse(
  context: ServerContext,
  { from, base, sentMs }: SnapshotRequest,
  offset: number,
  isInstalled: boolean,
): Effect {
  return buildResponse(context, from, { base, offset, isInstalled, sentMs }, context.writeNumber);
}

/** Builds a response that follows a disk write. The response carries no send time. */
function deferredResponse(
  context: ServerContext,
  to: ServerId,
  base: LogBase,
  offset: number,
  isInstalled: boolean,
  awaitedWrite: number,
): Effect {
  return buildResponse(context, to, { base, offset, isInstalled, sentMs: 0 }, awaitedWrite);
}

type ResponseFields = Pick<SnapshotResponse, 'offset' | 'isInstalled' | 'sentMs'> & {
  readonly base: LogBase;
};

function buildResponse(
  context: ServerContext,
  to: ServerId,
  fields: ResponseFields,
  awaitedWrite: number,
): Effect {
  const { id: from, currentTerm: term } = context;
  const { base, ...rest } = fields;
  const type = 'InstallSnapshotResponse';
  return sendAfterWrite(
    to,
    { type, from, atMs: 0, term, baseIndex: base.index, ...rest },
    awaitedWrite,
  );
}
