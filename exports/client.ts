/**
 * `raftchart/client`: the client of replicated actors, which loads no server. `raftchart/node` and
 * `raftchart` export the same objects.
 */

export type { CallOptions, WatchOptions } from '../actors/client/asyncClient.js';
export {
  RaftError,
  type RaftErrorCode,
  type RejectionReason,
  type SchemaIssue,
} from '../actors/raftError.js';
export type { ReadOptions } from '../actors/server.js';
export type { Clock } from '../actors/time/clock.js';
export { tlsFiles } from '../actors/transport/tcp/nodeTls.js';
export type { ListenerTlsOptions } from '../actors/transport/tcp/nodeTlsFiles.js';
export type { OutcomeType } from '../machines/state/outcome.js';
export type { FeedPage } from '../services/replicated/client/feedTypes.js';
export type { ReplicatedLogic } from '../services/replicated/client/replicatedLogic.js';
export type { Client, HasMachines } from '../services/replicated/clientTypes.js';
export type { InstanceCounts } from '../services/replicated/reads/listing/scanInstances.js';
export { connect } from '../services/replicated/server/client/nodeConnect.js';
export type { ConnectOptions } from '../services/replicated/server/client/nodeOpenClient.js';
