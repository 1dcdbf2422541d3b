import { describe, expect, it } from 'vitest';
import type { RaftEvent } from '../../../actors/observing/raftEvents.js';
import type { Status } from '../../../actors/observing/status.js';
import { Subject } from '../../../actors/observing/subject.js';
import { ManualClock } from '../../../properties/support/manualClock.js';
import type { ShardsEvent } from '../../shards/nextConfiguration.js';
import { type ShardConfiguration, unplanned } from '../../shards/shardConfiguration.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import { GroupUpkeep, type KeptGroup } from './groupReconciler.js';

const front = '127.0.0.1:7001';

/** The process s1. It leads each of its groups that is not leaderless. */
function host(...names: readonly string[]) {
  const clock = new ManualClock();
  const state = {
    plan: unplanned as ShardConfiguration,
    leaderless: new Set<string>(),
    addresses: ['a:1', 'b:1'],
    refusal: undefined as string | undefined,
    /** Another server that has announced itself as leader. */
    rival: undefined as string | undefined,
  };
  /** The announced Redis addresses, by group. */
  const frontsOf = Object.fromEntries(names.map((name) => [name, {} as Record<string, string>]));
  const changes: ShardsEvent[] = [];
  const announced: string[] = [];
  const lines: string[] = [];
  const groups = names.map((name): KeptGroup => {
    const fronts = frontsOf[name]!;
    let leader: string | undefined;
    return {
      name,
      get isLeader() {
        return !state.leaderless.has(name);
      },
      leaderId: () => (state.leaderless.has(name) ? undefined : 's1'),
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
      order(order, done) {
        if (order.order !== 'announce') return;
        if (order.front === '') delete fronts[order.server];
        else fronts[order.server] = order.front;
        if (order.isLeader) [leader, state.rival] = [order.server, undefined];
        announced.push(name);
        done(undefined);
      },
    };
  });
  const upkeep = new GroupUpkeep({
    id: 's1',
    front,
    groups,
    clock,
    plan: () => state.plan,
    change(event, done) {
      changes.push(event);
      done(state.refusal);
    },
    tell: (line) => lines.push(line),
  });
  return { clock, state, changes, announced, lines, upkeep, frontsOf };
}

const planned = (...names: readonly string[]): ShardConfiguration => ({
  number: 1,
  groups: Object.fromEntries(names.map((name) => [name, ['a:1', 'b:1']])),
  ranges: [],
});

describe('a process with servers of several groups', () => {
  it('joins the groups together, once each has a leader', () => {
    const { clock, state, changes, upkeep } = host('main', 'main/2');
    state.leaderless.add('main/2');
    upkeep.start();
    clock.advance(5_000);
    expect(changes).toEqual([]);
    state.leaderless.clear();
    clock.advance(300);
    const groups = { main: ['a:1', 'b:1'], 'main/2': ['a:1', 'b:1'] };
    expect(changes[0]).toEqual({ type: 'join', groups });
  });

  it('does not wait forever for a group without a majority', () => {
    const { clock, state, changes, upkeep } = host('main', 'main/2', 'main/3');
    state.leaderless.add('main/3');
    upkeep.start();
    clock.advance(11_000);
    expect(Object.keys((changes[0] as { groups: object }).groups)).toEqual(['main', 'main/2']);
  });

  it('requests no join without a second group, or without the first', () => {
    const { clock, state, changes, upkeep } = host('main', 'main/2');
    state.leaderless.add('main/2');
    upkeep.start();
    const elsewhere = host('main/2', 'main/3');
    elsewhere.upkeep.start();
    for (const one of [clock, elsewhere.clock]) one.advance(20_000);
    expect([changes, elsewhere.changes]).toEqual([[], []]);
  });

  it('logs a failing join once, and keeps retrying', () => {
    const { clock, state, changes, lines, upkeep } = host('main', 'main/2');
    state.refusal = 'server s2 runs an earlier release';
    upkeep.start();
    clock.advance(10_000);
    expect(changes.length).toBeGreaterThan(2);
    expect(lines).toEqual([
      'new groups cannot join yet: server s2 runs an earlier release; retrying',
    ]);
  });

  it('announces its Redis address once there is a plan', () => {
    const { clock, state, announced, changes, upkeep } = host('main', 'main/2');
    state.plan = planned('main', 'main/2');
    upkeep.start();
    clock.advance(5_000);
    expect(announced).toEqual(['main', 'main/2']);
    expect(changes).toEqual([]);
  });

  it('announces its leadership again after another server has led', () => {
    const { clock, state, announced, upkeep } = host('main');
    state.plan = planned('main', 'main/2');
    upkeep.start();
    clock.advance(5_000);
    state.rival = 's2';
    clock.advance(5_000);
    expect(announced).toEqual(['main', 'main']);
  });

  it('deletes the Redis address of a removed server', () => {
    const { clock, state, upkeep, frontsOf } = host('main', 'main/2');
    state.plan = planned('main', 'main/2');
    Object.assign(frontsOf['main/2']!, { s1: front, s2: 'b:7001', s9: 'gone:7001' });
    upkeep.start();
    clock.advance(1_000);
    expect(frontsOf['main/2']).toEqual({ s1: front, s2: 'b:7001' });
  });

  it('updates the plan when the addresses of a group change', () => {
    const { clock, state, changes, upkeep } = host('main/2');
    state.plan = planned('main', 'main/2');
    upkeep.start();
    state.addresses = ['b:1', 'c:1'];
    clock.advance(300);
    expect(changes[0]).toEqual({ type: 'locate', groups: { 'main/2': ['b:1', 'c:1'] } });
  });
});

it('does nothing in a cluster of one group, and leaves no timer behind', () => {
  const { clock, changes, announced, upkeep } = host('main');
  upkeep.start();
  clock.advance(5_000);
  expect([changes, announced]).toEqual([[], []]);
  upkeep.stop();
  expect(clock.timers).toBe(0);
});
