/**
 * Tests the shard controller in the simulator: the cases of MIT 6.824 lab 4A, and invalid requests.
 */
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { countShardsByGroup, ownerOf } from '../../platform/sharding/shardable/shardRanges.js';
import { shards } from '../../platform/sharding/shards/planning/shardController.js';
import type { ShardConfiguration } from '../../platform/sharding/shards/shardConfiguration.js';
import { SimulatedClients } from '../testSupport/simulatedClients.fixture.js';
import { shardsOf } from './shardControllerClient.js';

const machine = shards(10);

/** Starts a new cluster with clients of one controller. */
function startController(programs = 1) {
  const cluster = new SimulatedClients({ shards: machine });
  const controllers = Array.from({ length: programs }, () =>
    shardsOf(cluster.program().logic<typeof machine>('shards')),
  );
  const run = async <T>(promise: Promise<T>, ms = 1_000): Promise<T> => {
    await cluster.runUntil(cluster.nowMs + ms);
    return promise;
  };
  return { controller: controllers[0]!, controllers, run };
}

const servers = (group: string) => [`${group}1`, `${group}2`, `${group}3`];
const groups = (...names: string[]) => Object.fromEntries(names.map((g) => [g, servers(g)]));

function expectBalanced({ groups: present, ranges }: ShardConfiguration, ...names: string[]) {
  expect(Object.keys(present).sort()).toEqual(names.sort());
  const counts = names.map((name) => countShardsByGroup(ranges).get(name) ?? 0);
  expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
  expect(ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0)).toBe(10);
}

/** Checks that the named groups gained no shards. */
function expectNoGains(before: ShardConfiguration, after: ShardConfiguration, ...names: string[]) {
  for (let shard = 0; shard < 10; shard++) {
    const owner = ownerOf(after.ranges, shard)!;
    if (names.includes(owner)) expect(ownerOf(before.ranges, shard)).toBe(owner);
  }
}

describe('the shard controller', () => {
  it('balances all shards among the groups, and retains earlier configurations', slow, async () => {
    const { controller, run } = startController();
    const empty = await run(controller.query(), 2_000);
    expect(empty).toEqual({ number: 0, groups: {}, ranges: [] });
    const steps = [
      await run(controller.join(groups('a'))),
      await run(controller.join(groups('b'))),
      await run(controller.leave('a')),
    ];
    const names = [['a'], ['a', 'b'], ['b']];
    steps.forEach((step, i) => expectBalanced(step, ...names[i]!));
    expect(steps[1]!.groups['a']).toEqual(servers('a'));
    expect((await run(controller.leave('b'))).ranges).toEqual([]);
    for (const [i, step] of steps.entries()) {
      expect(await run(controller.query(i + 1))).toEqual(step);
    }
    expect(await run(controller.query(9))).toBeUndefined();
  });

  it('moves as few shards as possible, even when several groups change at once', async () => {
    const { controller, run } = startController();
    const two = await run(controller.join(groups('a', 'b')), 2_000);
    const five = await run(controller.join(groups('c', 'd', 'e')));
    expectBalanced(five, 'a', 'b', 'c', 'd', 'e');
    expectNoGains(two, five, 'a', 'b');
    const three = await run(controller.leave('a', 'c'));
    expectBalanced(three, 'b', 'd', 'e');
    for (const range of five.ranges.filter(({ group }) => ['b', 'd', 'e'].includes(group))) {
      expect(ownerOf(three.ranges, range.first)).toBe(range.group);
    }
  });

  it('moves shards on request, until the next join or leave', async () => {
    const { controller, run } = startController();
    await run(controller.join(groups('a', 'b')), 2_000);
    const { number } = await run(controller.move('b', 0, 4));
    const moved = await run(controller.move('a', 5));
    expect(moved.number).toBe(number + 1);
    expect(ownerOf(moved.ranges, 4)).toBe('b');
    expect(ownerOf(moved.ranges, 5)).toBe('a');
    expectBalanced(await run(controller.join(groups('c'))), 'a', 'b', 'c');
  });

  it('ends with the right groups after concurrent joins and leaves', slow, async () => {
    const { controllers, run } = startController(5);
    const visits = controllers.map(async (controller, i) => {
      await controller.join(groups(`visitor${i}`));
      await controller.join(groups(`g${i}`));
      await controller.leave(`visitor${i}`);
    });
    await run(Promise.all(visits), 5_000);
    const { number, ...rest } = await run(controllers[0]!.query());
    expect(number).toBe(15);
    expectBalanced({ number, ...rest }, 'g0', 'g1', 'g2', 'g3', 'g4');
  });

  it('rejects invalid requests, and keeps its configuration', slow, async () => {
    const { controller, run } = startController();
    const expectRejected = async (promise: Promise<unknown>, message: string) => {
      const rejection = expect(promise).rejects.toThrow(message);
      await run(Promise.resolve());
      await rejection;
    };
    await expectRejected(controller.leave('a'), 'a is no group here; these are: none');
    await expectRejected(controller.move('a', 0), 'a is no group here; these are: none');
    const before = await run(controller.join(groups('a')));
    await expectRejected(controller.join(groups('a')), 'a has joined already');
    await expectRejected(controller.join({}), 'name a group at least');
    await expectRejected(controller.leave(), 'name a group at least');
    await expectRejected(controller.move('a', 3, 10), 'shards are numbered from 0 to 9');
    expect(await run(controller.query())).toEqual(before);
    expect(() => shards(0)).toThrow('not an integer from 1 to 16384');
  });
});
