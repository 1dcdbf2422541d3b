/** The interfaces through which routing reaches local and remote groups. */

import type { CommandPort, PortSuccess } from '../../redis/commandPort.js';
import type { LocalGroup } from '../../sharding/shards/routing/routingTable.js';
import type { ShardConfiguration } from '../../sharding/shards/shardConfiguration.js';

/** Access to one group's log and state. Commands take effect in submission order. */
export interface GroupAccess extends Pick<CommandPort, 'execute' | 'query'> {
  /** Reads the local state synchronously. The result may be stale. */
  peek?(query: Uint8Array): PortSuccess;
  /** Submits the commands batched so far, without waiting for the end of the event-loop tick. */
  flush?(): void;
}

/** A group that has a server in this process. */
export interface HostedGroup extends LocalGroup {
  readonly port: GroupAccess;
  /** Whether the server has left the group, so that requests must go to the other members. */
  readonly isRemoved?: boolean;
}

/** Returns the names of all groups. The group that holds the plan is first on every process. */
export function groupNamesOf(plan: ShardConfiguration, hosted: readonly HostedGroup[]): string[] {
  const { planner = hosted[0]!.name, groups, leaving } = plan;
  return [...new Set([planner, ...Object.keys({ ...groups, ...leaving })])];
}
