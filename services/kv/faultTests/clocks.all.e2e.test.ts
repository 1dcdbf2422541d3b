/** Tests wall-clock jumps. Keys expire by log time, which the leader's clock advances. */
import type { Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { FaultyCluster, retryingClient, type TestServerId } from './faultyCluster.fixture.js';

const dayMs = 24 * 60 * 60 * 1000;

let cluster: FaultyCluster;
let leader: TestServerId;
let client: Redis;

beforeAll(async () => {
  cluster = await FaultyCluster.bootstrap();
});
afterAll(() => cluster.end());

beforeEach(async () => {
  leader = (await cluster.recover()).id;
  client = retryingClient(cluster.redisPort(leader));
  await client.flushall();
  return () => client.disconnect();
});

const shiftLeaderClock = (shiftMs: number) =>
  cluster.server(leader).inject({ type: 'clock', shiftMs });

describe('a wall clock', () => {
  for (const [direction, shiftMs] of [
    ['a day ahead', dayMs],
    ['half an hour ahead', dayMs / 48],
    ['half an hour back', -dayMs / 48],
    ['a day back', -dayMs],
  ] as const)
    it(`of the leader that jumps ${direction} does not change when keys expire`, async () => {
      await client.set('brief', 'value', 'PX', 1_000);
      await client.set('long', 'value', 'PX', 60_000);
      await shiftLeaderClock(shiftMs);
      expect(await client.get('long')).toBe('value');
      await client.set('later', 'value', 'PX', 60_000);
      expect(await client.get('later')).toBe('value');
      // Uses the followers, since the leader computes TTLs with its wrong clock, as documented.
      for (const id of cluster.others(leader)) {
        const reader = retryingClient(cluster.redisPort(id));
        for (const key of ['long', 'later']) {
          const leftMs = await reader.pttl(key);
          expect(leftMs, `${key} through ${id}`).toBeGreaterThan(30_000);
          expect(leftMs, `${key} through ${id}`).toBeLessThanOrEqual(61_000);
        }
        reader.disconnect();
      }
      await eventually(async () => expect(await client.get('brief')).toBeNull());
    });

  it('of the leader that jumps a day is logged', async () => {
    await eventually(async () => {
      leader = (await cluster.leader()).id;
      await shiftLeaderClock(dayMs);
      await client.set('key', 'value');
      expect(cluster.server(leader).stderr).toMatch(
        /the wall clock jumped by -?86(39|40)\d{4} ms; expiries are not affected/u,
      );
    });
  });

  for (const [direction, shiftMs, logText] of [
    ['a day ahead', dayMs, 'ahead of'],
    ['a day back', -dayMs, 'behind'],
  ] as const)
    it(`that is ${direction} at startup does not affect expiry once it leads`, async () => {
      const skewedServer = cluster.others(leader)[0]!;
      await cluster.kill(skewedServer);
      cluster.start(skewedServer, [], ['env', `CLOCK_SHIFT_MS=${shiftMs}`]);
      await cluster.caughtUp();
      await client.set('brief', 'value', 'PX', 2_000);
      await client.set('long', 'value', 'PX', 600_000);
      await eventually(async () => {
        const { id } = await cluster.caughtUp();
        if (id !== skewedServer) await client.call('RAFTCHART', 'TRANSFER', skewedServer);
        expect((await cluster.leader()).id).toBe(skewedServer);
      });
      await client.set('later', 'value', 'PX', 600_000);
      expect(await client.mget('long', 'later')).toEqual(['value', 'value']);
      await eventually(async () => expect(await client.get('brief')).toBeNull());
      expect(await client.mget('long', 'later')).toEqual(['value', 'value']);
      expect(cluster.server(skewedServer).stderr).toMatch(
        new RegExp(`the wall clock is 86(39|40)\\d{4} ms ${logText} the others`, 'u'),
      );
    });

  it('of a follower does not affect expiry', async () => {
    const follower = cluster.others(leader)[0]!;
    await client.set('long', 'value', 'PX', 60_000);
    await cluster.server(follower).inject({ type: 'clock', shiftMs: 2 * 60_000 });
    const reader = retryingClient(cluster.redisPort(follower));
    expect(await reader.get('long')).toBe('value');
    reader.disconnect();
    expect(await client.get('long')).toBe('value');
  });
});
