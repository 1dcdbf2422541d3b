/** The default memory limit for a server's data. */
import { memoryBytes } from '../operations/memory/nodeMemory.js';

/** Memory reserved for Node itself, its young generation and client buffers. */
const processOverheadBytes = 256 * 1024 * 1024;

/**
 * Returns the data limit, in bytes, for one server. `servers` is the number of servers that share
 * this machine or container.
 *
 * The limit is a third of the server's memory after subtracting `processOverheadBytes`. The rest is
 * needed for two reasons. The log since the last snapshot may grow as large as the state, and
 * installing a snapshot briefly holds the state twice. The limit is never less than an eighth of
 * the server's memory.
 */
export function dataBytesMax(servers = 1, bytes = memoryBytes()): number {
  const bytesPerServer = bytes / servers;
  return Math.floor(Math.max((bytesPerServer - processOverheadBytes) / 3, bytesPerServer / 8));
}
