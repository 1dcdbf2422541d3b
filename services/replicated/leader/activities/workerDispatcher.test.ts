import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import {
  assignActivity,
  beginAttempt,
  findPendingActivity,
  replaceActivity,
} from '../../log/applying/activityClaims.js';
import { createActivityLog } from '../../testSupport/activityLog.fixture.js';
import { mapEntriesLeftBy } from '../../testSupport/mapEntries.fixture.js';
import {
  allShardsBut,
  chartsWith,
  emptyStore,
  heartbeatOf,
  putActivity,
  scriptedLeader,
} from '../../testSupport/stores.fixture.js';
import { attachSearch } from '../searchHooks.js';
import { canRun, isResponsible } from './workerCode.js';
import { WorkerDispatcher } from './workerDispatcher.js';

/** Every worker but `silent` accepts its offer at once. */
const accepted = ({ isOffer, ...assignment }: any) =>
  assignment.worker === 'silent' ? { ...assignment, isOffer } : assignment;

const host = { onWorkersChanged: () => {}, interruptionsMaxOf: () => 5 };

/** Starts a leader's dispatcher on the state of `log`. Its assignments apply at once. */
function lead({ instances }: ReturnType<typeof createActivityLog>['log'], leaseMs: number) {
  const [{ store }, clock] = [instances[attachSearch](), new ManualClock()];
  const propose = ({ assignments }: any, done?: (isApplied: boolean) => void) => {
    // Each worker accepts its offer at once.
    for (const { isOffer: _, ...each } of assignments)
      assignActivity(store, each, { term: 1, index: 9, at: 0 });
    done!(true);
  };
  const leaderContext = { term: 1, clock, propose };
  const options = { leaderContext, getStore: () => store, getLogTimeMs: () => 0 };
  const dispatcher = new WorkerDispatcher({ ...options, knownWorkers: new Map() }, host);
  dispatcher.add(findPendingActivity(store, 1)!);
  const heartbeat = (worker: string) => {
    const settings = { release: 1, activities: { m: ['charge'] }, concurrency: 1, leaseMs };
    dispatcher.onHeartbeat({ kind: 'heartbeat', worker, ...settings });
    clock.settle();
  };
  return { clock, heartbeat, holders: () => [...store.activities.byWorker.keys()] };
}

it.each([800, 600_000])('a leader that has restored a snapshot keeps a lease of %i ms', (ms) => {
  const [first, second] = [createActivityLog().log, createActivityLog().log];
  first.adoptNewestSemantics().send({ type: 'pay' });
  lead(first, ms).heartbeat('silent');
  second.instances.restore([...first.instances.snapshot()]);
  const { clock, heartbeat, holders } = lead(second, ms);
  clock.advance(ms - 1);
  heartbeat('other');
  expect(holders()).toEqual(['silent']);
  clock.advance(1);
  expect(holders()).toEqual(['other']);
});

/** Returns a dispatcher for two activities, whose proposals are all lost. */
function leadInVain(interruptions = 0) {
  const { log } = createActivityLog();
  log.adoptNewestSemantics();
  const [{ store }, clock] = [log.instances[attachSearch](), new ManualClock()];
  const proposals: string[][] = [];
  const propose = ({ assignments }: any, done?: (isApplied: boolean) => void) => {
    proposals.push(assignments.map(({ worker }: any) => worker));
    done!(false);
  };
  const options = {
    leaderContext: { term: 1, clock, propose },
    getStore: () => store,
    getLogTimeMs: () => 0,
    knownWorkers: new Map(),
  };
  const dispatcher = new WorkerDispatcher(options, host);
  for (const number of [1, 2]) {
    log.send({ type: 'pay' }, 0, `${number}`);
    const pending = findPendingActivity(store, number)!;
    dispatcher.add(replaceActivity(store, pending, { ...pending.activity, interruptions }));
  }
  const heartbeat = (worker: string, fields: object = {}) => {
    const settings = { release: 1, activities: { m: ['charge'] }, concurrency: 2, leaseMs: 9_000 };
    dispatcher.onHeartbeat({ kind: 'heartbeat', worker, ...settings, ...fields });
    clock.settle();
  };
  return { log, clock, proposals, heartbeat };
}

it('a worker gets nothing if it lacks the activity, or has left before a late heartbeat', () => {
  const { proposals, heartbeat } = leadInVain();
  heartbeat('unable', { activities: { m: ['other'] } });
  heartbeat('gone', { hasLeft: true });
  heartbeat('gone');
  heartbeat('able');
  expect(proposals).toEqual([['able', 'able']]);
});

it('a worker gets one often interrupted activity, and a lost assignment is repeated', () => {
  const { clock, proposals, heartbeat } = leadInVain(2);
  heartbeat('w');
  clock.advance(500);
  expect(proposals.slice(0, 2)).toEqual([['w'], ['w']]);
});

it('a cancelled activity is not assigned', () => {
  const { log, proposals, heartbeat } = leadInVain();
  log.send({ type: 'cancel' }, 0, '1');
  heartbeat('w');
  expect(proposals).toEqual([['w']]);
});

it('a worker that holds an often interrupted activity gets no second one', () => {
  const { log, proposals, heartbeat } = leadInVain(2);
  const { store } = log.instances[attachSearch]();
  assignActivity(store, { number: 1, replaces: 0, worker: 'w' }, { term: 1, index: 9, at: 0 });
  heartbeat('w');
  heartbeat('other');
  expect(proposals).toEqual([['other']]);
});

/** Returns a store in which the worker `w` has an offer with the token 9. */
function withOffer() {
  const { store } = leadInVain().log.instances[attachSearch]();
  const assign = (fields: object, index: number) =>
    assignActivity(store, { number: 1, replaces: 9, ...fields }, { term: 1, index, at: 0 });
  assign({ replaces: 0, worker: 'w', isOffer: true }, 9);
  return { store, assign, pending: () => findPendingActivity(store, 1)! };
}

it('an offer that its worker accepts just in time is not passed on, and counts once', () => {
  const { store, assign, pending } = withOffer();
  expect([beginAttempt(store, pending(), 0), beginAttempt(store, pending(), 0)]).toEqual([
    true,
    true,
  ]);
  assign({ worker: 'other', replacesOffer: true }, 10);
  expect(pending().activity).toMatchObject({ attempt: 1, claim: { worker: 'w' } });
});

it('an assignment or an offer for other code than the active one does not take effect', () => {
  const { store, assign, pending } = withOffer();
  assign({ worker: 'other', key: 'outdated' }, 10);
  const { activity } = pending();
  expect(activity.claim!.worker).toBe('w');
  replaceActivity(store, pending(), {
    ...activity,
    claim: { ...activity.claim!, key: 'outdated' },
  });
  expect([beginAttempt(store, pending(), 0), pending().activity.claim]).toEqual([false, undefined]);
});

/** Starts the dispatcher of term 2 on these activities. `known` has the ages of heartbeats. */
function dispatch(
  activities: object[],
  known: Record<string, number> = {},
  leaderFields: object = {},
) {
  const [store, leader] = [
    Object.assign(emptyStore(), { charts: chartsWith() }),
    scriptedLeader(2),
  ];
  const stored = activities.map((fields, n) => putActivity(store, n + 1, fields));
  const knownWorkers = new Map(
    Object.entries(known).map(([id, ageMs]) => [id, { heartbeat: heartbeatOf(id), atMs: -ageMs }]),
  );
  const onWorkersChanged = vi.fn();
  const dispatcher = new WorkerDispatcher(
    {
      leaderContext: { ...leader.leaderContext, ...leaderFields },
      getStore: () => store,
      getLogTimeMs: () => 0,
      knownWorkers,
    },
    { ...host, onWorkersChanged },
  );
  for (const pending of stored) dispatcher.add(pending);
  const records = () => stored.map((_, n) => findPendingActivity(store, n + 1)?.activity);
  /** Lets time pass, and applies all proposals. Returns the worker of each activity. */
  const holders = (ms = 0): string => {
    for (leader.clock.advance(ms); leader.pending.length > 0; leader.end()) {
      for (const each of leader.pending[0].assignments) {
        assignActivity(store, accepted(each), { term: 2, index: 100 + store.revision, at: 0 });
        dispatcher.add(findPendingActivity(store, each.number)!);
      }
    }
    return records()
      .map((record) => record?.claim?.worker ?? '-')
      .join('');
  };
  const beat = (id: string, fields?: object) => dispatcher.onHeartbeat(heartbeatOf(id, fields));
  const finish = (number: number): void => {
    store.remove(store.get(`m/${number}`)!);
    dispatcher.remove(number);
  };
  return { ...leader, store, dispatcher, stored, records, holders, beat, finish, onWorkersChanged };
}

it.each([
  [3_000, true, 'w'],
  [3_001, true, '-'],
  [9_999, true, '-'],
  [10_000, false, '-'],
])(
  'a worker last seen %i ms before the election is awaited (%s), and the holder is %s',
  (ageMs, isAwaited, holder) => {
    const { dispatcher, stored, holders } = dispatch([{}], { w: ageMs });
    expect([dispatcher.hasWorkerFor(stored[0]!), holders()]).toEqual([isAwaited, holder]);
  },
);

it('work goes to the least loaded worker with a free slot, in bounded commands', () => {
  onTestFinished(overrideLimits({ assignmentsMax: 3 }));
  const { holders, finish, clock, pending, store, dispatcher } = dispatch(
    [{}, {}, {}, {}, {}, {}],
    { a: 0, b: 0 },
  );
  store.setServed(allShardsBut('m/1'));
  clock.settle();
  expect(pending.map(({ assignments }) => assignments.length)).toEqual([3]);
  expect([holders(), dispatcher.waitingCount]).toEqual(['-abab-', 2]);
  finish(3);
  expect(holders()).toBe('-a-abb');
});

it('different activities take turns for one slot', () => {
  const { beat, holders, finish } = dispatch([{}, {}, { source: 'other' }]);
  beat('w', { concurrency: 1, activities: { m: ['work', 'other'] } });
  expect(holders()).toBe('w--');
  finish(1);
  expect(holders()).toBe('--w');
});

it('a silent worker leaves its offer to another, without an interruption', () => {
  const { beat, holders, records } = dispatch([{}]);
  beat('silent', { leaseMs: 500 });
  expect(holders()).toBe('silent');
  beat('b');
  expect([holders(300), holders(200), records()[0]!.interruptions]).toEqual(['b', 'b', undefined]);
});

it.each([
  [true, 1, undefined],
  [true, 0, 1],
  [false, 1, 1],
])(
  'after the transfer %s, the attempt of the leader of term %i has %s interruptions',
  (isTransferred, term, interruptions) => {
    const { holders, records } = dispatch(
      [{ claim: { term, token: 1 } }],
      { w: 0 },
      { isTransferred },
    );
    expect([holders(), records()[0]!.interruptions]).toEqual(['w', interruptions]);
  },
);

it('a transfer does not let an activity with one interruption pass an older one', () => {
  const claim = { term: 1, token: 1 };
  const activities = [{ claim }, { claim, interruptions: 1 }];
  const { holders, beat } = dispatch(activities, {}, { isTransferred: true });
  beat('w', { concurrency: 1 });
  expect(holders()).toBe('w-');
});

it.each([
  ['has left', {}, 0, ['w', { hasLeft: true }], '-', 0],
  ['is lost with an offer', { isOffer: true }, 0, ['x', { activities: {} }], '-', 0],
  ['is lost', {}, 0, ['x', { activities: {} }], 'w', 0],
  ['is lost beside a busy one', {}, 0, ['x', { concurrency: 0 }], 'w', 0],
  ['is superseded', {}, 0, ['x', { keys: [] }], '-', 1],
  ['is superseded after another loss', {}, 1, ['x', { keys: [] }], 'w', 1],
] as const)(
  'the claim of a worker that %s is released only if that is safe',
  (_, fields, before, [id, heartbeat], holder, after) => {
    const { beat, holders, records } = dispatch([
      { claim: { term: 1, token: 1, worker: 'w', leaseMs: 500, ...fields }, interruptions: before },
    ]);
    beat(id, heartbeat);
    holders(300);
    expect([holders(200), records()[0]!.interruptions]).toEqual([holder, after]);
    expect('claim' in records()[0]!).toBe(holder !== '-');
  },
);

it('suspects start one probation apart, the likeliest first, and last attempts alone', () => {
  const { beat, holders, finish, dispatcher, store } = dispatch(
    [2, 2, 4, 4].map((interruptions) => ({ interruptions })),
  );
  beat('w', { concurrency: 4 });
  expect([holders(), holders(999)]).toEqual(['--w-', '--w-']);
  dispatcher.add(findPendingActivity(store, 3)!);
  expect([1, 249, 1, 250].map(holders)).toEqual(['w-w-', 'w-w-', 'www-', 'www-']);
  finish(3);
  expect(holders()).toBe('ww-w');
});

it('a dispatcher that stops leaves no timer and no proposal behind', () => {
  const { holders, finish, dispatcher, clock, pending } = dispatch(
    [2, 2, 2].map((interruptions) => ({ interruptions })),
    { a: 0, b: 0 },
  );
  expect(holders()).toBe('ab-');
  finish(1);
  dispatcher.stop();
  clock.settle();
  expect([clock.timers, pending]).toEqual([0, []]);
});

it('the first heartbeat after a deploy makes the leader check who is responsible', () => {
  const { beat, store, onWorkersChanged } = dispatch([]);
  for (const count of [1, 2]) {
    store.charts = chartsWith();
    for (let n = 0; n < 3; n++) beat('w');
    expect(onWorkersChanged).toHaveBeenCalledTimes(count);
  }
});

it.each([
  [{ keys: ['k'] }, 'k', true, true],
  [{ keys: ['other'] }, 'k', false, false],
  [{ release: 1, keys: ['k'] }, 'k', false, true],
  [{ release: 3 }, undefined, false, false],
  [{ release: 3, keys: ['2 k'] }, undefined, true, true],
  [{ hasLeft: true, keys: ['k'] }, 'k', true, false],
  [{ release: 1, activities: {} }, 'k', false, false],
])(
  'a worker with %j can run the key %s of version 2 (%s), and is responsible (%s)',
  (fields, key, ...expected) => {
    const [heartbeat, needed] = [
      heartbeatOf('w', { release: 2, ...fields }),
      { machine: 'm', name: 'work', release: 2, key },
    ];
    expect([canRun(heartbeat, needed), isResponsible(heartbeat, needed)]).toEqual(expected);
  },
);

it.each([0, 2])(
  'an activity with %i interruptions is forgotten once it is withdrawn or has ended',
  (interruptions) => {
    const { dispatcher, store, holders } = dispatch([{ interruptions }, {}], { w: 0 });
    dispatcher.remove(1);
    store.remove(store.get('m/2')!);
    expect([holders(), dispatcher.waitingCount]).toEqual(['--', 0]);
  },
);

it('a lost worker that returns in time keeps its attempt', () => {
  const { dispatcher, holders, beat } = dispatch([{}], { w: 0 });
  for (const ms of [0, 3_000, 7_000]) holders(ms);
  expect(dispatcher.waitingCount).toBe(1);
  beat('w');
  expect([holders(), dispatcher.waitingCount]).toEqual(['w', 0]);
});

describe('the dispatcher', () => {
  it('keeps nothing of ended activities and lost workers', () => {
    const [store, { leaderContext, clock, end }] = [emptyStore(), scriptedLeader()];
    const suspect = { interruptions: 2, claim: { term: 1, token: 1, worker: 'w' } };
    const again = { ...suspect, claim: { ...suspect.claim, token: 2 } };
    const records = [{}, suspect, again].map((fields) => putActivity(emptyStore(), 1, fields));
    const options = { leaderContext, getStore: () => store, getLogTimeMs: () => 0 };
    const heartbeat = heartbeatOf('w');
    const count = mapEntriesLeftBy(() => {
      const dispatcher = new WorkerDispatcher({ ...options, knownWorkers: new Map() }, host);
      dispatcher.onHeartbeat(heartbeat);
      for (const record of records) dispatcher.add(record);
      dispatcher.remove(1);
      expect(clock.timers).toBe(1);
      for (let n = 0; n < 2; n++) {
        clock.advance(10_000);
        end();
      }
    });
    expect(count).toBe(0);
  });

  it('releases a lost claim once the last worker with its code has left', () => {
    const { beat, holders } = dispatch([
      { claim: { term: 1, token: 1, worker: 'w', leaseMs: 500 } },
    ]);
    beat('other', { keys: [] });
    beat('busy', { concurrency: 0 });
    expect([300, 200].map(holders)).toEqual(['w', 'w']);
    beat('busy', { hasLeft: true });
    expect(holders()).toBe('-');
  });

  it('keeps the turn of an activity for which a command had no room', () => {
    onTestFinished(overrideLimits({ assignmentsMax: 1 }));
    const { beat, clock, end, finish } = dispatch([{}, {}, { source: 'other' }]);
    beat('w', { activities: { m: ['work', 'other'] } });
    clock.settle();
    finish(1);
    expect([end().assignments, end().assignments]).toMatchObject([
      [{ number: 1 }],
      [{ number: 3 }],
    ]);
  });
});
