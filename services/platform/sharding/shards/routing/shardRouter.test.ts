import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { slow } from '../../../../../testSupport/sampling.js';
import type { ShardObjection } from '../../shardable/shardable.js';
import { unplanned } from '../shardConfiguration.js';
import { RoutingTable } from './routingTable.js';
import { ShardRouter, type ShardRouterOptions } from './shardRouter.js';

it('hands a batch back unsent if its shards belong to several groups', () => {
  const routingTable = new RoutingTable({ defaultGroup: () => 'a' });
  routingTable.learnOwner(1, 'b');
  const [send, onRedirect] = [vi.fn(), vi.fn()];
  const router = new ShardRouter({
    routingTable,
    clock: new ManualClock(),
    timeoutMs: 1_000,
    send,
    runAcrossGroups: send,
    redirectOf: () => undefined,
  });
  router.route({ kind: 'execute', message: 'batch', shards: [0, 1], done() {}, onRedirect });
  expect(onRedirect).toHaveBeenCalledOnce();
  expect(send).not.toHaveBeenCalled();
});

type Outcome = string | ShardObjection;

/** Returns a router in a process of `a`, which has begun at time 0 to move shard 1 to `b`. */
function start(
  respond: (group: string) => Outcome,
  options: Partial<ShardRouterOptions<string, Outcome>> = {},
  latencyMs = 1,
) {
  const [clock, sent, done] = [new ManualClock(), [] as string[], vi.fn()];
  const status = {
    owned: [{ first: 0, last: 999 }],
    open: [{ first: 1, last: 1, to: 'b', move: 1, at: 0 }],
    plan: unplanned,
    fronts: {},
  };
  const hosted = [{ name: 'a', serverId: 's1', shardStatus: () => status, leaderId: () => 's1' }];
  const router = new ShardRouter<string, Outcome>({
    routingTable: new RoutingTable({ hosted, defaultGroup: () => 'c' }),
    clock,
    timeoutMs: 1_000,
    send(group, { message }, onOutcome) {
      sent.push(message);
      if (latencyMs === 0) onOutcome(respond(group));
      else clock.schedule(latencyMs, () => onOutcome(respond(group)));
    },
    redirectOf: (outcome) => (typeof outcome === 'string' ? undefined : outcome),
    ...options,
  });
  return { router, clock, sent, done };
}

it.each([
  [[1], 99, 'b true'],
  [[1], 100, 'a false'],
  [[1, 2], 0, 'a false'],
  [[2, 1_000], 0, 'across'],
])('a command on the shards %j, %i ms into a move, ends as "%s"', (shards, ms, outcome) => {
  const { router, clock, done } = start((group) => group, {
    annotate: (_, group, wasRedirected) => `${group} ${wasRedirected}`,
    runAcrossGroups: (request) => request.done('across'),
  });
  clock.advance(ms);
  router.execute('x', shards, done);
  clock.advance(10);
  expect(done.mock.calls).toEqual([[outcome]]);
});

it.each([
  ['busy', 1, 'b'],
  ['moved', 1_000, 'd'],
  ['moved', 1_000, ''],
] as const)(
  'endless redirects (%s %i %s) are followed with a backoff, until the timeout',
  (why, shard, to) => {
    const { router, clock, sent, done } = start(() => ({ why, shard, to }), {
      timedOut: () => 'timeout',
    });
    router.execute('x', [shard], done);
    clock.advance(999);
    expect(done).not.toHaveBeenCalled();
    clock.advance(100);
    expect([done.mock.calls, clock.timers]).toEqual([[['timeout']], 0]);
    expect(sent.length).toBeLessThan(150);
  },
);

it('a long queue of commands that fail at once does not overflow the stack', slow, () => {
  const { router, clock, done } = start(() => 'stopped', {}, 0);
  for (let n = 0; n < 5_000; n++) router.execute('x', [0], n < 4_999 ? () => {} : done);
  clock.settle();
  expect(done).toHaveBeenCalledOnce();
});

describe('a batch', () => {
  const batchingOf = (bytes: number, lengthMax = 1_000) => ({
    lengthMax,
    sizeOf: () => bytes,
    mayBatch: () => true,
    mayMixShards: () => true,
    join: (commands: readonly string[]) => commands.join(''),
    split: (outcome: Outcome, length: number) => Array<Outcome>(length).fill(outcome),
  });

  it.each([
    [1_001, 1, 1, 2, [1_000, 1]],
    [3, 131_072, 1, 1_000, [2, 1]],
    [65, 4_096, 65, 1_000, [64, 1]],
    [2, 4_097, 2, 1_000, [1, 1]],
    [3, 1, 3, 2, [2, 1]],
  ])(
    'is limited: %i commands of %i bytes on %i shards',
    (count, bytes, shardCount, lengthMax, lengths) => {
      const { router, clock, sent } = start(() => 'done', {
        batching: batchingOf(bytes, lengthMax),
      });
      for (let n = 0; n < count; n++) router.execute('x', [2 + (n % shardCount)], () => {});
      clock.advance(10);
      expect(sent.map(({ length }) => length)).toEqual(lengths);
    },
  );

  it('is split by shard after a redirect', () => {
    const redirects: Outcome[] = [{ why: 'busy', shard: 2, to: 'a' }];
    const { router, clock, sent, done } = start(() => redirects.pop() ?? 'done', {
      batching: batchingOf(1),
    });
    for (const shard of [2, 3, 2]) router.execute(`${shard}`, [shard], done);
    clock.advance(10);
    expect([sent, done.mock.calls.length]).toEqual([['223', '22', '3'], 3]);
  });
});

it.each([
  ['a locked shard, after a quarter of its wait', 2, 16, [0, 2, 4, 6, 8, 10, 14, 18]],
  ['a moving shard, every 20 ms', 1, 40, [0, 20, 40]],
])('retries a command for %s, until the timeout', (_, shard, timeoutMs, expected) => {
  const sentMs: number[] = [];
  const respond = (): Outcome => {
    sentMs.push(clock.monotonicMs() - 1_000);
    return { why: 'busy', shard, to: 'b' };
  };
  const { router, clock, done } = start(respond, { timeoutMs }, 0);
  clock.advance(1_000);
  router.execute('x', [shard], done);
  clock.advance(100);
  expect(sentMs).toEqual(expected);
});
