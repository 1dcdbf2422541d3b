/**
 * A thrifty leader sends each entry at once only to those whom a quorum needs. The followers that a
 * commit did without are *spared*: they get many entries by one message, and save them by one sync.
 *
 * Nothing is changed but when messages leave, so what is committed is on a majority as ever.
 * Sparing ends with the next heartbeats, which are never further away than `commitNoticeMs` after
 * the entries that follow a commit: that is what a needed follower costs when it falls silent.
 */
import type { ServerContext } from '../context.js';
import type { Effect } from '../effects.js';
import type { ServerId } from '../entry.js';
import { changedLeadership, type Leadership, progressWith } from '../leadership.js';
import type { Progress } from '../progress.js';
import { sendEntries } from './sending.js';

/** So many entries, or so many bytes of them, are worth a message to anybody. */
const worthEntries = 256;
const worthBytes = 32 * 1024;

/** Entries up to `index` are committed: whoever does not hold them yet was not needed. */
export function spareUnneeded(
  { settings }: ServerContext,
  leadership: Leadership,
  index: number,
): Leadership {
  const { progress, spared, transfer } = leadership;
  if (settings.thrifty !== true || spared.length > 0 || transfer !== undefined) return leadership;
  const unneeded = Object.keys(progress).filter((id) => progress[id]!.matchIndex < index);
  return changedLeadership(leadership, { spared: unneeded });
}

/** As `sendEntries`, but a follower that is spared waits until there is more. */
export function sendThriftily(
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
    log.lastIndex + 1 - nextIndex < worthEntries &&
    log.bytesFrom(nextIndex) < worthBytes;
  return mayWait ? progress : sendEntries(context, to, progress, effects, nowMs);
}

/** Those who were spared get what they lack, and the next commit says anew who is needed. */
export function spareNobody(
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
  return changedLeadership(leadership, { progress, spared: [] });
}
