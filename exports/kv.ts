/** `raftchart/kv`: the key-value service, its Redis front end, and its client (`Clerk`). */
export { Clerk, type ClerkConnection, KvError } from '../services/kv/clerk.js';
export { aclFile } from '../services/kv/nodeAclFile.js';
export {
  type FolderContent,
  foundKvServer,
  inspectFolder,
  type KvFounding,
} from '../services/kv/nodeKvFolder.js';
export {
  type KvServer,
  kvServer,
  type Notice,
} from '../services/kv/nodeKvServer.js';
export type { RedisTlsSource } from '../services/kv/redis/platform.js';
export type { KvReport } from '../services/kv/server/kvReport.js';
export type { KvGroupOptions, KvServerOptions } from '../services/kv/server/kvServerOptions.js';
export {
  bytesCodec,
  type KvStateMachine,
  kvStateMachine,
  shardableKvStateMachine,
} from '../services/kv/store/kvStore.js';
export { slotCodec } from '../services/kv/store/slots.js';
