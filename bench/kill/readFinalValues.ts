/**
 * Reads the final values through every server. Followers forward reads, so a server's own state is
 * visible only while it leads; leaders are therefore killed until each server has led.
 */

import { ioredisClient } from '../harness/ioredisClient.js';
import { type ProcessCluster, type ServerIndex, serverIndexOf } from '../harness/processCluster.js';
import type { ValuesReading } from './verify.js';

/** Maximum number of leader kills. After each kill, either of the other two servers may win. */
const leaderKillsMax = 20;

/** Reads `keys` through every server, and again through each server while it is the leader. */
export async function takeReadings(
  cluster: ProcessCluster,
  keys: readonly string[],
): Promise<readonly ValuesReading[]> {
  const readings: ValuesReading[] = [];
  const addReading = async (server: ServerIndex, leader: string): Promise<void> => {
    const source = `s${server + 1} while ${leader} led`;
    readings.push({ source, values: await readValues(cluster.clientPorts[server]!, keys) });
  };
  let { id: leader } = await cluster.waitUntilConverged();
  for (const server of cluster.members) await addReading(server, leader);
  const pastLeaders = new Set([leader]);
  for (let i = 0; i < leaderKillsMax && pastLeaders.size < cluster.members.length; i++) {
    await cluster.restart(serverIndexOf(leader));
    leader = (await cluster.waitUntilCaughtUp()).id;
    if (!pastLeaders.has(leader)) await addReading(serverIndexOf(leader), leader);
    pastLeaders.add(leader);
  }
  return readings;
}

/** Reads `keys` in order, `batchSize` at a time. A missing key counts as an empty string. */
export async function readValues(port: number, keys: readonly string[], batchSize = 1) {
  const client = ioredisClient(port, { retryStrategy: null });
  try {
    const values = new Map<string, string>();
    for (let from = 0; from < keys.length; from += batchSize) {
      const batch = keys.slice(from, from + batchSize);
      const replies = await Promise.all(batch.map((key) => client.get(key)));
      for (const [i, key] of batch.entries()) values.set(key, replies[i] ?? '');
    }
    return values;
  } finally {
    client.disconnect();
  }
}
