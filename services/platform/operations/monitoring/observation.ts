/** A snapshot of a process's monitored state. Metrics and health probes are derived from it. */
import type { Status } from '../../../../actors/observing/status.js';
import type { DiskSpace } from '../../../../actors/store/disk.js';
import type { TransportStatistics } from '../../../../actors/transport/transport.js';
import type { ShardActivity } from '../../sharding/shards/shardActivity.js';
import type { ShardStatus } from '../../sharding/shards/shardStatus.js';
import type { HistogramData } from './histogram.js';
import type { InstanceStatistics } from './machineOverview.js';

export interface Observation {
  /** When the observation was made, in ms since 1970. */
  readonly atMs: number;
  readonly servers: readonly ServerObservation[];
  /** The statistics of each source of client commands: a Redis front end or an embedded server. */
  readonly commands: readonly CommandObservation[];
  readonly services: readonly KvObservation[];
}

export interface ServerObservation {
  readonly group: string;
  readonly status: Status;
  /** Why the liveness probe fails for this server. Undefined if the probe passes. */
  readonly notLive: string | undefined;
  /** Why the readiness probe fails for this server. Undefined if the probe passes. */
  readonly notReady: string | undefined;
  /** Whether the server's group serves no client yet, so that the process is ready without it. */
  readonly isAwaitingShards?: boolean | undefined;
  /** The cluster's time according to this server, in ms since 1970. */
  readonly clusterTimeMs: number;
  /** The highest commit index that this server knows of. Its own log may not reach that index. */
  readonly knownCommitIndex: number;
  readonly isInstallingSnapshot: boolean;
  readonly counts: EventCounts;
  /** How many requests wait for admission to the log, and how many were refused for overload. */
  readonly overload: { readonly waiting: number; readonly refused: number };
  readonly syncs: HistogramData;
  readonly diskSpace: DiskSpace | undefined;
  readonly transport: TransportStatistics | undefined;
  /** The group's shard status and activity. Absent unless the state machine is sharded. */
  readonly shards: (ShardActivity & { readonly status: ShardStatus }) | undefined;
  /** Absent unless the state machine is from `replicate`. */
  readonly instances: InstanceStatistics | undefined;
}

export const noEvents = {
  termChanges: 0,
  leaderChanges: 0,
  elections: 0,
  snapshotsTaken: 0,
  snapshotsInstalled: 0,
  snapshotFailures: 0,
  stalls: 0,
  instanceFailures: 0,
};

/** How often each event occurred since monitoring began. */
export type EventCounts = Readonly<typeof noEvents>;

export interface CommandObservation {
  readonly server: string;
  /** The group's name. For a Redis front end, it is the first group of the process. */
  readonly group: string;
  readonly write: HistogramData;
  readonly read: HistogramData;
  /** Counts the failed commands: those that had no effect, and those with an unknown outcome. */
  readonly failures: { readonly notDone: number; readonly unknown: number };
}

export interface KvObservation {
  readonly server: string;
  /** The name of the first Raft group that the process hosts. */
  readonly group: string;
  readonly dataBytes: number;
  /** The memory limit (`maxmemory`), in bytes. 0 means no limit. */
  readonly dataBytesMax: number;
  /** Whether writes are rejected because this or another server is over its memory limit. */
  readonly isFull: boolean;
  readonly keysByGroup: Readonly<Record<string, number>>;
  readonly redis: RedisStatistics;
  /** Whether that port serves only administration, as on a server of actors. */
  readonly isAdminPort?: boolean;
}

/** The state and the totals of a Redis front end. */
export interface RedisStatistics {
  readonly clients: number;
  readonly clientsMax: number;
  readonly connections: number;
  readonly commands: number;
  /** The number of connections that were rejected because of the `maxclients` limit. */
  readonly rejectedConnections: number;
  readonly failedLogins: number;
  readonly failedHandshakes?: number | undefined;
  readonly deniedCommands?: number | undefined;
  /** When the certificates expire, in ms since 1970, by purpose: `redis`, `redis_ca`. */
  readonly certificateExpiries?: Readonly<Record<string, number>> | undefined;
}
