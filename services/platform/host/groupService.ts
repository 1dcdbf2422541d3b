/**
 * What the groups of a process replicate. The process runs Raft, shard administration, membership
 * and backups in the same way for every service. The services are the key-value store
 * (`../../kv/service/kvService.ts`) and the actors (`../../replicated/server/machineService.ts`).
 */

import type { ServerActor } from '../../../actors/serverActor.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { DeferredBytes } from '../../../actors/wire/rawJson.js';
import type { ProposedEntry, ServerId } from '../../../machines/state/entry.js';
import type { BackupHeader } from '../operations/backup/backupFormat.js';
import type { CommandPort, GroupLogs, RunningScript } from '../redis/commandPort.js';
import type { RedisServerOptions } from '../redis/redisServer.js';
import type { SlowLog } from '../redis/slowLog.js';
import type { AdminCodec, GroupClient } from '../sharding/admin/storeAccess.js';
import type { ShardNeighbours } from '../sharding/shards/planning/planExchange.js';
import type { ShardedStateMachine } from '../sharding/shards/sharded.js';
import type { GroupAccess, HostedGroup } from './connections/hostedGroup.js';
import type { EntryEnvelope, GroupHooks, GroupStateMachine } from './group/groupStateMachine.js';
import type { MemoryLimit } from './group/memoryLimit.js';
import type { HostPlatform } from './platform.js';

export interface GroupService {
  /** Whether even a single group uses thrifty replication by default. */
  readonly isThrifty?: boolean;
  /** The fields that identify the service in a backup. */
  readonly backup: Pick<BackupHeader, 'service' | 'hasMachines'>;
  readonly codec: AdminCodec;
  /** The first byte of a request with an identity stamp. No other request starts with it. */
  readonly stampOpcode: number;
  readonly frontEnd: ServiceFrontEnd;
  /** Whether a command to a group of other processes needs a session. Default: none does. */
  readonly needsSession?: (command: Uint8Array) => boolean;
  /** Encodes a result of the state machine. */
  readonly encodeValue: (value: unknown) => Uint8Array;
  /** Like `encodeValue`, for a result that the session table keeps. Default: `encodeValue`. */
  readonly encodeCachedValue?: (value: unknown) => DeferredBytes | Uint8Array;
  createStore(host: GroupStoreHost): GroupStore;
}

/** How a service appears on the Redis port. */
export interface ServiceFrontEnd extends Pick<RedisServerOptions, 'createService'> {
  createPort(groups: ProcessGroups): CommandPort;
}

/** What a process provides to the `CommandPort` of its service. */
export interface ProcessGroups {
  /** The hosted groups whose identity matches the plan. The list changes while it is in use. */
  readonly hosted: readonly HostedGroup[];
  readonly connectionTo: (group: string) => GroupAccess;
  /** Whether the operator has declared a group lost. */
  readonly isLost: (group: string) => boolean;
  readonly watch: GroupLogs['watch'];
  readonly executeOnce: GroupLogs['execute'];
  /** The members of `CommandPort` that describe this process and need no routing. */
  readonly processInfo: Omit<CommandPort, 'execute' | 'query' | 'isSharded' | 'runs' | 'slots'>;
  readonly clock: Clock;
}

/** What a group's server provides to its store. */
export interface GroupStoreHost {
  readonly group: string;
  readonly serverId: ServerId;
  readonly platform: HostPlatform;
  readonly neighbours: ShardNeighbours<Uint8Array> & { connectionTo(group: string): GroupClient };
  readonly memory: MemoryLimit;
  readonly slowLog: SlowLog;
  /** Logs a one-line notice for the operator. */
  readonly log: (line: string) => void;
  /** Returns the Raft server, which is created after the store. */
  readonly server: () => ServerActor;
  /** Proposes a log entry. Returns false, without calling `onSettled`, if it was not appended. */
  readonly propose: (entry: ProposedEntry, onSettled: () => void) => boolean;
}

/** One server's copy of a group's data. */
export interface GroupStore {
  readonly stateMachine: GroupStateMachine &
    Pick<ShardedStateMachine<never, never>, 'shardStatus' | 'shardActivity'>;
  readonly hooks: readonly GroupHooks[];
  readonly limiter?: EntryEnvelope;
  /** Returns the script that this server is running in slices, if any. */
  readonly runningScript?: () => RunningScript | undefined;
  /** Starts a watch without a timeout for this process, if the query allows that. */
  readonly watchLocally?: (
    query: Uint8Array,
    answer: (reply: Uint8Array) => void,
  ) => Cancel | undefined;
  /** Returns the service's own fields of INFO. */
  readonly infoFields?: () => Readonly<Record<string, number>>;
  /** Returns what another group must know before it moves shards here, as a JSON value. */
  readonly health?: () => unknown;
  /** Evaluates a query on the local state, which may be stale. */
  peek(query: Uint8Array): Uint8Array;
  /** Returns the memory that counts against the process's limit, in bytes. */
  heldBytes(): number;
  /** Returns the part of `heldBytes` that is on the JavaScript heap. Default: 0. */
  heapBytes?(): number;
  /** Tells the operator what a full server refuses, and what frees memory. Default: for keys. */
  whenFull?(): string;
  /** Returns the number of keys, and the number of keys with an expiry. */
  counts(): { readonly keys: number; readonly expires: number };
}
