/**
 * What the groups of a process replicate. The process runs Raft, shard administration, membership
 * and backups in the same way for every service. `kvService.ts` is the key-value store, and
 * `../../machineServer/` hosts replicated machines.
 */
import type { commandKindOf } from '../../actors/applying/stateMachine.js';
import type { ServerActor } from '../../actors/serverActor.js';
import type { ProposedEntry, ServerId } from '../../machines/entry.js';
import type { BackupHeader } from '../operations/backup/backupFormat.js';
import type { AdminCodec, GroupClient } from '../sharding/admin/storeAccess.js';
import type { ShardNeighbours } from '../sharding/shards/planning/planExchange.js';
import type { ShardedStateMachine } from '../sharding/shards/sharded.js';
import type { RunningScript } from './redis/commandPort.js';
import type { SlowLog } from './redis/slowLog.js';
import type { KvPlatform } from './platform.js';
import type { EntryLimiter } from '../kv/service/entryLimiter.js';
import type { GroupHooks, GroupStateMachine } from './group/groupStateMachine.js';
import type { GrowingEntries } from '../kv/service/growingEntries.js';
import type { KeyWatchHooks } from '../kv/service/keyWatches.js';
import type { MemoryLimit } from './group/memoryLimit.js';

export interface GroupService {
  /** The fields that identify the service in a backup. */
  readonly backup: Pick<BackupHeader, 'service' | 'hasMachines'>;
  readonly codec: AdminCodec;
  /** The first byte of a request with an identity stamp. No other request starts with it. */
  readonly stampOpcode: number;
  /** The error for the data commands of Redis clients. Absent if the service runs them. */
  readonly redisRejection?: string;
  /** Returns the kind of request that a command needs. */
  readonly kindOf: (command: Uint8Array) => ReturnType<typeof commandKindOf>;
  /** Encodes a result of the state machine. */
  readonly encodeValue: (value: unknown) => Uint8Array;
  createStore(host: GroupStoreHost): GroupStore;
}

/** What a group's server provides to its store. */
export interface GroupStoreHost {
  readonly group: string;
  readonly serverId: ServerId;
  readonly platform: KvPlatform;
  readonly neighbours: ShardNeighbours<Uint8Array> & { connectionTo(group: string): GroupClient };
  readonly memory: MemoryLimit;
  readonly slowLog: SlowLog;
  readonly growingEntries: GrowingEntries;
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
  readonly limiter?: EntryLimiter;
  /** Returns the script that this server is running in slices, if any. */
  readonly runningScript?: () => RunningScript | undefined;
  /** Starts a watch without a timeout for this process, if the query allows that. */
  readonly watchLocally?: KeyWatchHooks['watchLocally'];
  /** Returns the service's own fields of INFO. */
  readonly infoFields?: () => Readonly<Record<string, number>>;
  /** Evaluates a query on the local state, which may be stale. */
  peek(query: Uint8Array): Uint8Array;
  /** Returns the memory that counts against the process's limit, in bytes. */
  heldBytes(): number;
  /** Returns the number of keys, and the number of keys with an expiry. */
  counts(): { readonly keys: number; readonly expires: number };
}
