/** `raftchart/kv`: the key-value service, its Redis front end, and its client (`Clerk`). */
export { Clerk, type ClerkConnection, KvError } from '../services/kv/clerk.js';
export { aclFile } from '../services/kv/process/nodeAclFile.js';
export {
  type FolderContent,
  foundKvServer,
  inspectFolder,
  type KvFounding,
} from '../services/kv/process/nodeKvFolder.js';
export {
  type KvServer,
  kvServer,
  type Notice,
} from '../services/kv/process/nodeKvServer.js';
export type { KvReport } from '../services/kv/process/server/kvReport.js';
export type {
  KvGroupOptions,
  KvServerOptions,
} from '../services/kv/process/server/kvServerOptions.js';
export type { RedisTlsSource } from '../services/kv/redis/platform.js';
export {
  bytesCodec,
  type KvStateMachine,
  kvStateMachine,
  shardableKvStateMachine,
} from '../services/kv/store/kvStore.js';
export { slotCodec } from '../services/kv/store/slots.js';
