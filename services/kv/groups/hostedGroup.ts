/** The interfaces through which routing reaches local and remote groups. */
import type { ServerId } from '../../../machines/entry.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import type { CommandPort, PortResult } from '../redis/commandPort.js';

/** Access to one group's log and state. Commands take effect in submission order. */
export interface GroupAccess extends Pick<CommandPort, 'execute' | 'query'> {
  /** Reads the local state synchronously. The result may be stale. */
  peek?(query: Uint8Array): PortResult;
  /** Submits the commands batched so far, without waiting for the end of the event-loop tick. */
  flush?(): void;
}

/** A group that has a server in this process. */
export interface HostedGroup {
  readonly name: string;
  /** The id of the group's server in this process. */
  readonly serverId: ServerId;
  readonly port: GroupAccess;
  /**
   * Returns the group's shard status as of the last entry that this server has applied. The same
   * object is returned until the status changes.
   */
  shardStatus(): ShardStatus;
  /** The group's leader, as far as this server knows. */
  leaderId(): ServerId | undefined;
}
