import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { abortCodeOf } from '../../model/abortReason.js';
import type { Instance } from '../../model/state/instance.js';
import { InstanceStore } from '../../model/state/instanceStore.js';
import type { ClaimsQuery } from '../../model/workerProtocol.js';
import { activity } from '../../step/activity.js';
import { CodeVersions } from '../../step/machineVersions.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import {
  allShardsBut,
  chartsWith,
  emptyStore,
  heartbeatOf,
  put,
  putActivity,
  scriptedLeader,
} from '../../testSupport/stores.fixture.js';
import type { OfferedAttempt } from './activityRun.js';
import type { WorkerPort } from './groupWorker.js';
import { GroupWorker } from './groupWorker.js';
import { WorkerFeed } from './workerFeed.js';
import { WorkerReport } from './workerReport.js';

it('a lagging server reports a claim as ended only once it has caught up', () => {
  const [store, respond] = [new InstanceStore(), vi.fn()];
  const feed = new WorkerFeed(() => store);
  feed.watch({ claimsOf: 'w', after: 1, known: [[7, 1, 0]] }, respond);
  expect(respond).not.toHaveBeenCalled();
  store.reserveRevision();
  feed.reconcile();
  expect(respond.mock.calls).toMatchObject([[{ ended: [7] }]]);
});

it('claims with long inputs arrive in several responses', () => {
  const store = new InstanceStore();
  const claim = { term: 1, token: 1, worker: 'w' };
  const activities = [1, 2, 3].map((number) => ({
    number,
    id: 'a',
    source: 'a',
    claim,
    input: 'x'.repeat(2 ** 19),
  }));
  const text = '{"status":"active","value":{},"context":{}}';
  store.change({ address: 'm/k', text, timers: [], activities, release: 1, lastNumber: 3 });
  const after = (...numbers: number[]) =>
    new WorkerFeed(() => store)
      .read({ claimsOf: 'w', after: 0, known: numbers.map((number) => [number, 1, 0]) })
      .changed.map((change) => change.activity.number);
  expect([after(), after(1, 2)]).toEqual([[1, 2], [3]]);
});

it('a worker repeats a failed watch from the same version', () => {
  const [clock, watch] = [new ManualClock(), vi.fn().mockReturnValue(() => {})];
  const codeVersions = new CodeVersions([versionCodeOf(createMachine({}))]);
  const worker = new GroupWorker({
    logicByKey: new Map(),
    worker: 'w',
    concurrency: 1,
    leaseMs: 9_000,
    clock,
    codeVersions,
    onAttemptEnded: () => {},
    port: { execute: (_, done) => done({ version: 5 }), watch },
  });
  watch.mock.lastCall![1](undefined);
  clock.advance(1_000);
  worker.stop();
  expect(watch.mock.calls.map(([{ after }]) => after)).toEqual([5, 5]);
});

const claim = { term: 1, token: 1, worker: 'w' };

it.each<[string, (store: InstanceStore, held: Instance) => unknown]>([
  ['CANCELLED', (store, held) => store.remove(held)],
  ['CANCELLED', (store) => putActivity(store, 1, { uid: 'other' })],
  ['REASSIGNED', (store) => putActivity(store, 1, { uid: 'u', claim: { ...claim, token: 2 } })],
  ['REASSIGNED', (store, held) => [store.setServed(() => false), store.remove(held)]],
  ['SUSPENDED', (store, held) => put(store, 'm/1', { ...held, pause: { inbox: [] } })],
  ['SUSPENDED', (store, held) => put(store, 'm/1', { failure: held })],
])('a watch hears once that a claim was %s, and so does a later read (%#)', (code, change) => {
  const [store, respond] = [emptyStore(), vi.fn()];
  const { instance } = putActivity(store, 1, { claim, uid: 'u' });
  const [feed, query] = [
    new WorkerFeed(() => store),
    { claimsOf: 'w', after: 1, known: [[1, 1, 0]] } as const,
  ];
  feed.watch(query, respond);
  feed.watch(query, respond)();
  change(store, instance);
  feed.reconcile();
  putActivity(store, 1, { uid: 'u', claim: { ...claim, token: 3 } });
  feed.reconcile();
  const expected = { codes: { 1: `ACTIVITY_${code}` } };
  expect([
    respond.mock.calls,
    feed.read(query),
    store.activities.changedWorkers.size,
  ]).toMatchObject([[[expected]], expected, 0]);
});

it('a worker gets the input of its own version, and only with a new claim', () => {
  const store = emptyStore();
  putActivity(store, 1, { input: 'new', claim: { ...claim, reports: 1, input: 'old' } });
  const inputs = [0, 1].map(
    (token) =>
      new WorkerFeed(() => store).read({ claimsOf: 'w', after: 0, known: [[1, token, 0]] })
        .changed[0]!.activity.input,
  );
  expect(inputs).toEqual(['old', undefined]);
});

it('a server forgets the worker that has been silent for longest', () => {
  onTestFinished(overrideLimits({ workersMax: 2 }));
  const feed = new WorkerFeed(emptyStore);
  for (const id of 'abac') feed.onHeartbeat(heartbeatOf(id), 0);
  expect([...feed.workers.keys()]).toEqual(['a', 'c']);
});

describe('a worker', () => {
  const [work, nested] = [activity(async () => {}), activity(async () => {})];
  const child = createMachine({}, { actors: { nested } });
  const codeVersions = new CodeVersions([
    versionCodeOf(createMachine({}, { actors: { work, child } })),
  ]);

  function start() {
    const { leaderContext, clock, pending, end } = scriptedLeader();
    const [attempts, watches] = [
      [] as OfferedAttempt[],
      new Map<ClaimsQuery, (changes: any) => void>(),
    ];
    const watch: WorkerPort['watch'] = (query, done) => {
      watches.set(query, done);
      return () => void watches.delete(query);
    };
    const worker = new GroupWorker({
      ...heartbeatOf('w'),
      logicByKey: new Map([['key', nested]]),
      clock,
      codeVersions,
      onAttemptEnded: () => {},
      intercept: (attempt) => attempts.push(attempt) > 0,
      port: { execute: leaderContext.propose as never, watch },
    });
    const respond = (result: object) => end(result as never);
    /** Ends the watch with these claims, by the number of their activity. */
    const change = (claims: Record<number, object>, more: object = {}): void => {
      const changed = Object.entries(claims).map(([number, fields]) => ({
        address: 'm/k',
        activity: {
          source: 'work',
          number: Number(number),
          attempt: 1,
          claim: { ...claim, ...fields },
        },
      }));
      const [done] = watches.values();
      watches.clear();
      done!({ version: 6, release: 1, changed, ended: [], ...more });
      clock.settle();
    };
    const codes = () => attempts.map(({ call }) => call.signal.reason?.code);
    return {
      worker,
      clock,
      pending,
      attempts,
      watches,
      respond,
      change,
      codes,
      first: respond({ version: 5 }),
    };
  }

  it('runs each claim once, with the logic of its key, until the claim ends', () => {
    const { first, change, codes, attempts, watches } = start();
    expect(first).toMatchObject({ activities: { m: ['work', 'nested'] }, keys: ['key'] });
    change({ 1: {}, 2: { key: 'key' }, 3: {} });
    change(
      { 1: { reports: 4 }, 2: { token: 2 } },
      { ended: [3], codes: { 3: 'ACTIVITY_CANCELLED' } },
    );
    expect(codes()).toEqual([undefined, 'ACTIVITY_REASSIGNED', 'ACTIVITY_CANCELLED', undefined]);
    expect(attempts.map(({ logic }) => logic === work)).toEqual([true, false, true, true]);
    expect([...watches.keys()]).toEqual([
      {
        claimsOf: 'w',
        after: 6,
        known: [
          [1, 1, 4],
          [2, 2, 0],
        ],
      },
    ]);
  });

  it('runs an offer only once the group has confirmed that very offer', () => {
    const { change, respond, attempts, clock, pending } = start();
    change({ 1: { isOffer: true }, 2: { isOffer: true } });
    change({ 2: { isOffer: true, token: 2 } });
    respond({ begun: [1, 2] });
    const again = { duty: 'begin', claims: [{ number: 2, token: 2 }] };
    expect([respond({ begun: [] }), pending]).toEqual([again, []]);
    expect(attempts.map(({ call }) => call.attempt)).toEqual([2]);
    clock.advance(100);
    expect([respond({ begun: [2] }), pending, attempts.length]).toEqual([again, [], 2]);
    void attempts[0]!.call.saveCheckpoint(1);
    attempts[0]!.done({ output: 1 });
    expect([respond({ reports: 1 }), pending]).toMatchObject([
      { duty: 'report' },
      [{ duty: 'settle' }],
    ]);
  });

  it.each([
    [undefined, 6, undefined],
    [6, 6, undefined],
    [2, 2, 'ACTIVITY_REASSIGNED'],
  ])(
    'whose heartbeat gets the version %s watches from %i, and aborts with %s',
    (version, after, code) => {
      const { change, respond, clock, watches, codes, worker } = start();
      change({ 1: {} });
      clock.advance(1_000);
      expect(respond({ version }).duty).toBe('heartbeat');
      expect([[...watches.keys()], codes(), worker.attemptCount]).toMatchObject([
        [{ after }],
        [code],
        code ? 0 : 1,
      ]);
    },
  );

  it('drains by asking for no work, and reports once that its attempts have ended', () => {
    const [{ worker, change, pending }, done] = [start(), vi.fn()];
    change({ 1: {}, 2: {} });
    worker.drain(done);
    const counts = [1, 2, 3].map((number) => {
      change({}, { ended: [number] });
      return done.mock.calls.length;
    });
    worker.drain(done);
    expect([counts, done.mock.calls.length, pending]).toMatchObject([
      [0, 1, 1],
      2,
      [{ concurrency: 0 }],
    ]);
  });

  it.each([0, 1_000])(
    'that leaves after %i ms gives up its attempts, its watch and its timers',
    (ms) => {
      const [{ worker, change, pending, clock, respond, codes, watches }, done] = [
        start(),
        vi.fn(),
      ];
      change({ 1: {} });
      clock.advance(ms);
      worker.leave(done);
      expect(pending.at(-1).hasLeft).toBe(true);
      for (let n = 0; n < 2; n++) respond({ version: 6 });
      expect([codes(), watches.size, clock.timers, done.mock.calls]).toEqual([
        ['ACTIVITY_REASSIGNED'],
        0,
        0,
        [[]],
      ]);
    },
  );

  /** `w` runs activity 1, and has sent its heartbeat at time 0. */
  function reportOn(fields: object, heartbeat: object, nowMs: number): WorkerReport {
    const store = Object.assign(emptyStore(), { charts: chartsWith({ publicName: 'shown' }) });
    for (const number of [1, 2, 3, 4])
      putActivity(store, number, number === 1 ? { claim, notBeforeMs: 1e9 } : fields);
    store.setServed(allShardsBut('m/4'));
    const known = new Map(
      [heartbeatOf('w', heartbeat), heartbeatOf('left', { hasLeft: true })].map((each) => [
        each.worker,
        { heartbeat: each, atMs: 0 },
      ]),
    );
    return new WorkerReport({ store, codeVersions } as never, known, nowMs);
  }

  it.each([
    [undefined, { notBeforeMs: 1 }, {}, 0],
    [undefined, { claim: { term: 1 } }, {}, 0],
    [undefined, { claim }, {}, 10_000],
    ['worker', { claim }, {}, 10_001],
    ['acceptance', { claim: { ...claim, isOffer: true } }, {}, 0],
    ['turn', {}, {}, 3_000],
    ['worker', {}, {}, 3_001],
    ['turn', {}, {}, 10_001],
    ['worker', {}, { concurrency: 0 }, 0],
    ['slot', {}, { concurrency: 1 }, 0],
    ['code', {}, { release: 0 }, 0],
    ['isolation', { interruptions: 2 }, {}, 0],
  ])(
    'lets activities wait for %s if they have %j, and it %j at %i ms',
    (waitsFor, fields, heartbeat, nowMs) => {
      expect(reportOn(fields, heartbeat, nowMs).waiting()).toEqual(
        waitsFor ? [{ machine: 'shown', activity: 'work', waitsFor, count: 2 }] : [],
      );
    },
  );

  it.each([
    [{}, undefined],
    [{ keys: ['1 other'] }, ['shown/work']],
  ])('with %j is listed as lacking %j', (heartbeat, lacks) => {
    expect(reportOn({ claim: { worker: 'unknown' } }, heartbeat, 0).workers()).toEqual([
      { id: 'w', running: 1, isLost: false, version: 1, lacks },
      { id: 'unknown', running: 3, isLost: true },
    ]);
  });

  it('that is missing leaves a report of at most 10,000 waiting activities', () => {
    const store = emptyStore();
    putActivity(store, 1, { source: 'remote' });
    store.activities.numbers = () => Array<number>(10_001).fill(1);
    const report = new WorkerReport({ store, codeVersions } as never, new Map(), 0);
    expect(report.waiting()).toMatchObject([{ count: 10_000 }]);
  });
});

it('an activity without an idempotency key is recognized by its number', () => {
  const store = emptyStore();
  const pending = putActivity(store, 1);
  expect(
    [1, 2].map((number) => abortCodeOf(store, 'm/1', { ...pending.activity, number })),
  ).toEqual(['ACTIVITY_REASSIGNED', 'ACTIVITY_CANCELLED']);
});

it('a server remembers why claims have ended for a while, and not for ever', () => {
  const store = emptyStore();
  const feed = new WorkerFeed(() => store);
  let number = 0;
  const areKnown = [1, 1, 8_190, 8_192, 1].map((count) => {
    for (let n = 0; n < count; n++)
      store.activities.formerlyHeld.set({ number: ++number, claim } as never, 'm/k');
    feed.reconcile();
    return 1 in feed.read({ claimsOf: 'w', after: 0, known: [[1, 1, 0]] }).codes!;
  });
  expect(areKnown).toEqual([true, true, true, true, false]);
});

it('a response of claims ends at exactly 1 MiB', () => {
  const store = emptyStore();
  const overhead = JSON.stringify(putActivity(store, 1, { claim, input: '' }).activity).length;
  putActivity(store, 1, { claim, input: 'x'.repeat(2 ** 20 - overhead) });
  putActivity(store, 2, { claim });
  const { changed } = new WorkerFeed(() => store).read({ claimsOf: 'w', after: 0, known: [] });
  expect(changed.length).toBe(1);
});

it('a watch is not read again while the claims of its worker stay the same', () => {
  const store = emptyStore();
  const feed = new WorkerFeed(() => store);
  feed.watch({ claimsOf: 'w', after: 0, known: [] }, () => {});
  const read = vi.spyOn(feed, 'read');
  feed.reconcile();
  expect(read).not.toHaveBeenCalled();
});
