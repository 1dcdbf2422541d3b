/** The frames that the live view's page receives. Counters are totals, so frames may be skipped. */
import type { FailedInstance } from '../../../../../actors/failedActors.js';
import { isLoopback } from '../../../../../actors/transport/address.js';
import type { OpenMove } from '../../../sharding/shards/openMove.js';
import type { BlockedMoves } from '../../../sharding/shards/shardStatus.js';
import type { MachineOverview } from '../machineOverview.js';

export interface LiveFrame {
  /** The monotonic time of the process, in ms. */
  readonly atMs: number;
  /** The ids of the servers in the process that made this frame. */
  readonly servers: readonly string[];
  /** The URL of this process's page, if the process knows it. */
  readonly ownUrl: string | undefined;
  /** The URLs of the pages of the cluster's processes, as the operator has listed them. */
  readonly peers: readonly string[];
  /** The URLs of the other members' pages, as the members have reported them. */
  readonly foundPeers: readonly string[];
  readonly groups: readonly LiveGroup[];
  /** The groups of the shard plan that have no server in this process. */
  readonly otherGroups: readonly string[];
  /** The bucket counts of this process's latency histograms. */
  readonly latencies: Readonly<Record<'write' | 'read' | 'sync', readonly number[]>>;
  readonly failedCommands: number;
  /** Whether writes are rejected because a server is over `maxmemory`. */
  readonly isMemoryFull: boolean;
}

export interface LiveGroup {
  readonly name: string;
  readonly term: number;
  /** Why the group is unavailable, as far as this process knows. Undefined if it is available. */
  readonly problem: string | undefined;
  /** How many more voters may fail without losing the quorum. Unknown without a leader's report. */
  readonly canLose: number | undefined;
  readonly commitIndex: number;
  readonly members: readonly LiveMember[];
  readonly keyCount: number | undefined;
  readonly shardCount: number | undefined;
  readonly moves: readonly OpenMove[];
  /** How many of the group's shards the plan gives to each other group. */
  readonly plannedMoves: readonly (readonly [to: string, shardCount: number])[];
  readonly blockedMoves: readonly BlockedMoves[];
  readonly machines: readonly MachineOverview[];
  /** The failed statechart instances. Empty unless the option `showKeys` is set. */
  readonly failedInstances: readonly FailedInstance[];
}

export interface LiveMember {
  readonly id: string;
  readonly membership: 'voter' | 'learner' | 'leaving';
  /** The Raft role. It means nothing if `absence` is set. */
  readonly role: string;
  readonly term: number;
  /** Why the member is absent. `unknown`: neither this process nor a leader has its status. */
  readonly absence?: 'silent' | 'stopped' | 'unknown' | undefined;
  readonly silentMs?: number | undefined;
  readonly lagEntries?: number | undefined;
  readonly lagMs?: number | undefined;
  /** A condition that needs attention, in a few words. */
  readonly warning?: string | undefined;
}

/** Whether a URL's host name is a loopback address. An IPv6 address may be in brackets. */
export function isLoopbackName(hostname: string): boolean {
  return isLoopback({ host: hostname.replaceAll(/^\[|\]$/gu, ''), port: 0 });
}
