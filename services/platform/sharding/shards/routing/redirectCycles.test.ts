import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import type { ShardObjection } from '../../shardable/shardable.js';
import type { ShardConfiguration } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import { leaderRouter } from './leaderRouter.js';
import { OwnerLoader } from './ownerLoader.js';
import { ShardRouter } from './shardRouter.js';

/** Group c owns shard 0, but a and b redirect it to each other. */
const hints: Readonly<Record<string, string>> = { a: 'b', b: 'a' };
const names = ['a', 'b', 'c', 'd'];

function statusOf(name: string, plannedOwner: string): ShardStatus {
  const plan: ShardConfiguration = {
    number: 1,
    groups: Object.fromEntries(names.map((group) => [group, []])),
    ranges: [{ first: 0, last: 0, group: plannedOwner }],
  };
  return { owned: name === 'c' ? [{ first: 0, last: 0 }] : [], open: [], plan, fronts: {} };
}

it.each(['ab', 'abc', 'a', ''])('a router that hosts %j leaves a cycle of redirects', (local) => {
  const [clock, done] = [new ManualClock(), vi.fn()];
  // A status that takes longer than the backoff always arrives just before another redirect.
  const roundTripMs = 100;
  const { routingTable } = new OwnerLoader({
    clock,
    shardCount: 1,
    hosted: local.split('').map((name) => {
      const status = statusOf(name, 'a');
      return { name, serverId: 's1', leaderId: () => 's1', shardStatus: () => status };
    }),
    groups: () => names.filter((name) => !local.includes(name)),
    queryStatus: (name, respond) => clock.schedule(roundTripMs, () => respond(statusOf(name, 'a'))),
  });
  const router = new ShardRouter<string, string>({
    routingTable,
    clock,
    timeoutMs: 5_000,
    send: (group, _, respond) => clock.schedule(roundTripMs, () => respond(group)),
    redirectOf: (group): ShardObjection | undefined =>
      group === 'c' ? undefined : { why: 'moved', shard: 0, to: hints[group]! },
  });
  routingTable.groupOf(0);
  routingTable.learnRedirect({ why: 'moved', shard: 0, to: 'a' });
  router.route({ kind: 'query', message: '', shards: [0], done });
  clock.advance(10_000);
  expect(done.mock.calls).toEqual([['c']]);
});

it.each(['a', 'd'])('the leader of %s leaves a cycle of redirects by the plan', (group) => {
  const [clock, done] = [new ManualClock(), vi.fn()];
  const status = statusOf(group, 'c');
  let isOwnerUp = false;
  const execute = (to: string): Promise<unknown> => {
    if (to !== 'c') throw new Error(`MOVED 0 ${hints[to]}`);
    if (!isOwnerUp) throw new Error('no connection');
    done();
    return Promise.resolve();
  };
  const send = leaderRouter({
    group,
    machine: { shardsOf: () => [0] },
    neighbours: { execute },
    clock,
    status: () => status,
    redirectTargetOf: () => 'b',
  });
  // After a failure, the leader follows its own group's hint.
  send('command', () => {});
  isOwnerUp = true;
  send('command', () => {});
  clock.advance(2_000);
  expect(done).toHaveBeenCalledOnce();
});
