/**
 * `raftchart/client`: the client of replicated actors, which loads no server. `raftchart/node` and
 * `raftchart` export the same objects.
 */

export { RaftError, type RaftErrorCode } from '../actors/raftError.js';
export { tlsFiles } from '../actors/transport/tcp/nodeTls.js';
export type {
  ConnectedClient,
  MachinesClient,
} from '../services/replicated/server/client/machinesClient.js';
export { connect } from '../services/replicated/server/client/nodeConnect.js';
export type { ConnectOptions } from '../services/replicated/server/client/nodeOpenClient.js';
