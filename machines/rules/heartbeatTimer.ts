/**
 * Schedules the leader's heartbeats: at the regular interval, or early to announce a commit index.
 */
import type { ServerContext } from '../context.js';
import type { Effect, SetTimer } from '../effects.js';
import { type Leadership, patchLeadership } from '../leadership.js';

export function heartbeatTimer({ settings }: ServerContext, ms = settings.heartbeatMs): SetTimer {
  return { type: 'setTimer', timer: 'heartbeat', minMs: ms, maxMs: ms };
}

/** Schedules an early heartbeat to announce a new commit index, unless one is scheduled. */
export function scheduleCommitNotice(
  context: ServerContext,
  leadership: Leadership,
  effects: Effect[],
): Leadership {
  if (leadership.isNoticeDue) return leadership;
  effects.push(heartbeatTimer(context, context.settings.commitNoticeMs));
  return patchLeadership(leadership, { isNoticeDue: true });
}

/**
 * Cancels the early heartbeat if new entries have just carried the commit index to every follower.
 * The heartbeat never moves past its regular time, which is also the quorum check. In thrifty mode
 * the timer restarts at `commitNoticeMs`, which bounds the delay for the deferred followers.
 */
export function cancelCommitNotice(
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
