/** The production log store: a write-ahead log in a folder. */
import type { LogStore } from './logStore.js';
import { nodeDisk, type Warn } from './nodeDisk.js';
import { walStore } from './wal/walStore.js';

/**
 * Creates a log store in the folder at `path`, which is created if necessary. Only one store may
 * use the folder at a time: opening a second one, in any process, fails with `RAFT_STORE_LOCKED`.
 * A worker of `node:cluster` first waits up to 30 s for the folder, and tells `warn` so.
 * If other machines may share the file system, `warn` is called on every `open`.
 * It also names the entry in which a server died. The default emits a Node process warning.
 *
 * @example
 * ```ts
 * import { bootstrapServer } from 'raftchart';
 * import { directoryStore } from 'raftchart/node';
 *
 * const store = directoryStore('./data/s1');
 * await bootstrapServer({ id: 's1', cluster: 'shop', servers: { s1: '10.0.0.1:7101' }, store });
 * ```
 */
export function directoryStore(path: string, warn: Warn = emitWarning): LogStore {
  return walStore({ disk: nodeDisk(path, warn) });
}

function emitWarning(message: string): void {
  process.emitWarning(message);
}
