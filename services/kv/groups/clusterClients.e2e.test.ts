/** Real Redis clients over TCP, against three in-memory groups whose slots migrate constantly. */
import { createCluster } from 'redis';
import { afterEach, expect, it } from 'vitest';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { hangTimeoutMs } from '../../../properties/support/eventually.js';
import { redisServer } from '../redis/nodeRedisServer.js';
import { slotCount } from '../store/keySlot.js';
import { clusterClientsContract } from './clusterClients.contract.js';
import { MovingGroups } from './movingGroups.fixture.js';

const names = ['main', 'main/2', 'main/3'];
const cleanups: (() => Promise<void> | void)[] = [];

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

it('lets cluster-aware clients merge the results of all processes, as with Redis', async () => {
  const [port = 0] = await start([names, names, names], true);
  const cluster = createCluster({
    rootNodes: [{ url: `redis://127.0.0.1:${port}` }],
    defaults: { socket: { connectTimeout: hangTimeoutMs } },
  });
  await cluster.connect();
  cleanups.push(() => cluster.destroy());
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
