/** Node's platform for a process that hosts machines. */
import { getHeapStatistics } from 'node:v8';
import { nodePlatform } from '../../host/nodePlatform.js';
import type { HostPlatform } from '../../host/platform.js';
import type { KvServerOptions } from '../../host/serverOptions.js';

/** Unlike keys, instances live on the JavaScript heap, whose limit may be far below the memory. */
export function machinePlatform(options: KvServerOptions): HostPlatform {
  const platform = nodePlatform(options);
  const heapShareBytes = Math.floor(getHeapStatistics().heap_size_limit / 3);
  return { ...platform, dataBytesMax: () => Math.min(platform.dataBytesMax(), heapShareBytes) };
}
