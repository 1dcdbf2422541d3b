/** `raftchart/kv`: the key-value service, its Redis front end, and its client (`Clerk`). */

export { Clerk, type ClerkConnection, KvError } from '../services/kv/clerk.js';
export { kvServer } from '../services/kv/service/nodeKvServer.js';
export {
  bytesCodec,
  type KvStateMachine,
  kvStateMachine,
  shardableKvStateMachine,
} from '../services/kv/store/kvStore.js';
export type { KvReport } from '../services/platform/host/group/serverReport.js';
export { type KvServer, type Notice } from '../services/platform/host/hostProcess.js';
export {
  type FolderContent,
  foundKvServer,
  inspectFolder,
  type KvFounding,
} from '../services/platform/host/nodeDataFolder.js';
export type {
  KvGroupOptions,
  KvServerOptions,
} from '../services/platform/host/serverOptions.js';
export { aclFile } from '../services/platform/redis/nodeAclFile.js';
export type { RedisTlsSource } from '../services/platform/redis/platform.js';
export { slotCodec } from '../services/platform/redis/protocol/slotCodec.js';
