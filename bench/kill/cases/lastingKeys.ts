/** Keys that expire long after the run: no jump of a clock may make them go sooner. */

import { RespClient } from '../../cluster/respClient.js';
import type { BackgroundContext, BackgroundLoad } from './killCase.js';

const expiringKeyCount = 100;
/** Longer than the run, but shorter than some clock jumps. */
const ttlSeconds = '600';

/** Writes keys with a TTL, which no clock jump may expire early. */
export async function writeExpiringKeys({ cluster }: BackgroundContext): Promise<BackgroundLoad> {
  const keys = Array.from({ length: expiringKeyCount }, (_, i) => `lasting:${i}`);
  const client = new RespClient(cluster.clientPorts[0]!);
  try {
    for (const key of keys) await client.command('SET', key, key, 'EX', ttlSeconds);
  } finally {
    client.close();
  }
  return {
    keys,
    stop: async () => {},
    verify(values) {
      const expired = keys.filter((key) => values.get(key) !== key);
      if (expired.length === 0) return [];
      return [
        `${expired.length} of ${expiringKeyCount} keys ` +
          `expired too soon: ${expired[0]} is the first`,
      ];
    },
  };
}
