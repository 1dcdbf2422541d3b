import { describe, expect, it } from 'vitest';
import { assign, setup } from 'xstate';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { createCluster } from '../../../../actors/cluster.js';
import { boundMembers } from '../../../platform/sharding/shardable/delegateMembers.js';
import { replicate } from '../../replicate.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { emptyStore, scriptedLeader } from '../../testSupport/stores.fixture.js';
import { DeterminismCheck } from './determinismCheck.js';
import { DigestChecks, RecentDigests } from './divergenceDetection.js';
import { NotDeterministic } from './nondeterminismGuards.js';

const counter = setup({ types: { context: {} as { count: number } } }).createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) }, look: {} },
});
const add = { type: 'add' };

describe('state digests', () => {
  it('are proposed by the leader some time after a change', () => {
    const leader = new InstancesLog(counter, { compareEveryMs: 500 }).becomeLeader(7);
    const follower = new InstancesLog(counter);
    for (const log of [leader, follower]) log.send(add);
    leader.clock.advance(499);
    expect(leader.proposed).toEqual([]);
    leader.clock.advance(1);
    const digest = leader.instances.digest();
    const check = { duty: 'check', index: 1, digest };
    expect(leader.proposed).toEqual([check]);
    for (const log of [leader, follower]) log.send(add);
    expect(() => follower.apply(check)).not.toThrow();
    leader.commit();
    leader.clock.advance(500);
    expect(leader.proposed).toMatchObject([{ duty: 'check', index: 3 }]);
  });

  it('are proposed at once when the log switches to level 5, and go on without seals', () => {
    const leader = new InstancesLog(counter).becomeLeader();
    leader.send(add);
    leader.adoptNewestSemantics().clock.advance(1);
    expect(leader.proposed).toMatchObject([{ duty: 'check', digest: leader.instances.digest() }]);
    leader.commit().send(add);
    leader.clock.advance(60_000);
    expect(leader.proposed).toMatchObject([{ duty: 'check' }]);
  });

  it('are not proposed again while the state is unchanged', () => {
    const leader = new InstancesLog(counter, { compareEveryMs: 500 }).becomeLeader();
    leader.send(add);
    leader.clock.advance(500);
    leader.commit();
    leader.clock.advance(5_000);
    leader.send({ type: 'look' });
    leader.clock.advance(5_000);
    expect(leader.proposed).toEqual([]);
    leader.stepDown();
    leader.send(add);
    leader.clock.advance(5_000);
    expect(leader.proposed).toEqual([]);
    expect(leader.clock.timers).toBe(0);
  });

  it('stop a diverged server with an error that has both digests and a remedy', () => {
    const log = new InstancesLog(counter);
    log.send(add);
    const localDigest = log.instances.digest();
    const check = { duty: 'check', index: 1, digest: '0123456789abcdef' };
    log.send(add);
    const applyCheck = () => log.apply(check);
    expect(applyCheck).toThrow(CannotApply);
    expect(applyCheck).toThrow(expect.objectContaining({ code: 'RAFT_DIVERGED' }));
    for (const fragment of [localDigest, check.digest, 'entry 1', 'leader of term 1', 'folder']) {
      expect(applyCheck).toThrow(fragment);
    }
  });

  it('are kept for a limited number of commands, and cleared by a snapshot', () => {
    const digests = new RecentDigests(4);
    for (let index = 1; index <= 6; index++) digests.record(index, { low: index, high: -index });
    expect(digests.lastIndex).toBe(6);
    expect([2, 3, 6, 7].map((index) => digests.get(index))).toEqual([
      undefined,
      { low: 3, high: -3 },
      { low: 6, high: -6 },
      undefined,
    ]);
    digests.clear();
    expect([digests.lastIndex, digests.get(6), digests.get(0)]).toEqual([0, undefined, undefined]);
    const log = new InstancesLog(counter);
    log.send(add);
    log.instances.restore(new InstancesLog(counter).instances.snapshot());
    expect(() => log.apply({ duty: 'check', index: 1, digest: 'another' })).not.toThrow();
  });

  it('stop the followers if a wrapper hides the log from a nondeterministic machine', async () => {
    let times = 0;
    const odd = setup({ types: { context: {} as { seen: number } } }).createMachine({
      context: { seen: 0 },
      on: { add: { actions: assign({ seen: () => ++times }) } },
    });
    const machines = replicate({ odd }, { compareEveryMs: 20, traps: false });
    const stateMachine = (id: string) => {
      const members = boundMembers(machines(id));
      delete members.lookAhead;
      return members;
    };
    const cluster = await createCluster({ servers: 3, stateMachine });
    const failures: Promise<unknown>[] = [];
    try {
      const leader = cluster.leader()!.id;
      for (const [id, server] of cluster.servers) {
        if (id === leader) continue;
        failures.push(
          new Promise((resolve) => {
            server.events$.subscribe({
              next: (event) => event.type === 'failed' && resolve(event.error),
            });
          }),
        );
      }
      await machines.actor(cluster, 'odd', 'k').execute({ type: 'add' });
      for (const failure of failures) {
        expect(await failure).toMatchObject({ code: 'RAFT_DIVERGED' });
      }
    } finally {
      await cluster.stop();
    }
    expect(failures).toHaveLength(2);
  });
});

it('a step whose repetition sends another event to an activity is not deterministic', () => {
  const sending = (type: string) => () =>
    ({
      state: {},
      effects: [],
      emitted: [],
      activityEvents: [{ actor: 1, event: { type } }],
    }) as never;
  const repeatWith = (type: string) => () =>
    new DeterminismCheck().run('kind', sending('a'), () => sending(type));
  expect(repeatWith('a')).not.toThrow();
  expect(repeatWith('b')).toThrow(NotDeterministic);
});

it.each([false, true])(
  'a new leader hurries only if the switch lacks a digest (has one: %s)',
  (hasDigest) => {
    const checks = new DigestChecks({
      getStore: emptyStore,
      hasSeals: () => true,
      wallMs: () => 0,
    });
    const { leaderContext, clock, pending } = scriptedLeader();
    checks.onCommand(1);
    checks.requireDigest();
    if (hasDigest) checks.onDigest({ kind: 'check', index: 1, digest: '' }, 1, 'ignored');
    checks.lead(leaderContext, 1_000);
    clock.advance(1);
    expect(pending).toHaveLength(hasDigest ? 0 : 1);
  },
);

it('a log that has had no instance needs no digest at its switch to level 5', () => {
  const leader = new InstancesLog(counter).becomeLeader().adoptNewestSemantics();
  leader.clock.advance(1);
  expect(leader.proposed).toEqual([]);
});

it('a replay that differs takes no snapshot, and stops at its end or the first seal', () => {
  const store = emptyStore(4);
  let hasSeals = false;
  const checks = new DigestChecks({
    getStore: () => store,
    hasSeals: () => hasSeals,
    wallMs: () => 0,
  });
  checks.onCommand(1);
  checks.onDigest({ kind: 'check', index: 1, digest: 'other' }, 1, 'replayed');
  checks.beforeEntry();
  expect(checks.isVerified(false)).toBe(false);
  const diverged = expect.objectContaining({ code: 'RAFT_DIVERGED' });
  expect(() => checks.assertReplayMatches()).toThrow(diverged);
  hasSeals = true;
  expect(() => checks.beforeEntry()).toThrow(diverged);
});
