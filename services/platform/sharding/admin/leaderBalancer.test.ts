import { describe, expect, it, vi } from 'vitest';
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import { Subject } from '../../../../actors/observing/rxjsImports.js';
import type { Status } from '../../../../actors/observing/status.js';
import { measureApplyLagMs } from '../../../../actors/overload/applyLag.js';
import { logBase } from '../../../../testSupport/charts/script.js';
import { ServerHarness } from '../../../../testSupport/charts/serverHarness.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { type BalancedGroup, LeaderBalancer } from './leaderBalancer.js';

const base = logBase(5, 1);

/** Three processes. By default, each has a server of every group. */
function cluster(leaders: string[], versionsOfS2?: object, membersByGroup: string[][] = []) {
  const clock = new ManualClock();
  const ids = ['s1', 's2', 's3'];
  /** For each server that is down, the time of its failure in ms. */
  const down = new Map<string, number>();
  const silentMs = (id: string) => clock.monotonicMs() - (down.get(id) ?? clock.monotonicMs());
  const applyLagsMs = new Map<string, number>();
  const events = leaders.map(() => new Subject<RaftEvent>());
  const processes = ids.map((id) => {
    const groups = leaders.map((_, index): BalancedGroup => {
      const members = membersByGroup[index] ?? ids;
      return {
        name: `main/${index + 1}`,
        get isLeader() {
          return leaders[index] === id;
        },
        leaderId: () => leaders[index],
        status: () => ({
          ...statusOf(members, silentMs),
          ...(versionsOfS2 && { versions: { chartSets: ['a'] } as never }),
        }),
        applyLagMsOf: (follower) => applyLagsMs.get(follower) ?? 0,
        pollVersions(done) {
          const versionsOf = (it: string) => (it === 's2' ? versionsOfS2 : {}) as never;
          done(new Map(members.map((it) => [it, down.has(it) ? undefined : versionsOf(it)])));
        },
        events$: id === 's1' ? events[index]! : new Subject<RaftEvent>(),
        transfer: (to) => void (leaders[index] = to),
      };
    });
    return new LeaderBalancer({ id, groups, clock });
  });
  const runBalancers = (seconds = 10) => {
    for (let i = 0; i < seconds; i++) {
      for (const balancer of processes) balancer.balance();
      clock.advance(1_000);
    }
    return [...leaders];
  };
  /** Emits a won election for every group on s1, with the given reason. */
  const elect = (reason: 'leaderSilent' | 'transfer') => {
    for (const subject of events) {
      subject.next({ type: 'electionStarted', term: 2, reason });
      subject.next({ type: 'electionWon', term: 2 });
    }
  };
  return { runBalancers, elect, down, clock, applyLagsMs };
}

function statusOf(ids: readonly string[], silentMs: (id: string) => number): Status {
  const follower = (id: string) => ({
    state: 'replicating',
    silentMs: silentMs(id),
    lagEntries: 0,
  });
  return {
    members: ids.map((id) => ({ id, role: 'voter' })),
    followers: Object.fromEntries(ids.map((id) => [id, follower(id)])),
  } as unknown as Status;
}

describe('leaders of several groups', () => {
  it('are balanced across the processes after elections', () => {
    const { runBalancers, elect } = cluster(['s1', 's1', 's1']);
    elect('leaderSilent');
    expect(runBalancers().toSorted()).toEqual(['s1', 's2', 's3']);
  });

  it.each([
    ['avoid a process that has interrupted a step', { wantsToLead: false }, 's1'],
    ['avoid a process with other charts', { chartSets: ['b'] }, 's1'],
    ['use a process that also has their charts', { chartSets: ['b', 'a'] }, 's2'],
  ])('%s', (_, versionsOfS2, secondLeader) => {
    const { runBalancers, elect } = cluster(['s1', 's1', 's1'], versionsOfS2);
    elect('leaderSilent');
    expect(runBalancers().toSorted()).toEqual(['s1', secondLeader, 's3']);
  });

  it.each([
    ['replaying it', 1_000],
    [
      'restoring a snapshot',
      measureApplyLagMs(new ServerHarness({ base, entries: [] }).context, 0),
    ],
  ])('wait for a server that has the whole log, but is still %s', (_, lagMs) => {
    const { runBalancers, elect, applyLagsMs } = cluster(['s1', 's1']);
    applyLagsMs.set('s2', lagMs);
    elect('leaderSilent');
    expect(runBalancers()).toEqual(['s1', 's1']);
    applyLagsMs.clear();
    expect(runBalancers()).toEqual(['s1', 's2']);
  });

  it('stay where an operator has transferred them', () => {
    const { runBalancers, elect } = cluster(['s1', 's1', 's1']);
    elect('transfer');
    expect(runBalancers()).toEqual(['s1', 's1', 's1']);
  });

  it('are rebalanced when a server returns', () => {
    const { runBalancers, down } = cluster(['s1', 's2', 's1']);
    down.set('s3', -5_000);
    expect(runBalancers()).toEqual(['s1', 's2', 's1']);
    down.delete('s3');
    expect(runBalancers().toSorted()).toEqual(['s1', 's2', 's3']);
  });

  it('are not transferred to a server whose failure caused the election', () => {
    const { runBalancers, elect, down, clock } = cluster(['s1', 's1', 's1']);
    for (const id of ['s2', 's3']) down.set(id, clock.monotonicMs());
    elect('leaderSilent');
    expect(runBalancers()).toEqual(['s1', 's1', 's1']);
  });
});

it.each([
  [{ lagEntries: 999, silentMs: 999 }, 's1', 1],
  [{ lagEntries: 1_000 }, 's1', 0],
  [{ silentMs: 1_000 }, 's1', 0],
  [{}, undefined, 0],
])(
  'a follower with %j in one group, whose leader is %s, gets %i groups',
  (last, leaderId, count) => {
    const [clock, transfer] = [new ManualClock(), vi.fn()];
    const groups = [{}, {}, last].map((fields) => {
      const status = statusOf(['s2'], () => 0);
      Object.assign(status.followers['s2']!, fields);
      return {
        name: '',
        isLeader: true,
        leaderId: () => (fields === last ? leaderId : 's1'),
        status: () => status,
        events$: new Subject<RaftEvent>(),
        transfer,
      };
    });
    const balancer = new LeaderBalancer({ id: 's1', groups, clock });
    balancer.scheduleBalancing();
    clock.advance(1_500);
    balancer.balance();
    expect(transfer).toHaveBeenCalledTimes(count);
  },
);

it("an operator's transfer stays after the leaders have been balanced", () => {
  const leaders = ['s1', 's1', 's2', 's3'];
  const { runBalancers, elect } = cluster(leaders);
  elect('leaderSilent');
  runBalancers();
  leaders.fill('s1');
  expect(runBalancers()).toEqual(['s1', 's1', 's1', 's1']);
});

it('a group that a process gets by a later hand-over is spread too', () => {
  const leaders = ['s1', 's2'];
  const { runBalancers, elect } = cluster(leaders);
  elect('leaderSilent');
  runBalancers();
  leaders.fill('s1');
  elect('transfer');
  expect(runBalancers()).toEqual(['s1', 's2']);
});

it('a server that hands over and stops at once does not get its group back', () => {
  const leaders = ['s1', 's2'];
  const { runBalancers, elect, down, clock } = cluster(leaders);
  elect('leaderSilent');
  runBalancers(2);
  leaders.fill('s1');
  elect('transfer');
  down.set('s2', clock.monotonicMs());
  expect(runBalancers(1)).toEqual(['s1', 's1']);
  expect(runBalancers()).toEqual(['s1', 's3']);
});

it('a follower that stops just before the poll of the versions gets no group', () => {
  const { runBalancers, elect, down, clock } = cluster(['s1', 's1'], {});
  elect('leaderSilent');
  runBalancers(2);
  down.set('s2', clock.monotonicMs());
  expect(runBalancers(1)).toEqual(['s1', 's1']);
  expect(runBalancers()).toEqual(['s1', 's3']);
});

it('leaders are balanced although a voter is no member of the first group', () => {
  const { runBalancers, elect } = cluster(['s1', 's1'], {}, [['s1', 's2']]);
  elect('leaderSilent');
  expect(runBalancers()).toEqual(['s1', 's2']);
});

it('a server with other charts gets no group, although it is no member of the first group', () => {
  const members = ['s3', 's2'].map((follower) => ['s1', follower]);
  const { runBalancers, elect } = cluster(['s1', 's1'], { chartSets: ['b'] }, members);
  elect('leaderSilent');
  expect(runBalancers()).toEqual(['s3', 's1']);
});

it('a follower that stops between the polls of two groups gets no group', () => {
  const transferCounts = [{}, undefined].map((secondResponse) => {
    const [clock, transfer] = [new ManualClock(), vi.fn()];
    const groups = [{ s2: {} }, { s2: secondResponse, s3: {} }].map((servers) => ({
      isLeader: true,
      leaderId: () => 's1',
      status: () => ({ ...statusOf(Object.keys(servers), () => 0), versions: {} }),
      events$: new Subject(),
      pollVersions: (done: (it: object) => void) => done(new Map(Object.entries(servers))),
      transfer,
    }));
    const balancer = new LeaderBalancer({ id: 's1', groups: groups as never, clock });
    balancer.scheduleBalancing();
    clock.advance(1_500);
    balancer.balance();
    return transfer.mock.calls.length;
  });
  expect(transferCounts).toEqual([1, 0]);
});

it('the versions are not polled again while a poll may be in flight', () => {
  const [clock, pollVersions] = [new ManualClock(), vi.fn()];
  const status = () => ({ ...statusOf(['s2'], () => 0), versions: {} });
  const group = { isLeader: true, status, events$: new Subject(), pollVersions };
  const balancer = new LeaderBalancer({ id: 's1', groups: [group, group] as never, clock });
  balancer.scheduleBalancing();
  for (const ms of [1_500, 1_499]) {
    clock.advance(ms);
    balancer.balance();
  }
  expect(pollVersions).toHaveBeenCalledOnce();
});
