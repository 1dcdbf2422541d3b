/** Long and pipelined commands on three processes, sent to the leader and to a follower. */
import type { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { FaultyCluster, retryingClient } from './faultyCluster.fixture.js';

describe('a cluster', () => {
  let cluster: FaultyCluster;
  const clients = {} as Record<'leader' | 'follower', Redis>;

  beforeAll(async () => {
    cluster = await FaultyCluster.bootstrap();
    const { id } = await cluster.leader();
    clients.leader = retryingClient(cluster.redisPort(id));
    clients.follower = retryingClient(cluster.redisPort(cluster.others(id)[0]!));
  });
  afterAll(async () => {
    for (const client of Object.values(clients)) client.disconnect();
    await cluster.end();
  });

  /** Sends the commands in one pipeline, and returns their replies. */
  async function pipelined(client: Redis, lines: readonly string[]): Promise<unknown[]> {
    await client.ping();
    const words = lines.map((line) => line.split(' ') as [string, ...string[]]);
    return Promise.all(words.map(([name, ...args]) => client.call(name, args)));
  }

  it('notices changes behind a pipelined WATCH, from the first missing key on', async () => {
    for (const [name, client] of Object.entries(clients)) {
      const exec = async (lines: readonly string[]) =>
        (await pipelined(client, [...lines, 'MULTI', 'SET n 1', 'EXEC'])).at(-1);
      expect(await exec(['SET k 1', 'WATCH k'])).toEqual(['OK']);
      expect(await exec(['SET k 1', 'WATCH k', 'SET k 2', 'WATCH k'])).toBeNull();
      expect(await exec(['SET k 1', `WATCH ${name}`, `SET ${name} 1`, `DEL ${name}`])).toBeNull();
      expect(await exec(['SET k 1', `WATCH ${name}`, 'SET k 2'])).toEqual(['OK']);
    }
  });

  it.each(['leader', 'follower'] as const)('runs long commands at the %s', async (role) => {
    const client = clients[role];
    const keys = Array.from({ length: 20_000 }, (_, index) => `key:${index}`);
    await client.flushall();
    await client.mset(keys.flatMap((key) => [key, key]));
    expect(await client.mget(keys)).toEqual(keys);
    const lines = ['SET a 1', 'KEYS *', 'SET b 1', 'KEYS ?', 'DEL a', 'SCAN 0 MATCH ? COUNT 50000'];
    const [, all, short, scanned] = (await pipelined(client, lines)).filter(
      (reply, index) => index === 0 || Array.isArray(reply),
    ) as string[][];
    expect([all!.length, short!.toSorted(), scanned]).toEqual([20_001, ['a', 'b'], ['0', ['b']]]);
    expect(await client.del(keys.slice(0, 10_000))).toBe(10_000);
    const transaction = client.multi();
    for (const key of keys.slice(10_000)) transaction.pexpire(key, 50);
    expect(await transaction.exec()).toHaveLength(10_000);
    await eventually(async () => expect(await client.keys('*')).toEqual(['b']));
  });
});
