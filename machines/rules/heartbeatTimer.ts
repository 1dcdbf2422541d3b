/**
 * When a leader sends its next heartbeats: after the usual time, or early, as a notice of a new
 * commit index that no entries have carried to its followers.
 */
import type { ServerContext } from '../context.js';
import type { Effect, SetTimer } from '../effects.js';
import { changedLeadership, type Leadership } from '../leadership.js';

export function heartbeatTimer({ settings }: ServerContext, ms = settings.heartbeatMs): SetTimer {
  return { type: 'setTimer', timer: 'heartbeat', minMs: ms, maxMs: ms };
}

/** More is committed: the next heartbeats are pulled forward, unless they are already. */
export function withNotice(
  context: ServerContext,
  leadership: Leadership,
  effects: Effect[],
): Leadership {
  if (leadership.isNoticeDue) return leadership;
  effects.push(heartbeatTimer(context, context.settings.commitNoticeMs));
  return changedLeadership(leadership, { isNoticeDue: true });
}

/**
 * New entries have just been sent. If every follower gets them, and with them the commit index, the
 * next heartbeats go back to their usual time. They are never put off beyond it, since that is also
 * when a leader asks itself whether a quorum answers. While some are spared, the others have the
 * time of a notice to commit these entries.
 */
export function withoutNotice(
  context: ServerContext,
  leadership: Leadership,
  nowMs: number,
  effects: Effect[],
): Leadership {
  const { log, settings } = context;
  const { isNoticeDue, beatMs, progress, spared } = leadership;
  const leftMs = Math.floor(beatMs + settings.heartbeatMs - nowMs);
  if (!isNoticeDue || leftMs <= settings.commitNoticeMs) return leadership;
  for (const id in progress) {
    if (progress[id]!.nextIndex <= log.lastIndex && !spared.includes(id)) return leadership;
  }
  effects.push(heartbeatTimer(context, spared.length > 0 ? settings.commitNoticeMs : leftMs));
  return changedLeadership(leadership, { isNoticeDue: false });
}
