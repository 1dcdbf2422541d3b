/** Runs unchanged libraries that use scripts or pub/sub, and kills the leader under them. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createAdapter, createShardedAdapter } from '@socket.io/redis-adapter';
import { Redis } from 'ioredis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { createClient } from 'redis';
// @ts-expect-error The package's `exports` hide its types.
import Redlock from 'redlock';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { eventually, shortSleep } from '../../../testSupport/eventually.js';
import { FaultyCluster, type TestServerId } from './faultyCluster.fixture.js';

describe('while the leader is killed', () => {
  let cluster: FaultyCluster;
  const cleanups: (() => unknown)[] = [];

  beforeAll(async () => {
    cluster = await FaultyCluster.bootstrap();
  });
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
  });
  afterAll(() => cluster.end());

  function connect(id: TestServerId): Redis {
    const client = new Redis(cluster.redisPort(id), '127.0.0.1', { maxRetriesPerRequest: null });
    client.on('error', () => {});
    cleanups.push(() => client.disconnect());
    return client;
  }

  /** Runs loops, and kills the leader once `progress` reaches 30. Ends 30 after the election. */
  async function underKill(progress: () => number, steps: readonly (() => Promise<void>)[]) {
    let isOver = false;
    const loops = steps.map(async (step) => {
      while (!isOver) await step();
    });
    await eventually(() => expect(progress()).toBeGreaterThan(30));
    const { id } = await cluster.leader();
    await cluster.kill(id);
    await cluster.leader(cluster.others(id));
    cluster.start(id);
    const reached = progress();
    await eventually(() => expect(progress()).toBeGreaterThan(reached + 30));
    isOver = true;
    await Promise.all(loops);
    await cluster.caughtUp();
  }

  it('redlock lets one client at a time hold a lock, and keeps a held lock', async () => {
    const lockers = cluster.ids.map((id) => new Redlock([connect(id)], { retryCount: 0 }));
    const held = await lockers[0].acquire(['held'], 600_000);
    let [holders, holdersMax, entries] = [0, 0, 0];
    const contend = (locker: (typeof lockers)[0]) => async () => {
      const lock = await locker.acquire(['contended'], 3_000).catch(() => undefined);
      if (lock === undefined) return shortSleep();
      // On a busy machine a lock can expire before it is used.
      if (lock.expiration > Date.now() + 1_000) {
        holdersMax = Math.max(holdersMax, ++holders);
        await new Promise((resolve) => setImmediate(resolve));
        holders--;
        entries++;
      }
      await lock.release().catch(() => {});
    };
    await underKill(() => entries, lockers.map(contend));
    expect(holdersMax).toBe(1);
    await expect(lockers[1].acquire(['held'], 1_000)).rejects.toThrow('unable to achieve a quorum');
    await (await held.extend(600_000)).release();
    await expect(lockers[2].acquire(['held'], 1_000)).resolves.toBeDefined();
  });

  it('rate-limiter-flexible never grants a point twice', async () => {
    const limiters = cluster.ids.map(
      (id) => new RateLimiterRedis({ storeClient: connect(id), points: 1e6, duration: 600 }),
    );
    const granted: number[] = [];
    const consume = (limiter: RateLimiterRedis) => async () => {
      const result = await limiter.consume('user').catch(() => undefined);
      if (result !== undefined) granted.push(result.consumedPoints);
    };
    await underKill(() => granted.length, limiters.map(consume));
    expect(new Set(granted).size).toBe(granted.length);
    const { consumedPoints } = (await limiters[0]!.get('user'))!;
    expect(consumedPoints).toBeGreaterThanOrEqual(Math.max(...granted));
    await expect(limiters[1]!.consume('user', 1e6)).rejects.toMatchObject({ remainingPoints: 0 });
  });

  async function nodeRedis(id: TestServerId) {
    const client = createClient({ url: `redis://127.0.0.1:${cluster.redisPort(id)}` });
    cleanups.push(() => client.close());
    return client.on('error', () => {}).connect();
  }

  /** Starts a Socket.IO server with one client, and returns the numbers that this receives. */
  async function socketServer(adapter: ReturnType<typeof createAdapter>) {
    const http = createServer().listen(0, '127.0.0.1');
    await once(http, 'listening');
    const server = new Server(http, { adapter });
    const { port } = http.address() as AddressInfo;
    const client = io(`ws://127.0.0.1:${port}`, { transports: ['websocket'] });
    const received: number[] = [];
    client.on('number', (bytes: Buffer) => received.push(bytes.readUInt32BE()));
    cleanups.push(async () => {
      client.close();
      await server.close();
    });
    return { server, received };
  }

  it('the Socket.IO adapter reaches the sockets of every server, in order', async () => {
    const leader = (await cluster.leader()).id;
    const [senderId, receiverId] = cluster.others(leader) as [TestServerId, TestServerId];
    const publisher = connect(senderId);
    const nodeRedisAdapter = createAdapter(
      await nodeRedis(receiverId),
      await nodeRedis(receiverId),
    );
    const [sender, receiver, onLeader] = await Promise.all([
      socketServer(createAdapter(publisher, connect(senderId))),
      socketServer(nodeRedisAdapter),
      socketServer(createAdapter(connect(leader), connect(leader))),
    ]);
    const seesAllSockets = async () => expect(await sender.server.fetchSockets()).toHaveLength(3);
    await eventually(seesAllSockets);
    let count = 0;
    const broadcast = async () => {
      const bytes = Buffer.alloc(4);
      bytes.writeUInt32BE(++count);
      sender.server.emit('number', bytes);
      await publisher.ping();
    };
    await underKill(() => receiver.received.length, [broadcast]);
    await eventually(seesAllSockets);
    await broadcast();
    await eventually(() => expect(receiver.received.at(-1)).toBe(count));
    await eventually(() => expect(onLeader.received.at(-1)).toBe(count));
    expect(receiver.received).toEqual(Array.from({ length: count }, (_, i) => i + 1));
  });

  it('the sharded Socket.IO adapter counts the servers of all processes', async () => {
    const servers = await Promise.all(
      cluster.ids.map(async (id) =>
        socketServer(createShardedAdapter(await nodeRedis(id), await nodeRedis(id)) as never),
      ),
    );
    await eventually(async () => expect(await servers[0]!.server.fetchSockets()).toHaveLength(3));
  });
});
