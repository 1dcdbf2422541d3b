/** `raftchart/kv`: the key-value service, its Redis front end, and its client (`Clerk`). */

export type { KvReport } from '../services/host/group/serverReport.js';
export { type KvServer, type Notice } from '../services/host/hostProcess.js';
export {
  type FolderContent,
  foundKvServer,
  inspectFolder,
  type KvFounding,
} from '../services/host/nodeDataFolder.js';
export { slotCodec } from '../services/host/protocol/slotCodec.js';
export { aclFile } from '../services/host/redis/nodeAclFile.js';
export type { RedisTlsSource } from '../services/host/redis/platform.js';
export type {
  KvGroupOptions,
  KvServerOptions,
} from '../services/host/serverOptions.js';
export { Clerk, type ClerkConnection, KvError } from '../services/kv/clerk.js';
export { kvServer } from '../services/kv/service/nodeKvServer.js';
export {
  bytesCodec,
  type KvStateMachine,
  kvStateMachine,
  shardableKvStateMachine,
} from '../services/kv/store/kvStore.js';
