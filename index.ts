/**
 * raftchart: replicated actors, servers, clients and sharding. Everything in this entry point runs
 * in Node and in browsers.
 */

export { fromReducer, type Reducer } from './actors/applying/fromReducer.js';
export type { LeaderCleanup, LeaderContext } from './actors/applying/leaderContext.js';
export {
  type AppliedEntry,
  CannotApply,
  type Codec,
  jsonCodec,
  type MakeStateMachine,
  type StateMachine,
  type Surroundings,
} from './actors/applying/stateMachine.js';
export type { Random } from './actors/basics/random.js';
export type { CallOptions, WatchOptions } from './actors/client/asyncClient.js';
export {
  type ClientOf,
  type ClientOptions,
  type CommandClient,
  createClient,
} from './actors/client/createClient.js';
export type { RequestPort } from './actors/client/sessionClient.js';
export {
  type Cluster,
  type ClusterChange,
  type ClusterOptions,
  createCluster,
} from './actors/cluster.js';
export type { MembersChange, MembersReport } from './actors/membersFormat.js';
export { clockScheduler } from './actors/observing/clockScheduler.js';
export type { Inspect, InspectionEvent } from './actors/observing/inspectFeed.js';
export type { Link, LinkContext } from './actors/observing/linkOperators.js';
export type { ElectionReason, LossReason, RaftEvent } from './actors/observing/raftEvents.js';
export type { OutboundRpc, Rpc } from './actors/observing/rpcs.js';
export type { FollowerStatus, MemberStatus, Status } from './actors/observing/status.js';
export type { Stream } from './actors/observing/stream.js';
export {
  RaftError,
  type RaftErrorCode,
  type RejectionReason,
  type SchemaIssue,
} from './actors/raftError.js';
export {
  type BootstrapOptions,
  bootstrapServer,
  type Connection,
  createServer,
  type JoinOptions,
  joinServer,
  type Outcome,
  type Proposal,
  type ReadOptions,
  type Server,
  type ServerOptions,
} from './actors/server.js';
export type { Applied } from './actors/serverActor.js';
export {
  type Disk,
  type DiskFile,
  type Done,
  type GrowingFile,
  type HasTime,
  type ReadableFile,
  type Release,
  StoreLocked,
} from './actors/store/disk.js';
export {
  type Identity,
  type LogStore,
  type PurgeProgress,
  type Recovered,
  type SnapshotReader,
  type SnapshotWriter,
  StoreDamaged,
  type StoreListener,
  type Write,
} from './actors/store/logStore.js';
export { type MemoryStoreOptions, memoryStore } from './actors/store/memoryStore.js';
export type { ProgressNote } from './actors/store/progressNote.js';
export { walStore } from './actors/store/wal/walStore.js';
export type { WalStoreOptions } from './actors/store/wal/walStoreOptions.js';
export { type Cancel, type Clock, systemClock } from './actors/time/clock.js';
export {
  type MemoryNetwork,
  type MemoryNetworkOptions,
  memoryNetwork,
} from './actors/transport/memoryTransport.js';
export type {
  ForwardAnswer,
  Forwarded,
  ForwardRequest,
  ForwardStream,
  Transport,
  TransportNotice,
  TransportOptions,
} from './actors/transport/transport.js';
export type { WatchLimits } from './actors/transport/watches.js';
export type { ServerVersions, VersionStatus } from './actors/versionStatus.js';
export type { SkippedEntry } from './actors/wire/skippedEntries.js';
export type { ClientSettings } from './machines/client/clientContext.js';
export type { DiskCondition } from './machines/state/context.js';
export type { Entry, EntryKind, ServerId } from './machines/state/entry.js';
export type { LogBase } from './machines/state/log.js';
export type { Message } from './machines/state/messages.js';
export type { FailureType, OutcomeType, RequestOutcome } from './machines/state/outcome.js';
export { defaultSettings, type Settings } from './machines/state/settings.js';
export type {
  ActorAdmin,
  AdminFilter,
  DeadLetter,
  EraseResult,
  HistoryEntry,
  InstanceDescription,
  InstanceDump,
  InstanceSummary,
  MachineSummary,
  RepairRequest,
  RepairResult,
  WorkerSummary,
} from './services/platform/operations/admin/actorAdmin.js';
export type { DeployProgress } from './services/platform/operations/admin/deployProgress.js';
export {
  type BackupConnection,
  type BackupOptions,
  type BackupSource,
  backup,
  type OpenBackup,
  type RestoreServerOptions,
  restoreServer,
  verifyBackup,
} from './services/platform/operations/backup/backup.js';
export {
  BackupError,
  type BackupGroup,
  type BackupHeader,
} from './services/platform/operations/backup/backupFormat.js';
export { boundMembers } from './services/platform/sharding/shardable/delegateMembers.js';
export {
  type Shardable,
  ShardElsewhere,
  type ShardHolder,
  type ShardObjection,
  type ShardPiece,
} from './services/platform/sharding/shardable/shardable.js';
export type { ShardRange, Shards } from './services/platform/sharding/shardable/shardRanges.js';
export type {
  ShardOrder,
  ShardVerdict,
} from './services/platform/sharding/shards/controlCommands.js';
export {
  fromShardReducer,
  type ShardReducer,
} from './services/platform/sharding/shards/fromShardReducer.js';
export type { Reconciliation } from './services/platform/sharding/shards/identity/reconcileOwners.js';
export {
  moveShards,
  type PlanShardsOptions,
  planShards,
  type ShardConnection,
} from './services/platform/sharding/shards/moveShards.js';
export type { ShardsEvent } from './services/platform/sharding/shards/planning/nextConfiguration.js';
export type { ShardNeighbours } from './services/platform/sharding/shards/planning/planExchange.js';
export type { ShardCodec } from './services/platform/sharding/shards/shardCodec.js';
export type {
  ShardConfiguration,
  ShardGroups,
} from './services/platform/sharding/shards/shardConfiguration.js';
export {
  type ShardedOptions,
  type ShardedStateMachine,
  sharded,
} from './services/platform/sharding/shards/sharded.js';
export {
  ShardedClient,
  type ShardedClientOptions,
  TransactionRefused,
} from './services/platform/sharding/shards/shardedClient.js';
export type { ShardStatus } from './services/platform/sharding/shards/shardStatus.js';
export type { TransactionCodec } from './services/platform/sharding/transactions/transactionCodec.js';
export type { DeployConsequence } from './services/replicated/admin/consequences.js';
export { actorAdmin } from './services/replicated/admin/createActorAdmin.js';
export {
  type FitReport,
  findUnfitInstances,
  type UnfitInstance,
} from './services/replicated/admin/findUnfitInstances.js';
export type { EventOptions } from './services/replicated/client/eventOptions.js';
export type { FeedChange, FeedOptions, FeedPage } from './services/replicated/client/feedTypes.js';
export type { ActorConnection } from './services/replicated/client/followChanges.js';
export type {
  CompactedEvent,
  ExecuteOptions,
  ExecuteResult,
  RejectedEvent,
  ReplicatedLogic,
  StartResult,
} from './services/replicated/client/replicatedLogic.js';
export type { ResultOptions } from './services/replicated/client/resultCall.js';
export type { UntilOption } from './services/replicated/client/untilReply.js';
export type { Client, ListOptions, ListOptionsOf } from './services/replicated/clientTypes.js';
export type { HistoryOptions } from './services/replicated/log/applying/historyRecorder.js';
export type {
  InstanceResult,
  InstanceView,
} from './services/replicated/model/state/instanceCommand.js';
export type { InstanceCounts } from './services/replicated/reads/listing/scanInstances.js';
export {
  type ActorCommand,
  type ActorQuery,
  type InstancePage,
  type ListedInstance,
  type Replicated,
  type ReplicateOptions,
  replicate,
} from './services/replicated/replicate.js';
export { now, random } from './services/replicated/sandbox/stepContext.js';
export {
  type ActivityCall,
  type ActivityOptions,
  activity,
  type InstanceCall,
  type ProgressCall,
  type RateOptions,
  type RetryOptions,
} from './services/replicated/step/activity.js';
export { at, type Deadline } from './services/replicated/step/deadline.js';
export type { Migrate, OldChild, OldInstance } from './services/replicated/step/machineVersions.js';
export { ask } from './services/replicated/step/messages/ask.js';
export {
  type InstanceOptions,
  instance,
  type LateOutputEvent,
} from './services/replicated/step/messages/instanceLogic.js';
export { reply, type WithReply } from './services/replicated/step/messages/reply.js';
export {
  type MessageOptions,
  sendToInstance,
  type UndeliveredEvent,
} from './services/replicated/step/messages/sendToInstance.js';
export {
  type Finding,
  NotReplicable,
} from './services/replicated/step/validation/notReplicable.js';
export {
  type InstanceOf,
  type LogicOf,
  type LogicWithInput,
  type TypedSendToInstance,
  typedSendToInstance,
} from './services/replicated/strictTypes.js';
