import { describe, expect, it, vi } from 'vitest';
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import { Subject } from '../../../../actors/observing/rxjsImports.js';
import type { Status } from '../../../../actors/observing/status.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import type { ShardsEvent } from '../shards/planning/nextConfiguration.js';
import { type ShardConfiguration, unplanned } from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import { GroupReconciler, type ReconciledGroup } from './groupReconciler.js';

const redisAddress = '127.0.0.1:7001';

/** The process s1. By default, it leads each of its groups. */
function host(...names: readonly string[]) {
  const clock = new ManualClock();
  const state = {
    plan: unplanned as ShardConfiguration,
    leaderless: new Set<string>(),
    /** The groups that s2 leads. */
    followed: new Set<string>(),
    isListening: true,
    isDisplaced: false,
    addresses: ['a:1', 'b:1'],
    error: undefined as string | undefined,
    /** Another server that has announced itself as leader. */
    rival: undefined as string | undefined,
  };
  /** The announced Redis addresses, by group. */
  const frontsOf = Object.fromEntries(names.map((name) => [name, {} as Record<string, string>]));
  const changes: ShardsEvent[] = [];
  const announced: string[] = [];
  const lines: string[] = [];
  const groups = names.map((name): ReconciledGroup => {
    const fronts = frontsOf[name]!;
    let leader: string | undefined;
    return {
      name,
      get isLeader() {
        return !state.leaderless.has(name) && !state.followed.has(name);
      },
      leaderId() {
        if (state.leaderless.has(name)) return undefined;
        return state.followed.has(name) ? 's2' : 's1';
      },
      status: () =>
        ({
          members: state.addresses.map((address, i) => ({
            id: `s${i + 1}`,
            address,
            role: 'voter',
          })),
          membersWanted: [],
          followers: {},
        }) as unknown as Status,
      events$: new Subject<RaftEvent>(),
      transfer: () => {},
      shardStatus: (): ShardStatus => ({
        owned: [],
        open: [],
        plan: state.plan,
        fronts,
        leader: state.rival ?? leader,
      }),
      submitControl(command, done) {
        if (command.order !== 'announce') return;
        if (command.front === '') delete fronts[command.server];
        else fronts[command.server] = command.front;
        if (command.isLeader) [leader, state.rival] = [command.server, undefined];
        announced.push(name);
        done(undefined);
      },
    };
  });
  const reconciler = new GroupReconciler({
    id: 's1',
    redisAddress,
    isListening: () => state.isListening,
    isDisplaced: () => state.isDisplaced,
    groups,
    clock,
    plan: () => state.plan,
    changePlan(event, done) {
      changes.push(event);
      done(state.error);
    },
    log: (line) => lines.push(line),
  });
  return { clock, state, changes, announced, lines, reconciler, frontsOf, groups };
}

const planWith = (...names: readonly string[]): ShardConfiguration => ({
  number: 1,
  groups: Object.fromEntries(names.map((name) => [name, ['a:1', 'b:1']])),
  ranges: [],
});

describe('a process with servers of several groups', () => {
  it('joins the groups together, once each has a leader', () => {
    const { clock, state, changes, reconciler } = host('main', 'main/2');
    state.leaderless.add('main/2');
    reconciler.start();
    clock.advance(5_000);
    expect(changes).toEqual([]);
    state.leaderless.clear();
    clock.advance(300);
    const groups = { main: ['a:1', 'b:1'], 'main/2': ['a:1', 'b:1'] };
    expect(changes[0]).toEqual({ type: 'join', groups });
  });

  it('does not wait forever for a group without a majority', () => {
    const { clock, state, changes, reconciler } = host('main', 'main/2', 'main/3');
    state.leaderless.add('main/3');
    reconciler.start();
    clock.advance(11_000);
    expect(Object.keys((changes[0] as { groups: object }).groups)).toEqual(['main', 'main/2']);
  });

  it('joins a new group that it leads, if the leader of the first group does not', () => {
    const { clock, state, changes, reconciler } = host('main', 'main/2');
    state.followed.add('main');
    const follower = host('main', 'main/2');
    follower.state.followed.add('main').add('main/2');
    reconciler.start();
    follower.reconciler.start();
    clock.advance(9_000);
    expect(changes).toEqual([]);
    clock.advance(2_000);
    follower.clock.advance(20_000);
    expect(Object.keys((changes[0] as { groups: object }).groups)).toEqual(['main', 'main/2']);
    expect(follower.changes).toEqual([]);
  });

  it('announces no Redis address before it listens there', () => {
    const { clock, state, announced, reconciler } = host('main', 'main/2');
    Object.assign(state, { plan: planWith('main', 'main/2'), isListening: false });
    reconciler.start();
    clock.advance(1_000);
    expect(announced).toEqual([]);
    state.isListening = true;
    clock.advance(1_000);
    expect(announced).toEqual(['main', 'main/2']);
  });

  it('requests no join without a second group, or without the first', () => {
    const { clock, state, changes, reconciler } = host('main', 'main/2');
    state.leaderless.add('main/2');
    reconciler.start();
    const otherHost = host('main/2', 'main/3');
    otherHost.reconciler.start();
    for (const hostClock of [clock, otherHost.clock]) hostClock.advance(20_000);
    expect([changes, otherHost.changes]).toEqual([[], []]);
  });

  it('logs a failing join once, and keeps retrying', () => {
    const { clock, state, changes, lines, reconciler } = host('main', 'main/2');
    state.error = 'server s2 runs an earlier release';
    reconciler.start();
    clock.advance(10_000);
    expect(changes.length).toBeGreaterThan(2);
    expect(lines).toEqual([
      'new groups cannot join yet: server s2 runs an earlier release; retrying',
    ]);
  });

  it('announces its Redis address once there is a plan', () => {
    const { clock, state, announced, changes, reconciler } = host('main', 'main/2');
    state.plan = planWith('main', 'main/2');
    reconciler.start();
    clock.advance(5_000);
    expect(announced).toEqual(['main', 'main/2']);
    expect(changes).toEqual([]);
  });

  it('announces its leadership again after another server has led', () => {
    const { clock, state, announced, reconciler } = host('main');
    state.plan = planWith('main', 'main/2');
    reconciler.start();
    clock.advance(5_000);
    state.rival = 's2';
    clock.advance(5_000);
    expect(announced).toEqual(['main', 'main']);
  });

  it('deletes the Redis address of a removed server', () => {
    const { clock, state, reconciler, frontsOf } = host('main', 'main/2');
    state.plan = planWith('main', 'main/2');
    Object.assign(frontsOf['main/2']!, { s1: redisAddress, s2: 'b:7001', s9: 'gone:7001' });
    reconciler.start();
    clock.advance(1_000);
    expect(frontsOf['main/2']).toEqual({ s1: redisAddress, s2: 'b:7001' });
  });

  it('updates the plan when the addresses of a group change', () => {
    const { clock, state, changes, reconciler } = host('main/2');
    state.plan = planWith('main', 'main/2');
    reconciler.start();
    state.addresses = ['b:1', 'c:1'];
    clock.advance(300);
    expect(changes[0]).toEqual({ type: 'locate', groups: { 'main/2': ['b:1', 'c:1'] } });
  });
});

it('does nothing in a cluster of one group, and leaves no timer behind', () => {
  const { clock, changes, announced, reconciler } = host('main');
  reconciler.start();
  clock.advance(5_000);
  expect([changes, announced]).toEqual([[], []]);
  reconciler.stop();
  expect(clock.timers).toBe(0);
});

it('a process that may be a copy does not write its addresses into the plan', () => {
  const { clock, state, changes, reconciler } = host('main');
  Object.assign(state, { plan: planWith('main'), addresses: ['c:1'], isDisplaced: true });
  reconciler.start();
  expect(changes).toEqual([]);
  state.isDisplaced = false;
  clock.advance(300);
  expect(changes).toEqual([{ type: 'locate', groups: { main: ['c:1'] } }]);
});

it('an action runs once at a time, and rests only after a failure', () => {
  const [{ clock, reconciler }, run] = [host('main'), vi.fn()];
  const countAfter = (ms: number): number => {
    clock.advance(ms);
    reconciler.attemptAction('it fails', run);
    return run.mock.calls.length;
  };
  expect([0, 9_000].map(countAfter)).toEqual([1, 1]);
  run.mock.lastCall![0](undefined);
  expect(countAfter(0)).toBe(2);
  run.mock.lastCall![0]('no');
  expect([1_999, 1].map(countAfter)).toEqual([2, 3]);
});

it.each([
  [true, [], 1],
  [true, ['s9'], 0],
  [false, [], 0],
])(
  'after a relocation, a leader (%s) that wants %j records %i addresses',
  (leads, wanted, count) => {
    const { state, changes, reconciler, groups } = host('main');
    state.plan = { ...planWith('main'), epoch: 'e' };
    if (!leads) state.followed.add('main');
    groups[0]!.members = (done) =>
      done({ wanted, members: [{ address: 'c:1', role: 'voter' }] } as never);
    reconciler.start();
    reconciler.stop();
    reconciler.start();
    expect(changes).toEqual([{ type: 'locate', groups: { main: ['c:1'] } }].slice(0, count));
  },
);

it('a process that leads again waits for the new groups again', () => {
  const { clock, state, changes, reconciler } = host('main', 'main/2');
  state.followed.add('main');
  reconciler.start();
  state.followed.add('main/2');
  clock.advance(10_000);
  state.followed.delete('main/2');
  clock.advance(10_000);
  expect(changes).toEqual([]);
  clock.advance(250);
  expect(changes).toHaveLength(1);
});
