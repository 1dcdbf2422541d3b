/**
 * `raftchart/node`: servers and workers of replicated actors, and the adapters for files,
 * TCP with TLS, metrics and logs. It also exports `connect` of `raftchart/client`, with its types.
 */

export type { CallOptions, WatchOptions } from '../actors/client/asyncClient.js';
export {
  type DiagnosticsMessage,
  eventsChannelName,
  publishEvents,
} from '../actors/observing/nodeDiagnostics.js';
export type { Status } from '../actors/observing/status.js';
export type { ReadOptions } from '../actors/server.js';
export type { LogStore, PurgeProgress } from '../actors/store/logStore.js';
export { directoryStore } from '../actors/store/nodeDirectoryStore.js';
export type { ProgressNote } from '../actors/store/progressNote.js';
export type { Clock } from '../actors/time/clock.js';
export type { TcpClientOptions } from '../actors/transport/tcp/nodeTcpClient.js';
export { type TcpClientPort, tcpClientPort } from '../actors/transport/tcp/nodeTcpClientPort.js';
export type { TcpOptions } from '../actors/transport/tcp/nodeTcpOptions.js';
export { tcpTransport } from '../actors/transport/tcp/nodeTcpTransport.js';
export { type TlsOptions, type TlsSource, tlsFiles } from '../actors/transport/tcp/nodeTls.js';
export type { ListenerTlsOptions } from '../actors/transport/tcp/nodeTlsFiles.js';
export type {
  Forwarded,
  ForwardStream,
  Transport,
  TransportNotice,
  TransportStatistics,
} from '../actors/transport/transport.js';
export type { Message } from '../machines/state/messages.js';
export {
  type BackupFileOptions,
  backupToFile,
} from '../services/platform/operations/backup/nodeBackupFile.js';
export type { LiveViewOptions } from '../services/platform/operations/monitoring/live/nodeLiveRoutes.js';
export type {
  LogFormat,
  LogLevel,
  LogRecord,
} from '../services/platform/operations/monitoring/logger.js';
export {
  type LogOptions,
  logEvents,
} from '../services/platform/operations/monitoring/nodeLogging.js';
export {
  createMonitoringHandler,
  type MonitoringHandler,
  type MonitoringOptions,
} from '../services/platform/operations/monitoring/nodeMonitoringHandler.js';
export type { Monitorable } from '../services/platform/operations/monitoring/source.js';
export { aclFile } from '../services/platform/redis/nodeAclFile.js';
export type { FeedPage } from '../services/replicated/client/feedTypes.js';
export type { ReplicatedLogic } from '../services/replicated/client/replicatedLogic.js';
export type { Client, HasMachines } from '../services/replicated/clientTypes.js';
export type { InstanceCounts } from '../services/replicated/reads/listing/scanInstances.js';
export type { Replicated } from '../services/replicated/replicate.js';
export { connect } from '../services/replicated/server/client/nodeConnect.js';
export type { ConnectOptions } from '../services/replicated/server/client/nodeOpenClient.js';
export {
  type ActivityWorker,
  type ActivityWorkerOptions,
  startWorker,
} from '../services/replicated/server/client/nodeWorker.js';
export type { DevServer, DevServerOptions } from '../services/replicated/server/dev/devServer.js';
export { devServer } from '../services/replicated/server/dev/nodeDevServer.js';
export type {
  MachineServer,
  ServeMachinesOptions,
} from '../services/replicated/server/machineServer.js';
export { serveMachines } from '../services/replicated/server/nodeServeMachines.js';
