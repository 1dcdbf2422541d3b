/** Removes the times from the snapshot of a running server, since the model has no time. */
import type { Leadership } from '../../machines/leadership.js';
import type { ServerSnapshot } from '../../machines/server.js';

/** Returns the snapshot with every recorded time set to 0. */
export function withoutTimes(snapshot: ServerSnapshot): ServerSnapshot {
  const { leaderContactMs, leadership } = snapshot.context;
  const context = {
    ...snapshot.context,
    leaderContactMs: Math.min(leaderContactMs, 0),
    leadership: leadership && leadershipWithoutTimes(leadership),
  };
  return { ...snapshot, context } as ServerSnapshot;
}

function leadershipWithoutTimes(leadership: Leadership): Leadership {
  const followers = Object.entries(leadership.progress).map(([id, progress]) => {
    const { installing } = progress;
    const times = { movedMs: 0, contactMs: 0, answeredSentMs: 0 };
    return [id, { ...progress, ...times, installing: installing && { ...installing, sentMs: 0 } }];
  });
  return { ...leadership, progress: Object.fromEntries(followers) };
}
