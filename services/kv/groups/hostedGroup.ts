/** The interfaces through which routing reaches local and remote groups. */
import type { LocalGroup } from '../../shards/routing/routingTable.js';
import type { CommandPort, PortResult } from '../redis/commandPort.js';

/** Access to one group's log and state. Commands take effect in submission order. */
export interface GroupAccess extends Pick<CommandPort, 'execute' | 'query'> {
  /** Reads the local state synchronously. The result may be stale. */
  peek?(query: Uint8Array): PortResult;
  /** Submits the commands batched so far, without waiting for the end of the event-loop tick. */
  flush?(): void;
}

/** A group that has a server in this process. */
export interface HostedGroup extends LocalGroup {
  readonly port: GroupAccess;
}
