/** Real Redis clients over TCP, against three in-memory groups whose slots migrate constantly. */
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { afterEach, expect, it } from 'vitest';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { eventually, hangTimeoutMs } from '../../../testSupport/eventually.js';
import type { CommandPort, OnOutcome } from '../../platform/redis/commandPort.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { slotsOf } from '../store/slots.js';
import { clusterClientsContract } from '../testSupport/clusterClients.contract.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';
import { redisServer } from '../testSupport/redisServer.fixture.js';

const names = ['main', 'main/2', 'main/3'];
const cleanups: (() => Promise<void> | void)[] = [];
/** The commands and queries that the front ends have submitted. */
const requests: Uint8Array[] = [];

afterEach(async () => {
  for (const close of cleanups.splice(0).toReversed()) await close();
});

/** Starts one process per list of hosted groups. Process n leads group n. */
async function start(
  hosted: readonly (readonly string[])[],
  isForClusters = false,
): Promise<readonly number[]> {
  const groups = new MovingGroups(names, () => 0, systemClock());
  const ports: number[] = [];
  for (const [index, hostedNames] of hosted.entries()) {
    const port = groups.process(hostedNames, `s${index + 1}`);
    for (const kind of ['execute', 'query'] as const) {
      const submit: CommandPort['query'] = port[kind].bind(port);
      port[kind] = (
        bytes: Uint8Array,
        done: OnOutcome,
        whenWritable?: (run: () => void) => void,
      ) => {
        requests.push(bytes);
        submit(bytes, done, whenWritable);
      };
    }
    const server = redisServer({ port, tcpPort: 0, isForClusters });
    await new Promise<void>((resolve, reject) => {
      server.listen((error) => (error === undefined ? resolve() : reject(error)));
    });
    cleanups.push(() => new Promise((resolve) => server.close(resolve)));
    ports.push(server.tcpPort);
  }
  for (const [index, group] of groups.groups.entries()) {
    group.leader = `s${index + 1}`;
    const fronts = ports.map((port, server) => [`s${server + 1}`, `127.0.0.1:${port}`] as const);
    group.fronts = Object.fromEntries(
      fronts.filter((_, index) => hosted[index]!.includes(group.name)),
    );
  }
  groups.move('main', 'main/2', { first: 0, last: 5_000 });
  groups.move('main', 'main/3', { first: 5_001, last: 10_000 });
  if (!isForClusters) keepMoving(groups);
  return ports;
}

/** Keeps moving ranges of 100 slots to the next group. */
function keepMoving(groups: MovingGroups<Clock>): void {
  let first = 0;
  const timer = setInterval(() => {
    const last = Math.min(first + 99, slotCount - 1);
    const from = groups.soleOwnerOf({ first, last });
    const to = names[(names.indexOf(from ?? '') + 1) % names.length]!;
    if (from !== undefined) groups.move(from, to, { first, last }, 3);
    first = (last + 1) % slotCount;
  }, 5);
  cleanups.push(() => clearInterval(timer));
}

clusterClientsContract('three processes that all serve three groups', () =>
  start([names, names, names]),
);

clusterClientsContract('three processes that serve a group each', () =>
  start(names.map((name) => [name])),
);

async function connectNodeRedis(port: number) {
  const cluster = createCluster({
    rootNodes: [{ url: `redis://127.0.0.1:${port}` }],
    defaults: { socket: { connectTimeout: hangTimeoutMs } },
  });
  await cluster.connect();
  cleanups.push(() => cluster.destroy());
  return cluster;
}

it('gets multi-key commands whole from ioredis, and split by slot from node-redis', async () => {
  const [port = 0] = await start([names, names, names]);
  const ioredis = new Cluster([{ host: '127.0.0.1', port }], {
    slotsRefreshTimeout: hangTimeoutMs,
  });
  cleanups.push(() => ioredis.disconnect());
  const nodeRedis = await connectNodeRedis(port);
  const slotCountsOf = async (send: () => Promise<unknown>) => {
    requests.length = 0;
    await send();
    return requests.map((request) => slotsOf(request).length);
  };
  expect(await slotCountsOf(() => ioredis.mset('a', '1', 'b', '2'))).toEqual([2]);
  expect(await slotCountsOf(() => ioredis.mget('a', 'b'))).toEqual([2]);
  expect(await slotCountsOf(() => nodeRedis.mSet({ a: '1', b: '2' }))).toEqual([1, 1]);
  for (const name of ['mGet', 'exists', 'touch', 'del', 'unlink'] as const)
    expect(await slotCountsOf(() => nodeRedis[name](['a', 'b'])), name).toEqual([1, 1]);
  expect(await slotCountsOf(() => nodeRedis.mSet({ '{a}1': '1', '{a}2': '2' }))).toEqual([1]);
  const transaction = nodeRedis.multi().mSet({ a: '1', b: '2' });
  expect(await slotCountsOf(() => transaction.exec())).toEqual([2]);
});

it('lets node-redis count each key once for each process, without --redis-cluster', async () => {
  const [port = 0] = await start([names, names, names]);
  // The first slot maps may predate the moves.
  await eventually(async () => {
    const cluster = await connectNodeRedis(port);
    await cluster.set('a', '1');
    expect([cluster.masters.length, await cluster.dbSize()]).toEqual([3, 3]);
  });
});

it('lets cluster-aware clients merge the results of all processes, as with Redis', async () => {
  const [port = 0] = await start([names, names, names], true);
  const cluster = await connectNodeRedis(port);
  const keys = Array.from({ length: 100 }, (_, n) => `key ${n}`);
  await Promise.all(keys.map((key) => cluster.set(key, key)));
  expect(cluster.masters.length).toBe(3);
  expect(await cluster.dbSize()).toBe(100);
  expect((await cluster.keys('*')).toSorted()).toEqual(keys.toSorted());
  const scanned: string[] = [];
  let cursor = '0';
  do {
    const step = await cluster.scan(cursor);
    scanned.push(...step.keys);
    ({ cursor } = step);
  } while (cursor !== '0');
  expect(scanned.toSorted()).toEqual(keys.toSorted());
  await cluster.flushAll();
  expect(await cluster.dbSize()).toBe(0);
});
