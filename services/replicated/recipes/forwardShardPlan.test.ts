/** Tests that shards migrate to match the plan as groups join and leave. */

import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { fromTransition } from 'xstate';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { shardsAt } from '../../platform/sharding/shards/moveShards.js';
import { shards } from '../../platform/sharding/shards/planning/shardController.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import {
  counterShards,
  shardedCounters,
} from '../../platform/sharding/testSupport/shardedCounters.fixture.js';
import { replicate } from '../replicate.js';
import { followShards } from './forwardShardPlan.js';
import { shardsOf } from './shardControllerClient.js';

it('moves shards to the groups that the controller assigns', async () => {
  const machines = replicate({ shards: shards(counterShards) });
  const controllerCluster = await createCluster({ servers: 1, stateMachine: machines });
  const logic = machines.actor(controllerCluster, 'shards', 'plan');
  const controller = shardsOf(logic);
  const groups = new Map<string, Cluster<any, any, any, any>>();
  const neighbours = {
    execute: (group: string, command: unknown) => groups.get(group)!.execute(command),
  };
  const abortController = new AbortController();
  const following: Promise<unknown>[] = [];
  for (const group of ['west', 'east']) {
    const createStateMachine = () =>
      sharded(shardedCounters(), { group, isFirst: group === 'west', neighbours });
    const connection = await createCluster({ servers: 1, stateMachine: createStateMachine });
    groups.set(group, connection);
    const options = { connection, signal: abortController.signal };
    following.push(followShards(logic, options).catch((reason: Error) => reason.message));
  }
  const [west, east] = [groups.get('west')!, groups.get('east')!];
  const owned = async (group: typeof west) =>
    (await shardsAt(group)).owned.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const waitForShardCount = async (group: typeof west, count: number) => {
    while ((await owned(group)) !== count);
  };

  for (let shard = 0; shard < counterShards; shard++) await west.execute({ shard, by: shard });
  await controller.join({ west: [] });
  await controller.join({ east: [] });
  await waitForShardCount(east, counterShards / 2);
  await waitForShardCount(west, counterShards / 2);
  await controller.leave('west');
  await waitForShardCount(east, counterShards);
  await waitForShardCount(west, 0);
  for (let shard = 0; shard < counterShards; shard++) {
    expect(await east.query({ shard })).toBe(shard);
  }
  abortController.abort(new Error('enough'));
  expect(await Promise.all(following)).toEqual(['enough', 'enough']);
  for (const cluster of [controllerCluster, west, east]) await cluster.stop();
});

it('sends a plan again after a pause if its group is down, until it is aborted', async () => {
  const [clock, controller] = [new ManualClock(), new AbortController()];
  const execute = vi.fn(() => setImmediate().then(() => Promise.reject(new Error('down'))));
  const read = async () => ({ context: { latest: { number: 1 } } });
  const following = followShards({ read } as never, {
    connection: { execute },
    clock,
    signal: controller.signal,
  });
  for (const ms of [0, 0, 0, 200, 0, 0]) await setImmediate(clock.advance(ms));
  controller.abort(new Error('enough'));
  await expect(following).rejects.toThrow('enough');
  expect(execute).toHaveBeenCalledTimes(2);
});

it('sends an unchanged plan once, and reads it again every 5 s', async () => {
  const [clock, controller, execute] = [new ManualClock(), new AbortController(), vi.fn()];
  const context = { latest: { number: 1 } };
  const read = vi.fn(() => setImmediate({ context }));
  const logic = { ...fromTransition(() => context, context), read };
  const options = { connection: { execute }, clock, signal: controller.signal };
  const following = followShards(logic as never, options);
  for (const ms of [0, 0, 4_999, 0, 1, 0, 0]) await setImmediate(clock.advance(ms));
  controller.abort('enough');
  await expect(following).rejects.toBe('enough');
  expect([read.mock.calls.length, execute.mock.calls.length]).toEqual([2, 1]);
});
