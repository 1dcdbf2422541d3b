import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fromCallback } from 'xstate';
import { capabilities } from '../../../../actors/capabilities.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import {
  assignActivity,
  claimActivities,
  findPendingActivity,
  idempotencyKeyOf,
  replaceActivity,
  withoutClaim,
} from '../../log/applying/activityClaims.js';
import type { ActivityOptions, AnyConcurrency } from '../../step/activity.js';
import { activity } from '../../step/activity.js';
import { createActivityLog } from '../../testSupport/activityLog.fixture.js';
import {
  allShardsBut,
  emptyStore,
  heartbeatOf,
  put,
  putActivity,
  scriptedLeader,
} from '../../testSupport/stores.fixture.js';
import { attachSearch } from '../searchHooks.js';
import type { OfferedAttempt } from './activityRun.js';
import { ActivityRunner } from './activityRunner.js';
import { keyOf, keysOf } from './concurrencyKeys.js';
import { isInDoubt } from './doubt.js';
import { Lane } from './lane.js';

/** Returns a runner whose proposals are never applied, with two activities that wait. */
function setUp() {
  const logic = activity(async () => {}, { concurrency: 1 });
  const { log } = createActivityLog();
  log.adoptNewestSemantics();
  const [{ store }, clock] = [log.instances[attachSearch](), new ManualClock()];
  const [propose, signals] = [vi.fn(), [] as AbortSignal[]];
  const runner = new ActivityRunner({
    leaderContext: { term: 1, clock, propose },
    getStore: () => store,
    getLogTimeMs: () => 0,
    knownWorkers: new Map(),
    logicOf: () => logic,
    hasCode: () => true,
    replacesWorkers: false,
    isDraining: () => false,
    onAttemptEnded: () => {},
    intercept: ({ call }) => signals.push(call.signal) > 0,
  });
  for (const key of ['a', 'b']) log.send({ type: 'pay' }, 0, key);
  const claim = (number: number, fields: object = {}) => {
    const pending = findPendingActivity(store, number)!;
    return replaceActivity(store, pending, {
      ...pending.activity,
      claim: { term: 1, token: 7, ...fields },
    });
  };
  const heartbeat = (fields: object = {}) =>
    runner.workers.onHeartbeat({
      kind: 'heartbeat',
      worker: 'w',
      release: 1,
      activities: { m: ['charge'] },
      concurrency: 1,
      leaseMs: 900,
      ...fields,
    });
  const attempts = () => {
    runner.reconcile();
    clock.settle();
    return signals.map(({ aborted }) => (aborted ? 'aborted' : 'running'));
  };
  return { log, clock, runner, propose, claim, heartbeat, attempts };
}

it('a claimed activity starts once, and aborts when a worker takes it over', () => {
  const { runner, claim, attempts } = setUp();
  for (let n = 0; n < 2; n++) runner.start(claim(1));
  expect(attempts()).toEqual(['running']);
  claim(1, { worker: 'w', token: 8 });
  expect(attempts()).toEqual(['aborted']);
});

it('the leader claims an activity whose last worker has left', () => {
  const { runner, heartbeat, propose } = setUp();
  heartbeat();
  runner.reconcile();
  expect(propose).not.toHaveBeenCalled();
  heartbeat({ hasLeft: true });
  expect([propose.mock.lastCall![0].kind, runner.workers.waitingCount]).toEqual(['claim', 0]);
});

it('an activity that the leader starts is withdrawn from the workers', () => {
  const { runner, heartbeat, claim } = setUp();
  heartbeat();
  runner.reconcile();
  expect(runner.workers.waitingCount).toBe(1);
  runner.start(claim(1));
  expect(runner.workers.waitingCount).toBe(0);
});

it('a claim from before feature level 4 keeps its idempotency key when it is released', () => {
  const { instance, activity: claimed } = setUp().claim(1);
  const { uid: _, ...old } = claimed;
  expect(withoutClaim(old, instance)).toMatchObject({
    uid: idempotencyKeyOf(old, instance),
    attempt: 1,
  });
});

it('the leader releases its claim for an earlier version, instead of starting under it', () => {
  const { runner, claim, propose, attempts } = setUp();
  runner.start(claim(1, { release: 1 }));
  expect(attempts()).toEqual([]);
  expect(propose.mock.calls[0]![0].assignments).toMatchObject([{ number: 1, replaces: 7 }]);
});

it('the wait for a worker is measured until an attempt begins', () => {
  const { runner, claim, clock, heartbeat } = setUp();
  heartbeat();
  runner.reconcile();
  clock.advance(100);
  const waitsMs = [{ isOffer: true }, {}].map((fields) => {
    claim(1, { worker: 'w', ...fields });
    runner.reconcile();
    return runner.workers.longestWait?.ms ?? 0;
  });
  expect(waitsMs).toEqual([100, 0]);
});

/** Returns a runner for the activities that `set` stores. `running` lists its live attempts. */
function lead(options: ActivityOptions<AnyConcurrency> = {}, overrides: object = {}) {
  const [store, leader, attempts] = [emptyStore(), scriptedLeader(), [] as OfferedAttempt[]];
  const server = {
    logic: activity(async () => {}, { timeoutMs: Infinity, ...options }),
    code: { version: 1 },
    hasCode: true,
    isDraining: false,
  };
  const onAttemptEnded = vi.fn();
  const runner = new ActivityRunner({
    leaderContext: leader.leaderContext,
    getStore: () => store,
    getLogTimeMs: () => 0,
    knownWorkers: new Map(),
    logicOf: (_, source) => (source === 'work' ? server.logic : undefined),
    getCode: () => server.code as never,
    hasCode: () => server.hasCode,
    replacesWorkers: false,
    isDraining: () => server.isDraining,
    onAttemptEnded,
    intercept: (attempt) => attempts.push(attempt) > 0,
    ...overrides,
  });
  const settle = (): void => {
    runner.reconcile();
    leader.clock.settle();
  };
  const set = (number: number, fields?: object | null): void => {
    if (fields === null) store.remove(store.get(`m/${number}`)!);
    else putActivity(store, number, fields);
    settle();
  };
  const running = (): number[] => {
    const isOwn = (command: any): boolean =>
      command?.kind === 'claim' || command?.assignments?.[0]?.isUnused;
    for (settle(); isOwn(leader.pending[0]); leader.end()) {
      const [command, entry] = [leader.pending[0], { term: 1, index: store.revision, at: 0 }];
      for (const assignment of command.assignments ?? []) assignActivity(store, assignment, entry);
      if (command.kind === 'claim')
        for (const claimed of claimActivities(store, command, entry)) runner.start(claimed);
      settle();
    }
    return attempts.flatMap(({ call, pending }) =>
      call.signal.aborted ? [] : pending.activity.number,
    );
  };
  const reserve = (number: number, term = 1) =>
    runner.reserve(putActivity(emptyStore(), number), term);
  return { ...leader, store, server, runner, attempts, onAttemptEnded, set, running, reserve };
}

const own = { claim: { term: 1, token: 7 } };
const first = { ...own, uid: 'u', attempt: 1 };
const remote = { claim: { ...own.claim, worker: 'w' } };

it('the longest wait includes the queue on the leader, but not the delay of a retry', () => {
  const { set, running, clock, runner } = lead({ concurrency: 1 });
  set(1, own);
  set(2, { notBeforeMs: 50 });
  set(3);
  clock.advance(80);
  expect(runner.longestWait).toEqual({ number: 3, ms: 80 });
  set(3, null);
  expect(runner.longestWait).toEqual({ number: 2, ms: 30 });
  set(1, null);
  expect([running(), runner.longestWait]).toEqual([[2], undefined]);
});

it('a retry waits for its time without a slot, also through a switch of the code', () => {
  const { set, running, clock, server } = lead({ concurrency: 2 });
  set(1, own);
  set(1, { notBeforeMs: 50 });
  server.code = { version: 2 };
  set(2);
  clock.advance(49);
  expect(running()).toEqual([2]);
  clock.advance(1);
  expect(running()).toEqual([2, 1]);
});

it.each([null, remote])('the delay of a retry ends when the activity becomes %j', (fields) => {
  const { set, clock } = lead();
  set(1, { notBeforeMs: 50 });
  set(1, fields);
  expect(clock.timers).toBe(0);
});

it('claims go one command at a time, and no younger one passes a lost one', () => {
  const { set, end, pending, clock } = lead({ concurrency: 3 });
  for (const number of [1, 2, 3, 4]) set(number);
  expect([end(false), pending]).toEqual([{ kind: 'claim', numbers: [1] }, []]);
  set(2, null);
  clock.advance(100);
  expect(pending).toEqual([{ kind: 'claim', numbers: [1, 3, 4] }]);
});

it('the claims beyond the budget of an entry are the next ones', () => {
  const { set, end, store, runner, pending } = lead({ concurrency: 3 });
  for (const number of [1, 2, 3]) putActivity(store, number);
  set(4);
  runner.start(putActivity(store, 1, own));
  expect([end().numbers, pending]).toEqual([[1, 2, 3], [{ kind: 'claim', numbers: [2, 3] }]]);
});

it('a claim in the step does not pass an older activity of its key', () => {
  const { set, attempts, running } = lead({ concurrency: { key: String, limit: 1 } });
  set(1, { input: 'a' });
  set(2, { input: 'b' });
  set(3, { ...own, input: 'b' });
  expect([attempts.length, running()]).toEqual([0, [1, 2]]);
});

describe('a claim in the step whose slot another activity has taken', () => {
  const givenBack = { kind: 'assign', assignments: [{ number: 2, replaces: 7, isUnused: true }] };

  function overtake(level: number = capabilities.safeCalls) {
    const leader = lead({ concurrency: 1 });
    leader.store.semanticsLevel = level;
    leader.set(1, first);
    leader.set(2, first);
    const stored = () => findPendingActivity(leader.store, 2)!.activity;
    return { ...leader, stored };
  }

  it('leaves nothing that the next leader would take for a lost attempt', () => {
    const { running, store, stored } = overtake();
    expect([running(), stored().claim]).toEqual([[1], undefined]);
    claimActivities(store, { kind: 'claim', numbers: [2] }, { term: 2, index: 99, at: 0 });
    expect([stored().attempt, stored().interruptions]).toEqual([1, undefined]);
    expect(isInDoubt(stored(), new Error('declined'))).toBe(false);
  });

  it('starts no attempt while its release may still apply', () => {
    const { set, end, clock, pending, attempts, running } = overtake();
    expect(end(false)).toEqual(givenBack);
    set(1, null);
    expect([attempts.length, end().kind]).toEqual([1, 'claim']);
    clock.advance(100);
    expect(pending[0]).toEqual(givenBack);
    expect([running(), attempts[1]!.call.attempt]).toEqual([[2], 1]);
  });

  it('delays a handover until it is given back', () => {
    const { set, runner, running, server } = overtake();
    server.isDraining = true;
    set(1, null);
    expect([runner.drain(undefined), running(), runner.drain(undefined)]).toEqual([
      false,
      [],
      true,
    ]);
  });

  it('delays no handover while its shard moves, and is given back if the shard stays', () => {
    const { set, runner, store, running, stored, clock } = overtake();
    store.setServed(allShardsBut('m/2'));
    set(1, null);
    expect([running(), runner.drain(undefined), stored().attempt]).toEqual([[], true, 1]);
    store.setServed(() => true);
    clock.advance(100);
    expect([running(), stored().attempt]).toEqual([[], 0]);
  });

  it('is not proposed again by a former leader', () => {
    const { end, runner, clock, pending } = overtake();
    end(false);
    runner.stop();
    clock.advance(100);
    expect(pending).toEqual([]);
  });

  it('stays at a feature level that cannot undo its attempt', () => {
    const { set, pending, attempts } = overtake(capabilities.safeCalls - 1);
    expect([attempts.length, pending]).toEqual([1, []]);
    set(1, null);
    expect([attempts.length, pending]).toEqual([2, []]);
  });
});

it('an activity in a moving shard takes no slot, and keeps its age if the shard stays', () => {
  const { set, store, running } = lead({ concurrency: 1 });
  store.setServed(allShardsBut('m/1'));
  for (const number of [1, 2, 3]) set(number);
  expect(running()).toEqual([2]);
  store.setServed(() => true);
  set(2, null);
  expect(running()).toEqual([1]);
  store.setServed(allShardsBut('m/3'));
  set(1, null);
  store.setServed(() => true);
  expect(running()).toEqual([3]);
});

it('an activity does not give way while a worker may yet get it', () => {
  const { set, runner, end, clock } = lead({ concurrency: 1 });
  runner.workers.onHeartbeat(heartbeatOf('w'));
  set(2);
  set(1);
  end(false);
  clock.advance(100);
  expect(end().assignments).toMatchObject([{ number: 2 }]);
});

it('a runner that stops aborts its attempts, and leaves nothing behind', () => {
  const { set, runner, attempts, running, clock, pending, store, end } = lead();
  for (const [number, fields] of [own, own, { notBeforeMs: 50 }, {}].entries())
    set(number + 1, fields);
  runner.workers.onHeartbeat(heartbeatOf('w', { activities: {} }));
  attempts[0]!.done({ output: 1 });
  runner.stop();
  end(false);
  expect(runner.runningCount).toBe(0);
  set(5, own);
  expect([running(), pending, clock.timers, store.activities.takeChanges()]).toEqual([
    [1],
    [],
    0,
    undefined,
  ]);
});

it('a draining server starts nothing, and is busy only with its own attempts', () => {
  const { set, runner, server, running, reserve } = lead();
  set(1, own);
  set(2, remote);
  server.isDraining = true;
  expect(reserve(3)).toBe(false);
  set(3);
  expect([running(), runner.isBusy]).toEqual([[1], true]);
  set(1, null);
  expect(runner.isBusy).toBe(false);
});

it('a server without the code starts nothing until it has it', () => {
  const { set, server, running, reserve } = lead();
  server.hasCode = false;
  set(1);
  expect([reserve(2), running()]).toEqual([false, []]);
  server.hasCode = true;
  expect(running()).toEqual([1]);
});

it('a step of this term reserves a slot, until its number has been used', () => {
  const { reserve, store } = lead({ concurrency: 1 });
  expect([reserve(1, 0), reserve(1), reserve(1), reserve(2)]).toEqual([false, true, true, false]);
  store.raiseCounters({ version: 0, lastNumber: 1 });
  expect(reserve(2)).toBe(true);
});

it('a step does not jump the queue', () => {
  const { reserve, set } = lead();
  for (const number of [1, 2]) set(number);
  expect(reserve(3)).toBe(false);
});

it.each([true, false])(
  'an activity for workers only runs on a server that replaces them: %s',
  (replacesWorkers) => {
    const { set, running, reserve, runner } = lead({ workerOnly: true }, { replacesWorkers });
    expect(reserve(1)).toBe(replacesWorkers);
    set(1);
    runner.workers.onHeartbeat(heartbeatOf('w', { hasLeft: true }));
    expect([running().length, runner.runningCount]).toEqual(replacesWorkers ? [1, 1] : [0, 0]);
    set(1, null);
    expect(runner.workers.waitingCount).toBe(0);
  },
);

it.each([
  [{ output: 1 }, undefined],
  [{ error: { $error: { message: 'no' } } }, { message: 'no' }],
  [
    { lastError: { name: 'Error', message: 'no' }, retryInMs: 5 },
    { message: 'no', retryInMs: 5 },
  ],
])(
  'the outcome %j of a worker is reported once, with the duration of its claim',
  (fields, failure) => {
    const { set, runner, clock, onAttemptEnded } = lead();
    for (const token of [6, 7, 7]) {
      set(1, { claim: { ...remote.claim, token }, attempt: 2 });
      clock.advance(10);
    }
    for (const token of [6, 7, 7])
      runner.onOutcome({ kind: 'settle', number: 1, token, ...fields });
    expect(onAttemptEnded.mock.calls).toMatchObject([
      [{ address: 'm/1', attempt: 2, durationMs: 20, failure }],
    ]);
  },
);

it('a callback gets up to 1,000 events from before its start, and later ones once', () => {
  const types: string[] = [];
  const logic = fromCallback(({ receive }) => receive(({ type }) => void types.push(type)));
  const { set, runner, running } = lead({}, { logicOf: () => logic, intercept: undefined });
  runner.send(1, { type: 'unknown' });
  set(1);
  for (let n = 0; n <= 1_000; n++) runner.send(1, { type: `${n}` });
  running();
  runner.send(1, { type: 'later' });
  running();
  expect([types.slice(999), runner.isBusy]).toEqual([['999', 'later'], false]);
});

it.each([own, remote])('the attempt %j keeps its slot under new code, until it ends', (fields) => {
  const { set, running, server, runner } = lead({ concurrency: 1 });
  set(1, fields);
  set(2);
  Object.assign(server, {
    code: { version: 2 },
    logic: activity(async () => {}, { concurrency: 1, timeoutMs: Infinity }),
  });
  expect(running()).not.toContain(2);
  set(1, null);
  expect([running(), runner.runningCount]).toEqual([[2], 1]);
});

it('new code takes over the activities that wait for a worker, with its own options', () => {
  const { set, running, server, runner } = lead({ workerOnly: true });
  set(1);
  Object.assign(server, { code: { version: 2 }, logic: fromCallback(() => {}) });
  expect([running(), runner.workers.waitingCount, runner.isBusy]).toEqual([[1], 0, false]);
});

it.each([{ source: 'old', input: 'b' }, { input: 'old' }])(
  'a limit counts an attempt with %j once a deploy has adapted it',
  (fields) => {
    const { set, running, server, store, clock, runner } = lead({
      concurrency: { key: String, limit: 1 },
    });
    set(1, { ...remote, ...fields });
    store.upgradedFrom = 1;
    const payloads = new Map([['m', { actors: { work: { input: !('source' in fields) } } }]]);
    Object.assign(server, { code: { version: 3, earlier: { version: 2, payloads } } });
    for (const [n, input] of ['b', 'c'].entries()) set(n + 2, { input });
    expect([running(), clock.timers]).toEqual([[], 1]);
    set(1, { ...remote, input: 'b' });
    for (const each of Array.from(store.table.instances()))
      put(store, each.address, { ...each, release: 2 });
    clock.advance(100);
    expect([running(), clock.timers]).toEqual([[3], 0]);
    Object.assign(server, {
      code: { version: 3, payloads: new Map([['m', { actors: { work: { input: String } } }]]) },
    });
    running();
    runner.stop();
    expect(clock.timers).toBe(0);
  },
);

it('in a shortage of memory, preferred instances go first, and the others wait in order', () => {
  const admitted = new Set<string>();
  const memoryGuard = {
    isBeyondReserve: true,
    preferred: () => ['m/1', 'm/5', 'm/gone'],
    awaitsParent: () => false,
    admitAttempt: (_: object, address: string) => admitted.has(address),
  };
  const { set, running, reserve, clock } = lead({}, { memoryGuard });
  expect(reserve(1)).toBe(false);
  for (const number of [1, 2, 3, 4, 5]) set(number);
  expect([running(), clock.timers]).toEqual([[], 1]);
  for (const number of [2, 4, 5]) admitted.add(`m/${number}`);
  clock.advance(20);
  expect(running()).toEqual([5, 2]);
  memoryGuard.isBeyondReserve = false;
  clock.advance(20);
  expect([running(), clock.timers]).toEqual([[5, 2, 1, 3, 4], 0]);
});

it('in a shortage of memory, others pass a child that waits for its parent', () => {
  const held = new Set(['m/1', 'm/2']);
  const memoryGuard = {
    isBeyondReserve: true,
    preferred: () => ['m/1'],
    awaitsParent: (address: string) => held.has(address),
    admitAttempt: () => true,
  };
  const { set, running, clock } = lead({}, { memoryGuard });
  for (const number of [1, 2, 3]) set(number);
  expect(running()).toEqual([3]);
  held.clear();
  clock.advance(20);
  expect(running()).toEqual([3, 1, 2]);
});

it('a claim in the step starts its activity at once, even while another claim is in flight', () => {
  const { set, attempts } = lead({ concurrency: { key: String, limit: 1 } });
  set(1, { input: 'a' });
  set(2, { ...own, input: 'b' });
  expect(attempts.map(({ call }) => call.input)).toEqual(['b']);
});

it('a cancelled activity gives up its slot, or its place in the queue', () => {
  const { set, running, runner, store } = lead({ concurrency: { key: String, limit: 1 } });
  for (const number of [1, 2, 3]) set(number);
  for (const number of [2, 1]) set(number, null);
  expect(running()).toEqual([3]);
  set(4, { input: 'old' });
  runner.start(putActivity(store, 4, own));
  expect(running()).toEqual([3]);
});

it.each([
  [{}, 2],
  [{ concurrency: 1 }, 1],
  [undefined, 4],
])('two machines with an activity %j run %i of four calls', (options, count) => {
  onTestFinished(overrideLimits({ activitiesAtOnceMax: 1 }));
  const { store, running } = lead(
    options,
    options ? {} : { logicOf: () => fromCallback(() => {}) },
  );
  for (const [number, address] of ['m/a', 'm/b', 'n/a', 'n/b'].entries())
    put(store, address, { activities: [{ source: 'work', number }] });
  expect(running()).toHaveLength(count);
});

it('the leader runs what has waited for a worker that has left', () => {
  const { set, running, runner } = lead();
  runner.workers.onHeartbeat(heartbeatOf('w', { concurrency: 0 }));
  set(1);
  expect(running()).toEqual([]);
  runner.workers.onHeartbeat(heartbeatOf('w', { hasLeft: true }));
  expect(running()).toEqual([1]);
});

it('the retry of a worker keeps its delay if the code switches in the same entry', () => {
  const { set, running, server, clock } = lead();
  set(1, remote);
  server.code = { version: 2 };
  set(1, { notBeforeMs: 50 });
  expect(running()).toEqual([]);
  clock.advance(50);
  expect(running()).toEqual([1]);
});

it('a lower limit also holds for what has waited for a worker', () => {
  const { set, server, runner } = lead({ workerOnly: true });
  for (const number of [1, 2]) set(number);
  Object.assign(server, {
    code: { version: 2 },
    logic: activity(async () => {}, { workerOnly: true, concurrency: 1, timeoutMs: Infinity }),
  });
  runner.reconcile();
  expect(runner.workers.waitingCount).toBe(1);
});

it('each call of a key function has the whole time limit, until one has exceeded it', () => {
  const interrupter = Object.assign(new SimulatedInterrupter(), { onInterrupted: vi.fn() });
  const slowKey = (ms: number): string => {
    burn(ms);
    return 'key';
  };
  const results = [400, 400, 501].map((input) =>
    keysOf(
      slowKey,
      Array.from({ length: 2 }, () => ({ source: 'work', input })),
      interrupter,
      500,
    ),
  );
  expect(results).toMatchObject([['key', 'key'], ['key', 'key'], [{ code: 'ACTIVITY_KEY' }]]);
  expect(interrupter.onInterrupted).toHaveBeenCalledOnce();
});

it('a key function that returns a rejected promise does not end the process', async () => {
  const key = keyOf(() => Promise.reject(new Error('no')) as never, { source: 'work' });
  await new Promise(setImmediate);
  expect(String(key)).toContain('not a promise');
});

it('a removed task neither waits in its lane nor blocks it, and brings no key from another', () => {
  const lane = new Lane(activity(async () => {}, { concurrency: { key: String, limit: 1 } }));
  const task = { number: 1, key: new Error('of other code'), rank: '' };
  lane.add(task);
  lane.place(task, 'queue');
  lane.remove(task);
  expect([task.key, lane.waiting.size, lane.hasRoom]).toEqual([undefined, 0, true]);
});

it('an attempt that the leader has taken back from the workers is its own', () => {
  const { set, runner, store, running } = lead({ workerOnly: true });
  set(1);
  runner.start(putActivity(store, 1, own));
  expect(runner.isBusy).toBe(true);
  runner.stop();
  runner.start(putActivity(store, 2, own));
  expect(running()).toEqual([]);
});

it('keys do not wait for the migration of a shard that is moving away', () => {
  const { set, server, store, pending, runner } = lead({ concurrency: { key: String, limit: 1 } });
  const payloads = new Map([['m', { actors: { work: { input: String } } }]]);
  Object.assign(server, { code: { version: 2, payloads } });
  store.upgradedFrom = 1;
  store.setServed(allShardsBut('m/1'));
  set(1);
  putActivity(store, 2);
  put(store, 'm/2', { ...store.get('m/2'), release: 2 });
  runner.reconcile();
  expect(pending).toEqual([{ kind: 'claim', numbers: [2] }]);
});

describe('the runner', () => {
  it('does not run plain logic that a search has taken over', () => {
    const [{ set, server, running }, callback] = [lead(), vi.fn()];
    server.logic = fromCallback(callback) as never;
    set(1);
    expect([running(), callback.mock.calls]).toEqual([[1], []]);
  });

  it('does not wait for an activity that new code has turned into a callback', () => {
    const { set, server, runner } = lead();
    set(1, own);
    set(1, null);
    Object.assign(server, { code: { version: 2 }, logic: fromCallback(() => {}) });
    set(2, own);
    expect([runner.runningCount, runner.isBusy]).toEqual([1, false]);
  });

  it('computes keys beside an unknown activity, unless a deploy is under way', () => {
    const { set, running } = lead({ concurrency: { key: () => 'a', limit: 1 } });
    set(1, { ...remote, source: 'removed' });
    set(2);
    expect(running()).toEqual([2]);
  });

  it('takes nothing back from the workers while it lacks the code', () => {
    const { set, server, runner, pending } = lead();
    runner.workers.onHeartbeat(heartbeatOf('w', { concurrency: 0 }));
    set(1);
    server.hasCode = false;
    runner.workers.onHeartbeat(heartbeatOf('w', { hasLeft: true }));
    expect(pending).toEqual([]);
  });

  it('claims a due retry at once, and not again if a lost claim applies after all', () => {
    const { set, clock, end, runner, store, pending, attempts } = lead();
    clock.advance(50);
    set(1, { notBeforeMs: 50 });
    expect(end(false)).toEqual({ kind: 'claim', numbers: [1] });
    runner.start(putActivity(store, 1, own));
    clock.advance(100);
    expect([attempts.length, pending, clock.timers]).toEqual([1, [], 0]);
  });

  it('keeps one delay for an activity whose claim a deploy has outdated', () => {
    const { set, clock, end, runner, store, running, attempts } = lead();
    set(1);
    runner.start(putActivity(store, 1, { ...first, claim: { ...own.claim, release: 1 } }));
    expect([end().kind, running(), clock.timers]).toEqual(['claim', [], 1]);
    clock.advance(100);
    expect([running(), attempts[0]!.call.attempt]).toEqual([[1], 1]);
  });

  it('claims at most 256 activities of a lane in one command', () => {
    const { set, store, pending, running } = lead({ concurrency: 1_000 });
    for (let number = 1; number <= 256; number++) putActivity(store, number);
    set(257);
    expect([pending[0].numbers.length, running().length]).toEqual([256, 257]);
  });

  it('passes over a child that awaits its parent, and asks again only later', () => {
    const awaitsParent = vi.fn(() => true);
    const memoryGuard = { isBeyondReserve: true, preferred: () => [], awaitsParent };
    const { set, pending } = lead({}, { memoryGuard });
    for (const number of [1, 2, 3]) set(number);
    expect([awaitsParent.mock.calls.length, pending]).toEqual([3, []]);
  });
});
