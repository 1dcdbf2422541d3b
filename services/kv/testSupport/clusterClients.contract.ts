/**
 * A test suite that runs unmodified third-party Redis clients, cluster-aware or not, against a
 * sharded cluster. The caller keeps slots migrating meanwhile.
 */
import { Cluster, Redis } from 'ioredis';
import { createCluster } from 'redis';
import { afterEach, describe, expect, it } from 'vitest';
import { hangTimeoutMs } from '../../../testSupport/eventually.js';
import { needs } from '../../../testSupport/programs.js';
import { runTool } from './redisTools.fixture.js';

type Call = (...words: readonly [string, string, ...string[]]) => Promise<unknown>;

/**
 * `start` returns the ports of three processes, whose data is then erased. Pass false for `isExact`
 * if leaders may change, because clients then resend commands whose replies were lost.
 */
export function clusterClientsContract(
  name: string,
  start: () => Promise<readonly number[]>,
  isExact = true,
) {
  const cleanups: (() => void)[] = [];
  afterEach(() => {
    for (const close of cleanups.splice(0)) close();
  });
  const connectClients = async () => {
    const ports = await start();
    const clients = ports.map((port) => new Redis({ port, host: '127.0.0.1' }));
    cleanups.push(...clients.map((client) => () => client.disconnect()));
    expect(await clients[0]!.flushall()).toBe('OK');
    return { clients, root: { host: '127.0.0.1', port: ports[0]! } };
  };

  describe(name, () => {
    it('works with the cluster client of ioredis', async () => {
      const { root } = await connectClients();
      const cluster = new Cluster([root], { slotsRefreshTimeout: hangTimeoutMs });
      cleanups.push(() => cluster.disconnect());
      await checkCounts((command, ...words) => cluster.call(command, ...words), isExact);
      const transaction = cluster.multi().set('{a}1', 'x').append('{a}1', 'y').get('{a}1');
      expect(await transaction.exec()).toEqual([
        [null, 'OK'],
        [null, 2],
        [null, 'xy'],
      ]);
    });

    it('works with the cluster client of node-redis', async () => {
      const { root } = await connectClients();
      const cluster = createCluster({
        rootNodes: [{ socket: root }],
        defaults: { socket: { connectTimeout: hangTimeoutMs } },
      });
      await cluster.connect();
      cleanups.push(() => cluster.destroy());
      const call: Call = (...words) => cluster.sendCommand(words[1], false, words);
      await checkCounts(call, isExact);
      const transaction = cluster.multi().set('{a}1', 'x').append('{a}1', 'y').get('{a}1');
      expect(await transaction.exec()).toEqual(['OK', 2, 'xy']);
    });

    it('looks like one server to clients without cluster support', async () => {
      const { clients } = await connectClients();
      let callCount = 0;
      const call: Call = (command, ...words) => clients[callCount++ % 3]!.call(command, ...words);
      await checkCounts(call, isExact);
      const counts = await Promise.all(clients.map((client) => client.dbsize()));
      expect(counts).toEqual([102, 102, 102]);
      // Pipelined commands on one key stay in order, even while it migrates.
      const appends = Array.from({ length: 2_000 }, () => clients[0]!.append('long', 'x'));
      const lengths = (await Promise.all(appends)) as readonly number[];
      expect(lengths).toEqual(
        isExact ? appends.map((_, n) => n + 1) : lengths.toSorted((a, b) => a - b),
      );
    });

    it(
      'works with redis-cli and redis-benchmark in cluster mode',
      needs('redis-cli', 'redis-benchmark'),
      async () => {
        const { root } = await connectClients();
        const port = String(root.port);
        const redisCli = async (...words: string[]) =>
          (await runTool('redis-cli', ['-c', '-p', port, ...words])).stdout.trim();
        expect([await redisCli('SET', 'a', 'x'), await redisCli('GET', 'a')]).toEqual(['OK', 'x']);
        const check = await runTool('redis-cli', ['--cluster', 'check', `127.0.0.1:${port}`]);
        // The check polls the processes in turn, so it may miss or double-count migrating slots.
        expect(check.stdout).toMatch(/\[OK\] \d keys in \d masters/u);
        expect(check.stdout).toContain('Performing Cluster Check');
        const load = ['-n', '500', '-c', '10', '-r', '500', '-t', 'set,get,incr', '-q'];
        const bench = await runTool('redis-benchmark', ['--cluster', '-p', port, ...load]);
        expect(bench.error).toBeNull();
        expect(bench.stdout).toMatch(/^Cluster has \d master nodes/u);
        expect(bench.stdout.match(/requests per second/gu)?.length).toBe(3);
      },
    );
  });
}

/** Increments 100 keys concurrently and asserts that no increment is lost. */
async function checkCounts(call: Call, isExact: boolean): Promise<void> {
  const keys = Array.from({ length: 100 }, (_, n) => `count ${n}`);
  for (let round = 1; round <= 20; round++) {
    const counts = (await Promise.all(keys.map((key) => call('INCR', key)))) as number[];
    if (isExact) expect(counts).toEqual(keys.map(() => round));
    else expect(Math.min(...counts)).toBeGreaterThanOrEqual(round);
  }
  const tagged = ['{tag}1', '{tag}2', '{tag}3'] as const;
  expect(await call('MSET', tagged[0], '1', tagged[1], '2')).toBe('OK');
  expect(await call('MGET', ...tagged)).toEqual(['1', '2', null]);
  await expect(call('INCRBY', tagged[0], 'x')).rejects.toThrow('not an integer');
}
