/**
 * Reads the final values through every server. Followers forward reads, so a server's own state is
 * visible only while it leads; leaders are therefore killed until each server has led.
 */
import { Redis } from 'ioredis';
import { type KillableServers, numberOf, type ServerNumber } from './killableServers.js';
import type { Reading } from './verifyReadings.js';

/** Maximum number of leader kills. Each one elects either of the two other servers. */
const changesMax = 20;

/** Reads `keys` through every server, and again through each server while it leads. */
export async function takeReadings(
  cluster: KillableServers,
  keys: readonly string[],
): Promise<readonly Reading[]> {
  const readings: Reading[] = [];
  const read = async (server: ServerNumber, leader: string): Promise<void> => {
    const by = `s${server + 1} while ${leader} led`;
    readings.push({ by, values: await valuesAt(cluster.clientPorts[server]!, keys) });
  };
  let { id: leader } = await cluster.converged();
  for (const server of cluster.members) await read(server, leader);
  const haveLed = new Set([leader]);
  for (let i = 0; i < changesMax && haveLed.size < cluster.members.length; i++) {
    await cluster.kill(numberOf(leader));
    cluster.start(numberOf(leader));
    leader = (await cluster.caughtUp()).id;
    if (!haveLed.has(leader)) await read(numberOf(leader), leader);
    haveLed.add(leader);
  }
  return readings;
}

async function valuesAt(port: number, keys: readonly string[]): Promise<Map<string, string>> {
  const client = new Redis({ port, host: '127.0.0.1', retryStrategy: null });
  client.on('error', () => {});
  try {
    const values = new Map<string, string>();
    for (const key of keys) values.set(key, (await client.get(key)) ?? '');
    return values;
  } finally {
    client.disconnect();
  }
}
