/** The IPC messages between `raftchart start` and its server processes. */
import type { Status } from '../../../actors/observing/status.js';
import type { LogRecord } from '../../../services/platform/operations/monitoring/logger.js';

/** A process's status in each group that it hosts, by group name. */
export type GroupStatuses = Readonly<Record<string, Status>>;

/** A message from a server process to its parent, `raftchart start`. */
export type ServerMessage =
  /** The server accepts Redis clients. */
  | { readonly type: 'listening' }
  /** The server was removed from its cluster, and exits permanently. */
  | { readonly type: 'removed' }
  /** The server's status has changed. `status` is its status in its first group. */
  | { readonly type: 'status'; readonly status: Status; readonly groups: GroupStatuses }
  | { readonly type: 'log'; readonly record: LogRecord };

/** A message from `raftchart start` to one of its server processes. */
export interface SupervisorCommand {
  readonly type: 'stop';
}

/** How often a server checks whether its log indexes have changed, and reports its status if so. */
export const statusIntervalMs = 250;
