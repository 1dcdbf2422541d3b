/** Tests the commands that a group must reject because they come too early or too late. */
import { describe, expect, it } from 'vitest';
import { RollbackGroups } from '../testSupport/rollbackGroups.fixture.js';
import { nextConfiguration } from './planning/nextConfiguration.js';
import { supersedes } from './shardConfiguration.js';

/** Groups `a`, `b` and `c` with the shards 0-2, 3-5 and 6-7. `c` is down. */
function setUp() {
  const cluster = new RollbackGroups(['a', 'b', 'c']);
  cluster.group('c').stop();
  return { cluster, a: cluster.group('a'), b: cluster.group('b') };
}

const begin = (to: string) => ({ order: 'begin', first: 0, last: 0, to }) as const;
const rejection = (text: string) => ({ reason: expect.stringContaining(text) });

describe('after a group is given up', () => {
  function afterLoss() {
    const groups = setUp();
    groups.cluster.plan({ type: 'lose', groups: ['c'] });
    return groups;
  }

  it('its chunks are ignored, and it cannot join again', () => {
    const { cluster, a } = afterLoss();
    const chunk = { from: 'c', move: 99, floor: 0, attempt: 1, bytes: new Uint8Array() };
    for (const step of [
      { order: 'stage', place: 0 },
      { order: 'decide', pieces: 1, first: 7, last: 7 },
    ])
      expect(a.control({ ...chunk, ...step } as never)).toEqual({ verdict: 'over' });
    expect(cluster.plan({ type: 'join', groups: { c: [] } })).toMatchObject(rejection('given up'));
  });

  it.each(['b', 'c'])('it learns that at its next election, although %s is down', (down) => {
    const cluster = new RollbackGroups(['b', 'c', 'lost']);
    const lost = cluster.group('lost');
    lost.stop();
    cluster.plan({ type: 'lose', groups: ['lost'] });
    cluster.run(3_000);
    cluster.group(down).stop();
    lost.hasMonitor = false;
    lost.restart();
    cluster.run(250, true);
    expect(lost.status.plan.lost).toEqual({ lost: [] });
  });

  it('it drives none of its open transactions once it knows that', () => {
    const cluster = new RollbackGroups(['a', 'b']);
    const [a, b] = [cluster.group('a'), cluster.group('b')];
    const parts = ['a', 'b'].map((group, n) => ({ group, commands: [{ shard: 7 * n, by: 1 }] }));
    expect(a.transact({ order: 'begin', parts })).toMatchObject({ verdict: 'begun' });
    a.stop();
    b.control({ order: 'plan', event: { type: 'lose', groups: ['a'] } });
    cluster.run(3_000);
    a.control({ order: 'follow', configuration: b.status.plan });
    a.restart();
    cluster.run(1_000, true);
    expect(b.apply({ shard: 7, by: 0 })).toBe(0);
  });

  it('a late prepare of its transaction locks alike on every replica, and only briefly', () => {
    const cluster = new RollbackGroups(['a', 'b', 'c']);
    const b = cluster.group('b');
    cluster.group('a').stop();
    b.control({ order: 'plan', event: { type: 'lose', groups: ['a'] } });
    cluster.run(3_000);
    for (const transaction of [98, 99]) {
      b.transact({
        order: 'hold',
        from: 'a',
        transaction,
        floor: 0,
        commands: [{ shard: 3, by: 1 }],
      });
      if (transaction === 99) b.restart();
      expect(b.status.transactions).toHaveLength(1);
      cluster.run(1_000);
      expect(cluster.add(3, 0)).toBe(0);
    }
  });

  it('a snapshot of 0.5.0 releases such a lock, so that later writes replay', () => {
    const cluster = new RollbackGroups(['a', 'b', 'c']);
    const b = cluster.group('b');
    cluster.group('a').stop();
    b.control({ order: 'plan', event: { type: 'lose', groups: ['a'] } });
    cluster.run(3_000);
    const commands = [{ shard: 3, by: 1 }];
    b.transact({ order: 'hold', from: 'a', transaction: 99, floor: 0, commands });
    const field = ',"keepsLostLocks":true';
    b.restart((chunk) => {
      const text = Buffer.from(chunk).toString('latin1');
      return Buffer.from(text.replace(field, ' '.repeat(field.length)), 'latin1');
    });
    expect(b.status.transactions).toBeUndefined();
    expect(cluster.add(3, 5)).toBe(5);
  });

  it('no shard moves until every other group has reported to that recovery', () => {
    const { cluster, a, b } = afterLoss();
    const { number, ranges } = a.status.plan;
    expect(a.control(begin('c'))).toMatchObject(rejection('no such group'));
    expect(a.control(begin('b'))).toMatchObject(rejection('during recovery'));
    expect(cluster.plan({ type: 'cancel', number, owners: ranges })).toMatchObject({
      verdict: 'notPlanned',
    });
    const found = (seeking: number, has: object) => () =>
      nextConfiguration(a.status.plan, { type: 'found', seeking, has: { ...has } }, 8);
    expect(found(number, { a: a.status })).toThrow('b has not reported');
    expect(found(number - 1, { a: a.status, b: b.status })).toThrow('no such recovery');
  });

  it.each([
    [1, 2, 'b'],
    [2, 1, 'a'],
  ])('a shard that was sent to it at %i and %i returns to %s', (atOfA, atOfB, group) => {
    const { plan } = afterLoss().a.status;
    const shard = { first: 0, last: 0 };
    const sent = (at: number) => ({
      owned: [shard, { first: 1, last: 7 }],
      open: [{ ...shard, move: 1, to: 'c', at }],
    });
    const has = { a: sent(atOfA), b: sent(atOfB) };
    expect(
      nextConfiguration(plan, { type: 'found', seeking: plan.number, has }, 8).anew!.ranges,
    ).toEqual([{ ...shard, group }]);
  });
});

it('a shard that a blocked transaction has locked stays in its group', () => {
  const { cluster, a } = setUp();
  const parts = [
    { group: 'a', commands: [{ shard: 0, by: 1 }] },
    { group: 'c', commands: [{ shard: 7, by: 1 }] },
  ];
  a.transact({ order: 'begin', parts });
  expect(a.control(begin('b')).verdict).toBe('begun');
  cluster.run(3_000);
  expect([a.status.open, cluster.serversOf(0)]).toEqual([[], ['a']]);
  expect(a.control(begin('b'))).toMatchObject(rejection('locked by a transaction'));
});

it('a new leader does not adopt the provisional plan of a recovered planner', () => {
  const { cluster, a, b } = setUp();
  const { plan } = b.status;
  a.stop();
  a.control({ order: 'plan', event: { type: 'move', first: 3, last: 3, group: 'a' } });
  a.recoverTo(a.logLength);
  b.restart();
  cluster.run(500);
  expect(b.status.plan).toEqual(plan);
});

it('of two groups that take the plan over at once, the one whose name sorts last wins', () => {
  const { plan } = setUp().a.status;
  const ofB = { ...plan, planner: 'b', takeovers: [plan.number], number: plan.number + 2 };
  const ofC = { ...ofB, planner: 'c', number: plan.number + 1 };
  expect([supersedes(ofC, ofB), supersedes(ofB, ofC)]).toEqual([true, false]);
});
