/** Keys that expire long after the run: no jump of a clock may make them go sooner. */

import { RespClient } from '../../cluster/respClient.js';
import type { Beside, BesideSite } from './killCase.js';

const keyCount = 100;
/** Longer than the run, but shorter than some clock jumps. */
const lastingSeconds = '600';

/** Writes keys with a TTL, which no clock jump may expire early. */
export async function lastingKeys({ cluster }: BesideSite): Promise<Beside> {
  const keys = Array.from({ length: keyCount }, (_, i) => `lasting:${i}`);
  const client = new RespClient(cluster.clientPorts[0]!);
  try {
    for (const key of keys) await client.command('SET', key, key, 'EX', lastingSeconds);
  } finally {
    client.close();
  }
  return {
    keys,
    stop: async () => {},
    verify(values) {
      const gone = keys.filter((key) => values.get(key) !== key);
      if (gone.length === 0) return [];
      return [`${gone.length} of ${keyCount} keys expired too soon: ${gone[0]} is the first`];
    },
  };
}
