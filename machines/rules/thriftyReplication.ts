/**
 * Thrifty replication: the leader sends each entry immediately only to the followers needed for a
 * quorum. Followers that the last commit did not need are called deferred (`Leadership.spared`).
 * They receive entries in batches, with one message and one fsync per batch.
 *
 * Only the timing of messages changes, so a committed entry is still on a majority. The next
 * heartbeat sends the deferred followers their held-back entries. When new entries follow a commit,
 * that heartbeat comes at most `commitNoticeMs` later. This bounds the extra latency when a needed
 * follower fails.
 */
import type { ServerContext } from '../state/context.js';
import type { Effect } from '../state/effects.js';
import type { ServerId } from '../state/entry.js';
import { type Leadership, patchLeadership, progressWith } from '../state/leadership.js';
import type { Progress } from '../state/progress.js';
import { sendEntries } from './sending.js';

/** Held-back entries are sent once their count or their total size reaches its threshold. */
const batchEntriesMin = 256;
const batchBytesMin = 32 * 1024;

/** Marks the followers that were not needed to commit `index`. They will get entries in batches. */
export function deferUnneededFollowers(
  { settings }: ServerContext,
  leadership: Leadership,
  index: number,
): Leadership {
  const { progress, spared, transfer } = leadership;
  if (settings.thrifty !== true || spared.length > 0 || transfer !== undefined) return leadership;
  const unneededIds = Object.keys(progress).filter((id) => progress[id]!.matchIndex < index);
  return patchLeadership(leadership, { spared: unneededIds });
}

/** Like `sendEntries`, but a follower that the quorum does not need gets only full batches. */
export function sendUnlessDeferred(
  context: ServerContext,
  to: ServerId,
  progress: Progress,
  effects: Effect[],
  nowMs: number,
): Progress {
  const { log, leadership } = context;
  const { state, nextIndex } = progress;
  const mayWait =
    leadership!.spared.includes(to) &&
    state === 'replicating' &&
    log.lastIndex + 1 - nextIndex < batchEntriesMin &&
    log.bytesFrom(nextIndex) < batchBytesMin;
  return mayWait ? progress : sendEntries(context, to, progress, effects, nowMs);
}

/** Sends all held-back entries. No more are held back until the next commit. */
export function flushDeferredFollowers(
  context: ServerContext,
  leadership: Leadership,
  effects: Effect[],
  nowMs: number,
): Leadership {
  if (leadership.spared.length === 0) return leadership;
  let { progress } = leadership;
  for (const to of Object.keys(progress).filter((id) => leadership.spared.includes(id))) {
    progress = progressWith(progress, to, sendEntries(context, to, progress[to]!, effects, nowMs));
  }
  return patchLeadership(leadership, { progress, spared: [] });
}
