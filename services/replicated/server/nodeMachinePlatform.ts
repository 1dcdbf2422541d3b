/** Node's platform for a process that hosts machines. */
import { getHeapStatistics } from 'node:v8';
import { nodePlatform } from '../../platform/host/nodePlatform.js';
import type { HostPlatform } from '../../platform/host/platform.js';
import type { KvServerOptions } from '../../platform/host/serverOptions.js';
import type { ClientListener } from '../../platform/redis/platform.js';
import { reserveFraction } from '../model/state/memoryBudget.js';

/** The part of the heap's limit that the young generation, the code and requests take. */
const heapOverheadBytes = 128 * 1024 * 1024;

/** The listener of a server that has no admin port. */
export const noListener: ClientListener = {
  listen: (_host, _port, done) => done(),
  tcpPort: () => 0,
  close: () => {},
};

/**
 * Both limits leave room for the reserve of accepted work, for the log, and for the replaced states
 * that a snapshot keeps while it is written.
 */
export function machinePlatform(options: KvServerOptions): HostPlatform {
  const platform = nodePlatform(options, 'admin clients');
  const heapBytes = getHeapStatistics().heap_size_limit;
  return {
    ...platform,
    dataBytesMax: () => Math.floor(platform.dataBytesMax() / (1 + reserveFraction)),
    heapBytesMax: Math.floor(Math.max((3 / 8) * (heapBytes - heapOverheadBytes), heapBytes / 8)),
  };
}
