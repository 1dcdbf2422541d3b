/** `raftchart/kv`: the key-value service, its Redis front end, and its client (`Clerk`). */
export { Clerk, type ClerkConnection, KvError } from '../services/kv/clerk.js';
export { aclFile } from '../services/host/redis/nodeAclFile.js';
export {
  type FolderContent,
  foundKvServer,
  inspectFolder,
  type KvFounding,
} from '../services/host/nodeDataFolder.js';
export {
  type KvServer,
  kvServer,
  type Notice,
} from '../services/kv/service/nodeKvServer.js';
export type { KvReport } from '../services/host/group/serverReport.js';
export type {
  KvGroupOptions,
  KvServerOptions,
} from '../services/host/serverOptions.js';
export type { RedisTlsSource } from '../services/host/redis/platform.js';
export {
  bytesCodec,
  type KvStateMachine,
  kvStateMachine,
  shardableKvStateMachine,
} from '../services/kv/store/kvStore.js';
export { slotCodec } from '../services/kv/store/slots.js';
