/** Reads every counter through one server, which asks the groups that have them. */
import { Redis } from 'ioredis';
import { counterKeys } from './slotCounters.js';

const readBatchSize = 1_024;

/** Reads all counters through one server, by slot. A missing key counts as 0. */
export async function readCounters(port: number): Promise<readonly number[]> {
  const client = new Redis({ port, host: '127.0.0.1', retryStrategy: null });
  client.on('error', () => {});
  try {
    const values: number[] = [];
    while (values.length < counterKeys.length) {
      const keys = counterKeys.slice(values.length, values.length + readBatchSize);
      const batch = await Promise.all(keys.map((key) => client.get(key)));
      values.push(...batch.map(Number));
    }
    return values;
  } finally {
    client.disconnect();
  }
}
