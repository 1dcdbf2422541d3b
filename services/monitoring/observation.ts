/** What a monitor knows about a process at one moment. Metrics and probes are views of it. */
import type { Status } from '../../actors/observing/status.js';
import type { DiskSpace } from '../../actors/store/disk.js';
import type { TransportStatistics } from '../../actors/transport/transport.js';
import type { ShardActivity } from '../shards/shardActivity.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import type { HistogramData } from './histogram.js';

export interface Observation {
  /** When the observation was made, in ms since 1970. */
  readonly atMs: number;
  /** One for each Raft server in the process. */
  readonly servers: readonly ServerObservation[];
  /** One for each source of client commands: a Redis front end, or an embedded server. */
  readonly commands: readonly CommandObservation[];
  /** One for each key-value server. */
  readonly services: readonly KvObservation[];
}

export interface ServerObservation {
  readonly group: string;
  readonly status: Status;
  /** Why the server is not live; undefined if it is. */
  readonly notLive: string | undefined;
  /** Why the server is not ready; undefined if it is. */
  readonly notReady: string | undefined;
  /** The cluster's time according to this server, in ms since 1970. */
  readonly clusterTimeMs: number;
  /** The highest commit index that this server has heard of. It may lack those entries. */
  readonly knownCommitIndex: number;
  readonly isInstallingSnapshot: boolean;
  readonly counts: EventCounts;
  readonly syncs: HistogramData;
  readonly diskSpace: DiskSpace | undefined;
  readonly transport: TransportStatistics | undefined;
  /** Absent unless the state machine is sharded. */
  readonly shards: (ShardActivity & { readonly status: ShardStatus }) | undefined;
}

/** How often each event occurred since monitoring began. */
export interface EventCounts {
  readonly termChanges: number;
  readonly leaderChanges: number;
  readonly elections: number;
  readonly snapshotsTaken: number;
  readonly snapshotsInstalled: number;
  readonly snapshotFailures: number;
  readonly stalls: number;
  readonly instanceFailures: number;
}

export interface CommandObservation {
  readonly server: string;
  /** The group's name. For a Redis front end, it is the first group of the process. */
  readonly group: string;
  readonly write: HistogramData;
  readonly read: HistogramData;
  /** The commands that certainly had no effect, and those whose outcome is unknown. */
  readonly failures: { readonly notDone: number; readonly unknown: number };
}

export interface KvObservation {
  readonly server: string;
  /** The first group of the process. */
  readonly group: string;
  readonly dataBytes: number;
  /** `maxmemory`; 0 means no limit. */
  readonly dataBytesMax: number;
  /** Whether writes are rejected because this or another server is over its limit. */
  readonly isFull: boolean;
  readonly keysByGroup: Readonly<Record<string, number>>;
  readonly redis: RedisStatistics;
}

/** The state and the totals of a Redis front end. */
export interface RedisStatistics {
  readonly clients: number;
  readonly clientsMax: number;
  readonly connections: number;
  readonly commands: number;
  /** The connections that were rejected at `maxclients`. */
  readonly rejectedConnections: number;
  readonly failedLogins: number;
  /** The connections that failed their TLS handshake. */
  readonly failedHandshakes?: number | undefined;
  /** The commands that the ACL did not permit. */
  readonly deniedCommands?: number | undefined;
  /** When the certificates expire, in ms since 1970, by purpose: `redis`, `redis_ca`. */
  readonly certificateExpiries?: Readonly<Record<string, number>> | undefined;
}
