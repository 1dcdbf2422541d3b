/** Formats a Raft server's status as fields of INFO, for operators and monitoring. */
import type { FollowerStatus, Status } from '../../../../actors/observing/status.js';

/** Returns the INFO fields in display order. A leader has an extra field for each follower. */
export function statusLines(status: Status): Record<string, string | number> {
  const followers = Object.entries(status.followers).map(
    ([id, follower]) => [`follower_${id}`, followerLine(follower)] as const,
  );
  return {
    server_id: status.id,
    role: status.role,
    term: status.term,
    leader: status.leaderId ?? '',
    transfer_to: status.transferTo ?? '',
    commit_index: status.commitIndex,
    applied_index: status.lastApplied,
    last_index: status.lastIndex,
    base_index: status.baseIndex,
    snapshot_index: status.snapshotIndex,
    log_time_ms: status.logTimeMs,
    ...(status.clockAheadMs === undefined ? {} : { clock_ahead_ms: status.clockAheadMs }),
    sessions: status.sessions,
    disk: status.disk,
    ...(status.release && { raftchart_version: status.release }),
    ...(status.featureLevel && {
      feature_level: status.featureLevel.active,
      feature_level_supported: status.featureLevel.supported,
      feature_level_held: status.featureLevel.held ?? '',
    }),
    ...Object.fromEntries(followers),
  };
}

/** Formats a follower in the `name=value,...` form that INFO uses for compound fields. */
function followerLine(follower: FollowerStatus): string {
  const fields: [string, string | number][] = [
    ['state', follower.state],
    ['match', follower.matchIndex],
    ['lag_entries', follower.lagEntries],
    ['lag_bytes', follower.lagBytes],
    ['lag_ms', Math.round(follower.lagMs)],
    ['silent_ms', follower.silentMs],
  ];
  if (follower.snapshotOffset !== undefined) {
    fields.push(['snapshot_offset', follower.snapshotOffset]);
  }
  return fields.map(([name, value]) => `${name}=${value}`).join(',');
}
