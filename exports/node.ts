/** `raftchart/node`: the Node adapters for servers and clients: file storage, and TCP with TLS. */

export {
  type DiagnosticsMessage,
  eventsChannelName,
  publishEvents,
} from '../actors/observing/nodeDiagnostics.js';
export { directoryStore } from '../actors/store/nodeDirectoryStore.js';
export {
  type TcpClientOptions,
  type TcpClientPort,
  tcpClientPort,
} from '../actors/transport/tcp/nodeTcpClient.js';
export type { TcpOptions } from '../actors/transport/tcp/nodeTcpLimits.js';
export { tcpTransport } from '../actors/transport/tcp/nodeTcpTransport.js';
export { type TlsOptions, type TlsSource, tlsFiles } from '../actors/transport/tcp/nodeTls.js';
