import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { type Add, shardedCounters } from '../../testSupport/shardedCounters.fixture.js';
import type { ShardOrder } from '../controlCommands.js';
import { jsonShardCodec } from '../shardCodec.js';
import { type ShardedStateMachine, sharded } from '../sharded.js';
import { Rebalancer } from './rebalancer.js';
import { ShardMover } from './shardMover.js';

it('starts the next moves before the entries that end the previous ones commit', async () => {
  const clock = new ManualClock();
  let index = 0;
  const nextEntry = () => ({ index: ++index, term: 1, at: index, random: () => 0 });
  // One shard moves at a time.
  const createGroup = (
    group: string,
  ): ShardedStateMachine<Add, number, { shard: number }, number> =>
    sharded(
      { ...shardedCounters(), fit: ({ first }) => first },
      {
        group,
        isFirst: group === 'west',
        neighbours: {
          execute: async (_: string, command: Add) => east.apply(command, nextEntry()),
        },
      },
    );
  const [west, east] = [createGroup('west'), createGroup('east')];
  const encode = (controlCommand: ShardOrder) => jsonShardCodec.order(controlCommand) as never;
  for (const event of [
    { type: 'join', groups: { west: [], east: [] } },
    { type: 'move', first: 0, last: 7, group: 'east' },
  ] as const) {
    west.apply(encode({ order: 'plan', event }), nextEntry());
  }

  const proposed: string[] = [];
  const leave = west.lead!({
    term: 1,
    clock,
    propose(command, onSettled = () => {}) {
      const controlCommand = jsonShardCodec.readOrder(command)!;
      proposed.push(controlCommand.order);
      // Entries that end a move are never committed in this test.
      if (controlCommand.order === 'end') return;
      west.apply(command, nextEntry());
      clock.defer(() => onSettled(true));
    },
  });
  for (let tick = 0; tick < 1_000; tick++) {
    clock.advance(1);
    await Promise.resolve();
  }
  expect(proposed.filter((name) => name === 'end')).toHaveLength(8);
  leave();
});

const shard = { first: 0, last: 0 };
const codec = { order: (command: unknown) => command, readAnswer: (result: unknown) => result };

describe('the rebalancer', () => {
  function start(planFields: object = {}, bytesOf?: () => number, fit?: () => number) {
    const [clock, propose] = [new ManualClock(), vi.fn()];
    const plan = { groups: { a: [], b: [] }, ranges: [{ ...shard, group: 'b' }], ...planFields };
    const status = { owned: [shard], open: [] as object[], plan };
    const destinations = { reserve: vi.fn(() => 'reserved'), unblock: vi.fn() };
    const sendPlan = vi.fn((_: string, done: (status?: object) => void) => done({}));
    const rebalancer = new Rebalancer({
      leaderContext: { clock, propose },
      group: 'a',
      machine: { bytesOf, fit },
      codec,
      exchange: { sendPlan },
      destinations,
      status: () => status,
      mayBegin: () => true,
    } as never);
    const begin = () => {
      clock.settle();
      status.open = [{ ...shard, to: 'b' }];
      propose.mock.lastCall![1]();
      status.open = [];
    };
    const msToNextMove = () => {
      const startMs = clock.monotonicMs();
      propose.mockClear();
      clock.settle();
      while (propose.mock.calls.length === 0 && clock.timers > 0) clock.advance(1);
      return propose.mock.calls.length === 0 ? Infinity : clock.monotonicMs() - startMs;
    };
    return { rebalancer, clock, status, destinations, sendPlan, propose, begin, msToNextMove };
  }

  /** Starts to move 1,000 shards. `finish` lets the oldest proposed move succeed after `ms`. */
  function startMany(fit?: () => number) {
    const all = { first: 0, last: 999 };
    const stage = start({ ranges: [{ ...all, group: 'b' }] }, undefined, fit);
    const { rebalancer, clock, status, propose } = stage;
    status.owned = [all];
    clock.settle();
    const finish = (ms: number) => {
      const [move, onApplied] = propose.mock.calls.shift()!;
      status.open.push(move);
      onApplied();
      rebalancer.reconcile();
      clock.advance(ms);
      rebalancer.onDecided(move, true, 0);
      clock.settle();
      return move.last - move.first + 1;
    };
    return { ...stage, finish };
  }

  it('halves slow moves, and starts the next rebalance at the initial size', () => {
    const { rebalancer, clock, status, sendPlan, finish } = startMany();
    const { owned } = status;
    expect([finish(100), finish(100), sendPlan.mock.calls.length]).toEqual([16, 8, 1]);
    status.owned = [];
    finish(100);
    rebalancer.reconcile();
    status.owned = owned;
    rebalancer.reconcile();
    clock.settle();
    expect(finish(100)).toBe(16);
  });

  it('moves different shards in parallel only while moves are fast', () => {
    const { propose, finish } = startMany(() => 0);
    const proposedShards = () => propose.mock.calls.map(([{ first }]) => first);
    for (let n = 0; n < 5; n++) finish(0);
    expect(proposedShards()).toEqual([5, 6]);
    for (let n = 0; n < 5; n++) finish(100);
    expect(proposedShards()).toHaveLength(1);
  });

  it('counts a move once, although both its decision and its end are reported', () => {
    const { rebalancer, status, finish } = startMany();
    finish(100);
    status.owned = [{ first: 16, last: 999 }];
    status.open = [];
    rebalancer.reconcile();
    expect([finish(100), finish(100)]).toEqual([8, 4]);
  });

  it('resets its backoff after a successful move', () => {
    const { rebalancer, begin, msToNextMove } = start();
    const waitsMs = [false, true, false].map((isTaken) => {
      begin();
      rebalancer.onDecided(shard, isTaken, 0);
      return msToNextMove();
    });
    expect(waitsMs).toEqual([200, 0, 200]);
  });

  it('backs off after each move that has ended in vain, and ends after the last one', () => {
    const { rebalancer, status, destinations, begin, msToNextMove } = start();
    const waitsMs = [[shard], [shard], []].map((owned) => {
      begin();
      status.owned = owned;
      rebalancer.reconcile();
      return msToNextMove();
    });
    expect([waitsMs, destinations.unblock.mock.calls]).toEqual([[200, 400, Infinity], [['b']]]);
  });

  it.each([
    ['sent', undefined, 500],
    ['measured', () => 700, 700],
  ])('counts the bytes that were %s against the rate limit', (_, bytesOf, ms) => {
    const { rebalancer, begin, msToNextMove } = start({ moveBytesPerSecond: 1_000 }, bytesOf);
    begin();
    rebalancer.onDecided(shard, true, 500);
    expect(msToNextMove()).toBe(ms);
  });

  it.each(['new', 'silent', 'blocked', 'unknown'])(
    'begins no move to a %s destination, and leaves no timer when it stops',
    (condition) => {
      const { rebalancer, clock, sendPlan, destinations, msToNextMove } = start();
      if (condition === 'silent') sendPlan.mockImplementation((_, done) => done());
      destinations.reserve.mockReturnValue(condition);
      if (condition !== 'new') clock.advance(1_000);
      expect(clock.timers + clock.deferred).toBeGreaterThan(0);
      sendPlan.mockClear();
      rebalancer.stop();
      expect([clock.timers, msToNextMove(), sendPlan.mock.calls]).toEqual([0, Infinity, []]);
    },
  );
});

describe('the mover', () => {
  function start(plan: object = {}) {
    const [clock, propose, isLocked] = [new ManualClock(), vi.fn(), vi.fn(() => false)];
    const execute = vi.fn().mockResolvedValue({ verdict: 'taken' });
    const clockOffset = vi.fn((_: string, done: (ms?: number) => void) =>
      clock.schedule(1, () => done(0)),
    );
    const table = { open: [{ ...shard, move: 1, to: 'b' }], floor: 1, nextMove: 2, plan };
    const [give, onDecided] = [vi.fn(() => ({ piece: Uint8Array.of(1) })), vi.fn()];
    const mover = new ShardMover({
      leaderContext: { clock, propose, term: 1 },
      group: 'a',
      machine: { give },
      codec,
      neighbours: { execute },
      destinations: { clockOffset },
      table: () => table,
      isLocked,
      onDecided,
    } as never);
    const outcomesAfter = async (ms: number) => {
      clock.advance(ms);
      await Promise.resolve();
      clock.settle();
      return propose.mock.calls.map(([{ isTaken }]) => isTaken);
    };
    return {
      mover,
      clock,
      table,
      propose,
      isLocked,
      execute,
      clockOffset,
      give,
      onDecided,
      outcomesAfter,
    };
  }

  it('resumes a move that is open again after a pause, and reports its bytes', async () => {
    const { mover, table, onDecided, outcomesAfter } = start();
    for (const open of [[], table.open]) {
      table.open = open;
      mover.reconcile();
    }
    await outcomesAfter(10);
    expect(onDecided.mock.calls).toEqual([[table.open[0], true, 1]]);
  });

  it.each([
    [{}, 499, true],
    [{}, 500, false],
    [{ seeking: 1 }, 0, false],
  ])('under the plan %j, moves a shard that is locked for %i ms: %s', async (plan, ms, isTaken) => {
    const { isLocked, outcomesAfter, execute } = start(plan);
    isLocked.mockReturnValue(true);
    await outcomesAfter(ms);
    isLocked.mockReturnValue(false);
    expect([await outcomesAfter(10), execute.mock.calls.length]).toEqual([
      [isTaken],
      Number(isTaken),
    ]);
  });

  it('repeats an abort that has timed out, although the lock has ended', async () => {
    const { isLocked, outcomesAfter, propose, execute } = start();
    isLocked.mockReturnValue(true);
    expect(await outcomesAfter(510)).toEqual([false]);
    propose.mock.lastCall![1](false);
    isLocked.mockReturnValue(false);
    expect([await outcomesAfter(110), execute.mock.calls]).toEqual([[false, false], []]);
  });

  it('tries again after a failed probe, and under a higher number after a lost reply', async () => {
    const { clock, clockOffset, outcomesAfter, propose, execute } = start();
    execute.mockRejectedValueOnce(new Error('lost'));
    clockOffset.mockImplementationOnce((_, done) => clock.schedule(1, done));
    expect([await outcomesAfter(100), await outcomesAfter(10)]).toEqual([[], []]);
    expect(await outcomesAfter(110)).toEqual([true]);
    propose.mock.lastCall![1](false);
    expect(await outcomesAfter(110)).toEqual([true, true]);
    expect(execute.mock.calls[1]![1].attempt).toBeGreaterThan(execute.mock.calls[0]![1].attempt);
  });

  it.each([
    ['stop', true],
    ['stop', false],
    ['reconcile', true],
    ['reconcile', false],
  ] as const)(
    'sends nothing after `%s` has ended a waiting move (locked: %s)',
    async (method, locked) => {
      const { mover, table, isLocked, outcomesAfter, execute, give } = start();
      isLocked.mockReturnValue(locked);
      await outcomesAfter(0);
      table.open = [];
      mover[method]();
      expect([await outcomesAfter(1_000), execute.mock.calls]).toEqual([[], []]);
      expect(give).not.toHaveBeenCalled();
    },
  );
});
