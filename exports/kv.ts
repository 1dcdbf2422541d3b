/** `raftchart/kv`: the key-value service, its Redis front end, and its client (`Clerk`). */

export type { Codec } from '../actors/applying/stateMachine.js';
export type { Status } from '../actors/observing/status.js';
export { Clerk, type ClerkConnection, KvError } from '../services/kv/clerk.js';
export { kvServer } from '../services/kv/service/nodeKvServer.js';
export {
  bytesCodec,
  type KvStateMachine,
  kvStateMachine,
  type LimitedStore,
  shardableKvStateMachine,
} from '../services/kv/store/kvStore.js';
export type { KvServer, Notice } from '../services/platform/host/hostProcess.js';
export type { KvGroupOptions, KvServerOptions } from '../services/platform/host/serverOptions.js';
export type { RedisTlsSource } from '../services/platform/redis/platform.js';
export type { Reply } from '../services/platform/redis/protocol/reply.js';
export { slotCodec } from '../services/platform/redis/protocol/slotCodec.js';
export type { Shardable } from '../services/platform/sharding/shardable/shardable.js';
export type {
  ShardOrder,
  ShardVerdict,
} from '../services/platform/sharding/shards/controlCommands.js';
export type { ShardCodec } from '../services/platform/sharding/shards/shardCodec.js';
export type { ShardStatus } from '../services/platform/sharding/shards/shardStatus.js';
export type { ReadingsCodec } from '../services/platform/sharding/transactions/readValidationCodec.js';
export type { TransactionCodec } from '../services/platform/sharding/transactions/transactionCodec.js';
