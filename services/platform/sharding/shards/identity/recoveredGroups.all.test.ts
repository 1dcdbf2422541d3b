/** Tests the reconciliation of ownership after groups have lost the ends of their logs. */

import { describe, expect, it } from 'vitest';
import type { MembersReport } from '../../../../../actors/membersFormat.js';
import { kvAdminCodec } from '../../../../kv/service/kvAdminCodec.js';
import { slotCodec } from '../../../redis/protocol/slotCodec.js';
import { type DirectAccess, relocate } from '../../admin/relocation.js';
import type { GroupClient } from '../../admin/storeAccess.js';
import { ownerOf } from '../../shardable/shardRanges.js';
import { allShards, RollbackGroups } from '../../testSupport/rollbackGroups.fixture.js';
import type { ShardVerdict } from '../controlCommands.js';
import type { ShardsEvent } from '../planning/nextConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import { ownershipProblems } from './ownershipProblems.js';

/** Groups `a`, `b` and `c` with the shards 0-2, 3-5 and 6-7. Every counter is 1. */
function setUp(delayMs?: () => number) {
  const cluster = new RollbackGroups(['a', 'b', 'c'], delayMs);
  cluster.run(1_000);
  for (const shard of allShards) expect(cluster.add(shard, 1)).toBe(1);
  const [a, b, c] = cluster.groups;
  return { cluster, a: a!, b: b!, c: c! };
}

const sumsOf = (cluster: RollbackGroups) => allShards.map((shard) => cluster.add(shard, 0));

function expectSettled(cluster: RollbackGroups): void {
  const running = cluster.groups.filter(({ isUp }) => isUp);
  const { ranges } = running[0]!.status.plan;
  expect(allShards.map((shard) => cluster.serversOf(shard))).toEqual(
    allShards.map((shard) => [ownerOf(ranges, shard)]),
  );
  for (const { status } of running)
    expect([status.open, status.transactions, status.recovery]).toEqual([[], undefined, undefined]);
}

function moveAndWait(cluster: RollbackGroups, shard: number, group: string): void {
  cluster.move(shard, group);
  cluster.run(300);
  expect(cluster.serversOf(shard)).toEqual([group]);
}

describe('a recovered group', () => {
  it('drops a shard that it had given away, and says so', () => {
    const { cluster, b } = setUp();
    const length = b.logLength;
    moveAndWait(cluster, 3, 'c');
    cluster.add(3, 1);
    b.recoverTo(length);
    cluster.run(1_000);
    expectSettled(cluster);
    expect(sumsOf(cluster)).toEqual([1, 1, 1, 2, 1, 1, 1, 1]);
    expect(cluster.notices).toContain(
      'b: shards 3 belong to other groups; b has dropped its outdated copy',
    );
  });

  it('starts a shard empty that it had received, and says so', () => {
    const { cluster, b } = setUp();
    const length = b.logLength;
    moveAndWait(cluster, 7, 'b');
    b.recoverTo(length);
    cluster.run(1_000);
    expectSettled(cluster);
    expect(sumsOf(cluster)).toEqual([1, 1, 1, 1, 1, 1, 1, 0]);
    expect(cluster.notices).toContain('b: shards 7 lost all data, and start empty in b');
  });

  it('moves shards again, although it repeats the ids of earlier moves', () => {
    const { cluster, b } = setUp();
    const length = b.logLength;
    for (let round = 0; round < 10; round++) moveAndWait(cluster, 3, round % 2 ? 'b' : 'c');
    b.recoverTo(length);
    cluster.run(1_000);
    moveAndWait(cluster, 4, 'c');
    expect(cluster.add(4, 0)).toBe(1);
  });

  it('catches up with the plans that it had made as the planner', () => {
    const { cluster, a } = setUp();
    const length = a.logLength;
    moveAndWait(cluster, 0, 'b');
    moveAndWait(cluster, 4, 'c');
    a.recoverTo(length);
    const refusal = cluster.plan({ type: 'move', first: 1, last: 1, group: 'c' });
    expect(refusal).toMatchObject({ reason: 'a was recovered, and waits for the other groups' });
    cluster.run(1_500);
    expectSettled(cluster);
    expect([cluster.serversOf(0), cluster.serversOf(4)]).toEqual([['b'], ['c']]);
    moveAndWait(cluster, 1, 'c');
    expect(sumsOf(cluster)).toEqual(allShards.map(() => 1));
  });

  const move = { type: 'move', first: 1, last: 1, group: 'b' } as const;
  it.each<[string, readonly ShardsEvent[]]>([
    ['a move', [move]],
    ['three moves', [move, { ...move, group: 'c' }, move]],
    ['its own departure', [{ type: 'leave', groups: ['a'] }]],
  ])('gives up %s that it had planned without a commit', (_, uncommitted) => {
    const cluster = new RollbackGroups(['a', 'b', 'c', 'd']);
    const a = cluster.group('a');
    cluster.plan({ type: 'leave', groups: ['d'] });
    cluster.run(3_000);
    for (const shard of allShards) cluster.add(shard, 1);
    const length = a.logLength;
    cluster.plan({ type: 'join', groups: { d: [] } });
    cluster.run(2_000);
    const committed = a.status.plan;
    a.restoreTo(length);
    a.stop();
    for (const event of uncommitted)
      expect(a.control({ order: 'plan', event }).verdict).toBe('planned');
    a.recoverTo(a.logLength);
    cluster.run(3_000);
    expectSettled(cluster);
    for (const { status } of cluster.groups) expect(status.plan.ranges).toEqual(committed.ranges);
    expect(sumsOf(cluster)).toEqual(allShards.map(() => 1));
  });

  /**
   * Commits `committed` in the planner `a`, and then recovers `a` from a server that has
   * `uncommitted` in their place. Returns the committed plan.
   */
  function recoverFork(
    cluster: RollbackGroups,
    committed: readonly ShardsEvent[],
    uncommitted: readonly ShardsEvent[],
  ) {
    const a = cluster.group('a');
    const length = a.logLength;
    for (const event of committed) cluster.plan(event);
    cluster.run(500);
    const { plan } = a.status;
    a.restoreTo(length);
    a.stop();
    for (const event of uncommitted)
      expect(a.control({ order: 'plan', event }).verdict).toBe('planned');
    a.recoverTo(a.logLength);
    return plan;
  }

  const moveOf = (shard: number, group: string) =>
    ({ type: 'move', first: shard, last: shard, group }) as const;
  const longerFork = [moveOf(3, 'c'), moveOf(4, 'c'), moveOf(5, 'c')];

  it('gives up a longer fork that differs from the committed plan only in its ranges', () => {
    const { cluster } = setUp();
    const committed = recoverFork(cluster, [moveOf(6, 'b')], longerFork);
    cluster.run(3_000);
    expectSettled(cluster);
    for (const { status } of cluster.groups) expect(status.plan.ranges).toEqual(committed.ranges);
  });

  it('keeps plans that no other group has received, if they descend from the committed one', () => {
    const { cluster } = setUp();
    recoverFork(cluster, [], longerFork);
    cluster.run(3_000);
    expectSettled(cluster);
    expect(cluster.serversOf(5)).toEqual(['c']);
  });

  it('gives up a group only after it has compared plans with the remaining ones', () => {
    const { cluster, b, c } = setUp();
    const limit = { type: 'limit', bytesPerSecond: 1e9 } as const;
    recoverFork(cluster, [limit], [moveOf(3, 'c')]);
    c.stop();
    const lose = () => cluster.plan({ type: 'lose', groups: ['c'] });
    expect(lose()).toMatchObject({ reason: expect.stringMatching(/compared its plan with b$/u) });
    cluster.run(500);
    expect(lose()).toMatchObject({ verdict: 'planned' });
    cluster.run(3_000);
    expectSettled(cluster);
    expect(b.status.plan.moveBytesPerSecond).toBe(limit.bytesPerSecond);
  });

  it('gives up an uncommitted takeover from a planner that has made plans since', () => {
    const { cluster, b } = setUp();
    const length = b.logLength;
    moveAndWait(cluster, 6, 'a');
    b.restoreTo(length);
    b.stop();
    b.control({ order: 'plan', event: { type: 'lose', groups: ['a'] } });
    expect(b.status.plan.planner).toBe('b');
    b.recoverTo(b.logLength);
    cluster.run(3_000);
    expectSettled(cluster);
    expect([b.status.plan.planner, cluster.serversOf(6)]).toEqual(['a', ['a']]);
  });

  it('is relocated with the committed plan, and not with its fork', () => {
    const { cluster, a } = setUp();
    const committed = recoverFork(cluster, [moveOf(6, 'b')], longerFork);
    const clientOf = (name: string): GroupClient => {
      const group = cluster.group(name);
      const reply = (result: ShardStatus | ShardVerdict) =>
        ({ type: 'done', index: 1, value: slotCodec.answer(result) }) as const;
      const members = [{ role: 'voter', address: `${name}:1` }];
      return {
        query: (_, done) => done(reply(group.status)),
        execute: (command, done) => done(reply(group.control(slotCodec.readOrder(command)!))),
        members: (done) => done({ members } as unknown as MembersReport),
      };
    };
    const access: DirectAccess = {
      plan: () => a.status.plan,
      ownGroup: 'a',
      codec: kvAdminCodec,
      clock: cluster.clock,
      connectionTo: clientOf,
      openAt: (name) => ({ ...clientOf(name), close() {} }),
      hosted: clientOf,
      displacedGroup: () => 'a',
      randomId: () => 'new epoch',
    };
    relocate(access, {}, (error) => expect(error).toBeUndefined());
    cluster.run(3_000);
    expectSettled(cluster);
    for (const { status } of cluster.groups)
      expect(status.plan).toMatchObject({ epoch: 'new epoch', ranges: committed.ranges });
  });

  it.each(['a', 'b'])('is found by the others if %s has forgotten all of them', (name) => {
    const { cluster } = setUp();
    cluster.group(name).recoverTo(0);
    cluster.run(4_000);
    expectSettled(cluster);
    expect(sumsOf(cluster).slice(6)).toEqual([1, 1]);
  });

  it('yields to a recovered group with a newer copy', () => {
    const { cluster, b, c } = setUp();
    const length = b.logLength;
    moveAndWait(cluster, 3, 'c');
    cluster.add(3, 1);
    const laterLength = c.logLength;
    moveAndWait(cluster, 3, 'b');
    b.recoverTo(length);
    c.recoverTo(laterLength);
    cluster.run(2_000);
    expectSettled(cluster);
    expect(cluster.add(3, 0)).toBe(2);
  });

  it('serves nothing while another group is down, until that one is given up', () => {
    const { cluster, b, c } = setUp();
    c.stop();
    b.recoverTo(b.logLength);
    cluster.run(5_000);
    expect([cluster.serversOf(0), cluster.serversOf(3)]).toEqual([['a'], []]);
    expect(cluster.notices).toEqual([expect.stringMatching(/^b: serves nothing yet: c does not/u)]);
    cluster.plan({ type: 'lose', groups: ['c'] });
    cluster.run(3_000);
    expectSettled(cluster);
    expect(sumsOf(cluster)).toEqual([1, 1, 1, 1, 1, 1, 0, 0]);
  });
});

it.each([
  ['a', 'c'],
  ['b', 'a'],
])('recovered group %s resumes when %s is given up, although one is the planner', (name, lost) => {
  const { cluster } = setUp();
  const recovered = cluster.group(name);
  const length = recovered.logLength;
  moveAndWait(cluster, 0, 'b');
  cluster.group(lost).stop();
  recovered.recoverTo(length);
  cluster.run(2_000);
  recovered.control({ order: 'plan', event: { type: 'lose', groups: [lost] } });
  cluster.run(4_000);
  expectSettled(cluster);
  expect(sumsOf(cluster).slice(3, 6)).toEqual([1, 1, 1]);
});

it.each(['a', 'c'])(
  'a repair assigns the shards of a takeover that missed a recovery of %s',
  (name) => {
    const { cluster, a, b, c } = setUp();
    const length = b.logLength;
    for (const group of ['c', 'a', 'c', 'a']) moveAndWait(cluster, 0, group);
    cluster.group(name).control({ order: 'recover', id: 'missed' });
    cluster.run(1_500);
    a.stop();
    c.stop();
    b.recoverTo(length);
    b.control({ order: 'plan', event: { type: 'lose', groups: ['a'] } });
    c.restart();
    cluster.run(3_000);
    const survey = new Map([b, c].map((group) => [group.name, group.status]));
    const problems = ownershipProblems(b.status.plan, [survey, survey], cluster.clock.wallMs());
    expect(problems).toMatchObject([{ type: 'noOwner', suspect: 'c' }]);
    c.control({ order: 'recover', id: 'repair' });
    cluster.run(3_000);
    expectSettled(cluster);
    expect(sumsOf(cluster)).toEqual([0, 0, 0, 1, 1, 1, 1, 1]);
  },
);

describe('a transaction', () => {
  const parts = ['a', 'b', 'c'].map((group, i) => ({
    group,
    commands: [{ shard: 3 * i, by: 10 }],
  }));

  /** Prepares `a` and `b`. Returns the fields that identify the transaction. */
  function prepare({ a, b }: ReturnType<typeof setUp>) {
    a.transact({ order: 'begin', parts });
    const identity = { from: 'a', transaction: a.logLength, floor: 0 };
    b.transact({ order: 'hold', ...identity, commands: parts[1]!.commands });
    return identity;
  }

  it.each([true, false])('ends alike in the intact groups if its record is lost (%s)', (isDone) => {
    const groups = setUp();
    const { cluster, a, c } = groups;
    const length = a.logLength;
    const identity = prepare(groups);
    const decide = () =>
      c.transact({ order: 'decide', ...identity, commands: parts[2]!.commands, isReady: true });
    if (isDone) decide();
    a.recoverTo(length);
    cluster.run(2_000);
    expectSettled(cluster);
    // The original coordinator may still be running.
    decide();
    const sum = isDone ? 11 : 1;
    expect(sumsOf(cluster)).toEqual([1, 1, 1, sum, 1, 1, sum, 1]);
  });

  it('does not prolong the repair that it waits for by holding up a move', () => {
    const { cluster, a, b } = setUp();
    b.control({ order: 'recover', id: 'repair' });
    b.restart();
    a.transact({ order: 'begin', parts });
    a.control({ order: 'begin', first: 0, last: 0, to: 'c' });
    expect(a.status.open).toHaveLength(1);
    cluster.run(300);
    expect(a.status.open).toEqual([]);
    cluster.run(500);
    expectSettled(cluster);
    expect(sumsOf(cluster)).toEqual([11, 1, 1, 11, 1, 1, 11, 1]);
  });

  it('commits again in a group that has lost its commit', () => {
    const groups = setUp();
    const { cluster, b } = groups;
    prepare(groups);
    const length = b.logLength;
    cluster.run(1_000);
    b.recoverTo(length);
    cluster.run(2_000);
    expectSettled(cluster);
    expect(sumsOf(cluster)).toEqual([11, 1, 1, 11, 1, 1, 11, 1]);
  });
});

describe('a group that is restored from an old copy without a recovery', () => {
  const problemsOf = (cluster: RollbackGroups) => {
    const survey = new Map(cluster.groups.map(({ name, status }) => [name, status]));
    const { plan } = cluster.groups[0]!.status;
    return ownershipProblems(plan, [survey, survey], cluster.clock.wallMs());
  };

  it('has two owners at first, and then gives way on its own', () => {
    const { cluster, b } = setUp();
    const length = b.logLength;
    moveAndWait(cluster, 3, 'c');
    cluster.add(3, 1);
    b.restoreTo(length);
    expect(problemsOf(cluster)).toEqual([
      { type: 'twoOwners', shards: [{ first: 3, last: 3 }], groups: ['c', 'b'], suspect: 'b' },
    ]);
    cluster.run(2_000, true);
    expectSettled(cluster);
    expect(cluster.add(3, 0)).toBe(2);
  });

  it('is repaired after it has given two groups different plans with one number', () => {
    const { cluster, a, b, c } = setUp();
    const length = a.logLength;
    b.stop();
    cluster.move(3, 'c');
    cluster.run(300);
    c.stop();
    a.restoreTo(length);
    b.restart();
    cluster.move(6, 'b');
    cluster.run(300);
    expect(b.status.plan.number).toBe(c.status.plan.number);
    expect(b.status.plan).not.toEqual(c.status.plan);
    c.restart();
    a.control({ order: 'recover', id: 'repair' });
    cluster.run(5_000);
    expectSettled(cluster);
    expect([b.status.plan, c.status.plan]).toEqual([a.status.plan, a.status.plan]);
    expect(sumsOf(cluster)).toEqual(allShards.map(() => 1));
  });

  type Fault = (groups: ReturnType<typeof setUp>) => void;
  const faults: Record<string, Fault> = {
    noOwner({ cluster, b }) {
      const length = b.logLength;
      moveAndWait(cluster, 7, 'b');
      b.restoreTo(length);
    },
    stuckMove({ cluster, b }) {
      const length = b.logLength;
      for (let round = 0; round < 10; round++) moveAndWait(cluster, 3, round % 2 ? 'b' : 'c');
      b.restoreTo(length);
      cluster.move(4, 'c');
    },
    stuckTransaction({ b }) {
      const commands = [{ shard: 3, by: 1 }];
      b.transact({ order: 'hold', from: 'a', transaction: 1_000, floor: 0, commands });
    },
  };

  it.each(Object.keys(faults))('shows %s, which a recovery of the suspect repairs', (type) => {
    const groups = setUp();
    const { cluster } = groups;
    expect(problemsOf(cluster)).toEqual([]);
    faults[type]!(groups);
    cluster.run(11_000);
    const problems = problemsOf(cluster);
    expect(problems.map((problem) => problem.type)).toEqual([type]);
    cluster.group(problems[0]!.suspect).control({ order: 'recover', id: 'repair' });
    cluster.run(3_000);
    expectSettled(cluster);
    expect(problemsOf(cluster)).toEqual([]);
  });
});
