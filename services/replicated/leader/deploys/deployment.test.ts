import { describe, expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { upgrade } from '../../client/requestUpgrade.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { InstanceStore } from '../../model/state/instanceStore.js';
import { type ChartSet, StoredCharts } from '../../model/state/storedCharts.js';
import { activityEventTypes } from '../../model/stepResult.js';
import { ConversionCheck } from '../../step/adapting/droppedConversions.js';
import { BackgroundCheck, FitCheck } from '../../step/adapting/fitCheck.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import { CodeVersions } from '../../step/machineVersions.js';
import { MigrationTimeout } from '../../step/timeLimit.js';
import { validatePayloads } from '../../step/validation/validatePayloads.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { Deployment } from './deployment.js';
import { serverStatus } from './describeVersions.js';
import { VersionUse } from './versionUse.js';

const idOf = (set: ChartSet): string => StoredCharts.first(set, true).deployId;

/** Returns a leader whose charts differ from the active ones, which are of version 1. */
function setUp(release: number, peer: object | undefined, hasUnfit = false, third?: object) {
  const [store, clock] = [new InstanceStore(), new ManualClock()];
  const charts = StoredCharts.first(chartSetOf(versionCodeOf(createMachine({ id: 'old' }))), true);
  Object.assign(store, { machinesVersion: release, semanticsLevel: newestSemantics, charts });
  const codeVersions = new CodeVersions([versionCodeOf(createMachine({ id: 'new' }))]);
  const servers = new Map([
    ['s1', { deployed: 1 }],
    ['s2', peer],
  ]);
  if (third) servers.set('s3', third);
  const log = {
    clock,
    term: () => 1,
    handOver: vi.fn(),
    pollVersions: (done: (all: unknown) => void) => done(servers),
  };
  const deployment = new Deployment({
    log,
    codeVersions,
    getStore: () => store,
    onUnfit: () => {},
    getMemory: () => undefined,
    isReplaying: () => true,
    tryInstance: () => {
      throw new Error('unfit');
    },
  } as never);
  const text = '{"status":"active","value":{},"context":{}}';
  const addUnfit = () =>
    store.change({ address: 'm/a', text, timers: [], activities: [], release, lastNumber: 0 });
  if (hasUnfit) addUnfit();
  const plans = [deployment.plan()];
  clock.advance(4_000);
  return { plans: [...plans, deployment.plan()], log, deployment, addUnfit };
}

it('a leader activates its charts only after its check, and if a majority has answered', () => {
  expect(setUp(1, { deployed: 1 }).plans).toMatchObject(['wait', { release: 1 }]);
  expect(setUp(1, undefined).plans).toEqual(['wait', undefined]);
});

it('a leader that has never seen the instances fit switches if another member has', () => {
  const id = idOf(chartSetOf(versionCodeOf(createMachine({ id: 'new' }))));
  expect(setUp(1, { deployed: 1 }, true).plans[1]).toBeUndefined();
  expect(setUp(1, { deployed: 1, fittedCharts: id }, true).plans[1]).toMatchObject({ release: 1 });
});

it('a check that has passed in the middle of a replay permits no switch', () => {
  const { deployment, log, addUnfit } = setUp(1, { deployed: 1 });
  addUnfit();
  deployment.reconcile();
  log.clock.advance(1_000);
  expect(deployment.plan()).toBeUndefined();
});

it('an outdated leader hands over to a server with the version that shards have brought', () => {
  const { plans, log } = setUp(2, { deployed: 2 });
  expect([plans, log.handOver.mock.lastCall]).toEqual([['wait', undefined], ['s2']]);
});

it('an outdated leader prefers a successor that would not hand back', () => {
  const { log } = setUp(2, { deployed: 2, wantsToLead: false }, false, { deployed: 2 });
  expect(log.handOver.mock.calls[0]).toEqual(['s3']);
});

it('a check of the instances ends at the first timeout, until that instance is removed', () => {
  const instances = ['m/a', 'm/b'].map((address) => ({ address, version: 1 }));
  const store = {
    revision: 1,
    receipts: {},
    get: (address: string) => instances.find((it) => it.address === address),
    table: { pagesFrom: () => ({ instances }) },
  } as never;
  const clock = new ManualClock();
  const tryInstance = () => {
    throw new MigrationTimeout(1);
  };
  const check = new BackgroundCheck({
    clock,
    store,
    tryInstance,
    shortageOf: () => undefined,
    isNeeded: () => true,
    onPassEnded: () => {},
  });
  check.update(true);
  clock.advance(1);
  expect([[...check.unfit.keys()], check.hasPassed]).toEqual([['m/a'], false]);
  instances.length = 0;
  check.update(true);
  clock.advance(1);
  expect([check.unfit.size, check.hasPassed]).toEqual([0, true]);
});

describe('the leader of an automatic upgrade to version 2', () => {
  const machine = createMachine({});
  const second = { ...versionCodeOf(machine, 2), autoUpgrade: true };

  function lead(release: number, peer: object, code = [second, versionCodeOf(machine)]) {
    const [store, clock] = [new InstanceStore(), new ManualClock()];
    const [propose, tryInstance] = [vi.fn(), vi.fn(() => false)];
    Object.assign(store, { machinesVersion: release, semanticsLevel: 5 });
    const text = '{"status":"active","value":{},"context":{}}';
    for (let n = 0; n < 300; n++)
      store.change({ address: `m/${n}`, text, timers: [], activities: [], release, lastNumber: 0 });
    const pollVersions = vi.fn((done: (all: unknown) => void) =>
      clock.schedule(1, () => done(new Map([['s2', { ...peer }]]))),
    );
    const deployment = new Deployment({
      log: { clock, pollVersions, term: () => 1 },
      codeVersions: new CodeVersions(code),
      getStore: () => store,
      getMemory() {},
      tryInstance,
    } as never);
    const stepDown = deployment.lead({ propose, term: 1 } as never);
    const status = () =>
      deployment.groupStatus({ active: release, deployed: 2, oldestNeeded: release });
    return { status, stepDown, clock, propose, tryInstance, pollVersions };
  }

  it('proposes it after the last instance is checked', () => {
    const { clock, propose, tryInstance } = lead(1, { deployed: 2 });
    propose.mockImplementation(() => tryInstance.mock.calls.length);
    clock.advance(600);
    expect(propose.mock.calls).toEqual([[{ kind: 'upgrade', release: 2, since: 300 }]]);
    expect(propose).toHaveReturnedWith(300);
  });

  it.each([
    ['waits for its code on s2', 1, { deployed: 1 }, 0],
    ['cannot take over 300 instances', 1, { deployed: 2 }, 300],
    ['keep `before` for s2', 2, { deployed: 2, oldestNeeded: 1 }, 0],
    ['can be removed', 2, { deployed: 2, oldestNeeded: 2 }, 0],
  ])('says "%s", and proposes nothing', (summary, active, peer, tryCount) => {
    const { status, stepDown, clock, propose, tryInstance } = lead(active, peer);
    tryInstance.mockImplementation(() => JSON.parse('{'));
    clock.advance(5_100);
    expect(status()).toMatchObject({
      summary: expect.stringContaining(summary),
      canRemoveBefore: summary === 'can be removed',
    });
    stepDown();
    expect(tryInstance).toHaveBeenCalledTimes(tryCount);
    expect([propose.mock.calls, clock.timers]).toEqual([[], 0]);
  });

  it('polls no member once the earlier version is removed', () => {
    const { clock, pollVersions } = lead(2, {}, [second]);
    clock.advance(2_000);
    expect(pollVersions).not.toHaveBeenCalled();
  });

  it.each(['is deposed', 'sees a rollback'])('proposes nothing if it %s after the check', (end) => {
    const peer = { deployed: 2 };
    const { stepDown, clock, propose, tryInstance } = lead(1, peer);
    clock.advance(500);
    if (end === 'is deposed') stepDown();
    else peer.deployed = 1;
    clock.advance(2_000);
    expect([tryInstance.mock.calls.length, propose.mock.calls]).toEqual([300, []]);
  });
});

describe('a check of 150 instances', () => {
  function startCheck(migrationMs = 0) {
    const clock = new ManualClock();
    const instances = Array.from({ length: 150 }, (_, n) => ({ address: `m/${n}`, version: 1 }));
    const pagesFrom = (page: number) => ({
      instances: [instances[page]],
      next: page < 149 ? page + 1 : undefined,
    });
    const store = {
      revision: 1,
      heldBytes: 800,
      instanceCount: 150,
      receipts: { bytes: 0 },
      get: () => ({}),
      table: { pagesFrom },
    };
    const tryInstance = vi.fn(() => {
      clock.stall(migrationMs);
      return { bytes: 1, heapBytes: 0 };
    });
    const [isNeeded, shortageOf] = [vi.fn(() => true), vi.fn()];
    const check = new BackgroundCheck({
      clock,
      store: store as never,
      tryInstance,
      shortageOf,
      isNeeded,
      onPassEnded() {},
    });
    check.update(false);
    clock.wake();
    return { check, clock, store, instances, tryInstance, isNeeded, shortageOf };
  }

  it.each([
    [0, 100],
    [4, 3],
    [5, 3],
  ])('that take %i ms each tries %i in a tick, and ends when it is not needed', (ms, count) => {
    const { check, clock, tryInstance, isNeeded } = startCheck(ms);
    isNeeded.mockReturnValue(false);
    clock.settle();
    expect([tryInstance.mock.calls.length, check.hasResult]).toEqual([count, false]);
  });

  it.each([
    [900, 1],
    [901, 150],
  ])(
    'whose size changes meanwhile from 800 to %i bytes tries %i again, after a pause',
    (heldBytes, count) => {
      const { check, clock, store, instances, tryInstance } = startCheck();
      Object.assign(store, { heldBytes, revision: ++instances[0]!.version });
      check.update(true);
      clock.advance(99);
      expect([tryInstance.mock.calls.length, check.isCurrent]).toEqual([150, false]);
      clock.advance(1);
      expect([
        tryInstance.mock.calls.length - 150,
        check.totalGrowth.bytes,
        check.isCurrent,
        clock.timers,
      ]).toEqual([count, 150, true, 0]);
    },
  );

  it('replaces its pause with one urgent pass, which further requests do not postpone', () => {
    const { check, clock, store } = startCheck();
    store.revision++;
    clock.settle();
    const schedule = vi.spyOn(clock, 'schedule');
    for (let n = 0; n < 2; n++) check.update(true);
    expect([schedule.mock.calls.length, clock.timers]).toEqual([1, 1]);
  });

  it('starts no second pass beside one that has followed a pause', () => {
    const { check, clock, store } = startCheck();
    Object.assign(store, { revision: 2, heldBytes: 2_000 });
    clock.settle();
    clock.stall(100);
    clock.wake();
    check.update(true);
    expect([check.isCurrent, clock.timers]).toEqual([false, 0]);
  });

  it.each(['shortage', 'instance'])('passes only once the %s in its way is gone', (obstacle) => {
    const { check, clock, store, instances, tryInstance, shortageOf } = startCheck();
    if (obstacle === 'shortage') shortageOf.mockReturnValue('no memory');
    else tryInstance.mockImplementationOnce(() => JSON.parse('{'));
    clock.settle();
    expect(check.hasPassed).toBe(false);
    if (obstacle === 'shortage') shortageOf.mockReturnValue(undefined);
    else store.revision = ++instances[100]!.version;
    check.update(true);
    clock.advance(0);
    expect(check.hasPassed).toBe(true);
  });
});

it.each([
  [10, 10, 'upgraded'],
  [9, 10, 'raise --maxmemory'],
  [10, 9, 'raise --max-old-space-size'],
])(
  'an upgrade that adds 10 bytes to each group, with %i free and %i on the heap: %s',
  async (bytes, heapBytes, ending) => {
    const execute = vi.fn(async () => ({}));
    const query = async ({ page }: { page: number }) => ({
      unfit: {},
      growth: { bytes: 5, heapBytes: 5 },
      room: { bytes, heapBytes },
      next: page === 0 ? 1 : undefined,
    });
    const connections = () => [
      { query, execute },
      { query, execute },
    ];
    expect(await upgrade({ connections } as never, 2).then(() => 'upgraded', String)).toContain(
      ending,
    );
    expect(execute).toHaveBeenCalledTimes(ending === 'upgraded' ? 2 : 0);
  },
);

it.each([20, 21])('a refused upgrade lists at most 20 of %i states', (count) => {
  const check = new FitCheck();
  for (let n = 0; n < count; n++) check.addFindings({ unfit: { [`m in ${n}`]: 1 } });
  expect(check.refusalOf(2)).toContain(count === 20 ? 'm in 19;' : 'm in 19, and others;');
});

it('old code is needed until a snapshot covers its last entry, or replaces the state', () => {
  let use = new VersionUse();
  const storeOf = (release: number, logsResults: boolean, upgradedFrom = 0) =>
    ({ machinesVersion: release, logsResults, upgradedFrom, revision: 1 }) as InstanceStore;
  [
    storeOf(1, false),
    storeOf(1, true),
    storeOf(2, true, 1),
    storeOf(2, true),
    storeOf(2, true),
  ].forEach((store, n) => use.update(store, n + 1));
  const needsAfter = (index: number) =>
    `${use.oldestAfter(index)} ${use.replaysWithCode(index)} ${use.needsSnapshot(index)}`;
  expect([1, 2, 3, 4].map(needsAfter)).toEqual([
    '1 true true',
    '1 false true',
    '1 false true',
    '2 false false',
  ]);
  use = new VersionUse();
  use.update(storeOf(3, true), 0);
  expect(needsAfter(0)).toBe('3 false false');
});

it.each([
  { type: 'pay' },
  { type: activityEventTypes.event, value: { type: 'pay' } },
  { type: '@undelivered', machine: 'm', event: { type: 'pay' } },
])('a version that has dropped the conversion of version 2 refuses %j of version 1', (event) => {
  const charts = { machines: new Map([['m', { conversions: { 'events.pay': 2 } }]]) };
  const check = new ConversionCheck(charts as never, versionCodeOf(createMachine({}), 3), 'm/k');
  expect(() => check.event(event as never, 1)).toThrow('keep events.pay');
  expect(() => check.event(event as never, 2)).not.toThrow();
});

it('conversions may name the activity of a child, and need a version above 1', () => {
  const child = createMachine({}, { actors: { work: createMachine({}) } });
  const validate = (version: number) =>
    validatePayloads(
      { m: { actors: { work: { input: String } } } },
      { m: createMachine({}, { actors: { child } }) },
      new Map(),
      version,
    );
  expect([...validate(2).keys()]).toEqual(['m']);
  expect(() => validate(1)).toThrow('above 1');
});

describe('a server with other charts', () => {
  const setOf = (id: string, version = 1) =>
    chartSetOf(versionCodeOf(createMachine({ id }), version));

  function startServer(code: object = {}) {
    const [store, clock] = [new InstanceStore(), new ManualClock()];
    const activate = (id: string) => (store.charts = StoredCharts.first(setOf(id), true));
    Object.assign(store, {
      machinesVersion: 1,
      semanticsLevel: newestSemantics,
      charts: activate('old'),
    });
    const text = '{"status":"active","value":{},"context":{}}';
    const change = () =>
      store.change({ address: 'm/a', text, timers: [], activities: [], release: 1, lastNumber: 0 });
    change();
    const codeVersions = new CodeVersions([
      { ...versionCodeOf(createMachine({ id: 'new' })), ...code },
    ]);
    const servers = new Map([['s1', { chartSets: [idOf(chartSetOf(codeVersions.newest))] }]]);
    const log = {
      clock,
      term: () => 1,
      commitIndex: () => 2_000,
      handOver: vi.fn(() => true),
      pollVersions: vi.fn((done: (all: unknown) => void) =>
        clock.schedule(30, () => done(servers)),
      ),
    };
    const host = {
      log,
      codeVersions,
      getStore: () => store,
      onUnfit: vi.fn(),
      getMemory: vi.fn(),
      isReplaying: vi.fn(() => false),
      tryInstance: vi.fn(() => ({ bytes: 0, heapBytes: 0 })),
    };
    const deployment = new Deployment(host as never);
    const statusAfter = (ms: number) => {
      deployment.reconcile();
      clock.advance(ms);
      return deployment.describe({ summary: '' } as never, false);
    };
    return { ...host, store, clock, servers, deployment, activate, change, statusAfter };
  }

  it('is ready once it has caught up and checked the instances', () => {
    const { deployment, statusAfter, clock } = startServer();
    deployment.onEntry(975);
    for (let n = 0; n < 2; n++) deployment.reconcile();
    expect(clock.timers).toBe(1);
    expect([statusAfter(250).notReady, deployment.unfit]).toEqual([
      expect.stringContaining('is checking'),
      undefined,
    ]);
    deployment.onEntry(976);
    expect([statusAfter(250).notReady, deployment.unfit]).toEqual([undefined, []]);
    deployment.releaseStore();
    expect(statusAfter(0).notReady).toContain('is checking');
    expect(deployment.describe({} as never, true).needsOldCode).toBe(true);
  });

  it('is ready despite an instance that the active charts could not adapt either', () => {
    const { store, tryInstance, statusAfter, change } = startServer();
    tryInstance.mockImplementation(() => JSON.parse('{'));
    const failure = { refusedBy: 1, timers: [], activities: [] };
    store.change({ ...change(), failure, lastNumber: 0 } as never);
    expect(statusAfter(250).notReady).toBeUndefined();
  });

  it('refuses an edit of a chart that was stored without the labels of its actions', () => {
    const { store, statusAfter } = startServer();
    const { active } = store.charts!.packed;
    const charts = active.charts.map(({ actions: _old, ...chart }) => ({
      ...chart,
      layout: 'old',
    }));
    store.charts = StoredCharts.first({ ...active, charts }, true);
    expect(statusAfter(250).blockedBy).toContain('start the servers once with unchanged machines');
  });

  it('warns once in each deploy that an instance does not fit', () => {
    const { tryInstance, statusAfter, onUnfit, change, activate } = startServer();
    tryInstance.mockImplementation(() => JSON.parse('{'));
    for (const count of [1, 2]) {
      activate('old');
      expect(statusAfter(0).notReady).toContain('is checking');
      expect(statusAfter(250).notReady).toMatch(/: 1 cannot continue; its log says why$/u);
      change();
      statusAfter(100);
      expect([tryInstance.mock.calls.length, onUnfit.mock.calls.length]).toEqual([
        2 * count,
        count,
      ]);
      activate('new');
      expect(statusAfter(0)).toEqual({ summary: '' });
    }
  });

  it.each([
    [-1, false],
    [0, true],
  ])('stays ready if they were replaced %i ms after its start: %s', (atMs, isReady) => {
    const { deployment, activate, statusAfter } = startServer();
    activate('new');
    deployment.beforeActivation({}, atMs);
    activate('old');
    expect(statusAfter(0).notReady === undefined).toBe(isReady);
  });

  it('checks nothing if its version is outdated', () => {
    const { store, statusAfter, onUnfit, tryInstance } = startServer({ version: 2 });
    store.machinesVersion = 3;
    expect(statusAfter(250).notReady).toContain('deploy version 3');
    expect([onUnfit.mock.calls.length, tryInstance.mock.calls.length]).toEqual([1, 0]);
  });

  it('switches an idle group that it leads, and stops when it is deposed', () => {
    const { deployment, clock, log, change, statusAfter } = startServer();
    const propose = vi.fn();
    const stepDown = deployment.lead({ propose } as never);
    const counts = () => [
      propose.mock.calls.length,
      log.pollVersions.mock.calls.length,
      deployment.role.isLeading,
    ];
    clock.advance(50);
    expect([deployment.plan(), ...counts()]).toMatchObject([{ adapts: true }, 1, 1, true]);
    change();
    expect(deployment.plan()).toBe('wait');
    clock.advance(250);
    stepDown();
    statusAfter(1_000);
    expect([...counts(), clock.timers]).toEqual([2, 2, undefined, 0]);
  });

  it('is ready at once while the log has no version', () => {
    const { store, statusAfter, clock } = startServer();
    store.machinesVersion = 0;
    expect([statusAfter(0), clock.timers]).toEqual([{ summary: '' }, 0]);
  });

  it('is not ready while a snapshot replaces its instances', () => {
    const { store, statusAfter } = startServer();
    store.isPlaceholder = true;
    expect(statusAfter(250).notReady).toContain('is checking');
  });

  it('does not warn if they are active by the end of a check', () => {
    const { deployment, tryInstance, activate, clock, onUnfit } = startServer();
    tryInstance.mockImplementation(() => {
      activate('new');
      throw new Error('unfit');
    });
    deployment.plan();
    clock.advance(0);
    expect(onUnfit).not.toHaveBeenCalled();
  });

  it.each(['is deposed', 'has switched'])('stops planning once it %s', (end) => {
    const { deployment, activate, clock, log } = startServer();
    const stepDown = deployment.lead({ propose() {} } as never);
    if (end === 'is deposed') stepDown();
    else activate('new');
    clock.advance(1_000);
    expect([log.pollVersions.mock.calls, clock.timers]).toEqual([[], 0]);
  });

  it('holds entries until it has checked what a replay has changed', () => {
    const { deployment, servers, isReplaying, change, statusAfter, clock } = startServer();
    servers.set('s2', { chartSets: [] });
    isReplaying.mockReturnValue(true);
    deployment.plan();
    clock.advance(30);
    change();
    statusAfter(0);
    expect(deployment.plan()).toBe('wait');
    clock.advance(0);
    expect(deployment.plan()).toMatchObject({ release: 1 });
  });

  it('offers its leadership to each member with the active code in turn', () => {
    const { deployment, servers, clock, log } = startServer();
    for (const id of ['s2', 's3']) servers.set(id, { chartSets: [idOf(setOf('old'))] });
    deployment.lead({ propose() {} } as never);
    clock.advance(100);
    expect(log.handOver.mock.calls.flat()).toEqual(['s2', 's3', 's2']);
  });

  it('refuses a migration that needs more than the reserve of its memory', () => {
    const { deployment, servers, clock, tryInstance, getMemory, statusAfter } = startServer();
    const size = { bytes: 1e6, heapBytes: 1e6 };
    Object.assign(servers.get('s1')!, { fittedCharts: idOf(setOf('new')) });
    tryInstance.mockReturnValue(size);
    getMemory.mockReturnValue({ own: { limit: size, used: size, groupCount: 1 } });
    deployment.plan();
    clock.advance(30);
    expect([deployment.plan(), statusAfter(0).blockedBy]).toEqual([
      undefined,
      expect.stringContaining('--maxmemory'),
    ]);
  });

  it.each([0, 1])('records them at once in a log of version %i that has none', (release) => {
    const { deployment, store, activate } = startServer();
    Object.assign(store, { machinesVersion: release, charts: undefined });
    expect(deployment.plan()).toEqual({ set: setOf('new'), release: 1, adapts: false });
    activate('new');
    expect(deployment.plan()).toBeUndefined();
  });
});

it.each([
  [0, 2, 0, 'this server has the code of version 2'],
  [2, 2, 2, 'version 2 is active'],
  [1, 2, 1, 'version 1 is active; this server has the code of version 2'],
  [2, 2, 1, 'version 2 is active; this server still needs version 1'],
])(
  'a follower at version %i, with code %i and a need for %i, says: %s',
  (active, deployed, oldestNeeded, summary) => {
    expect(serverStatus({ active, deployed, oldestNeeded }).summary).toBe(summary);
  },
);

it('a log that has only logged results needs no old code, also after a restore', () => {
  const [use, store] = [new VersionUse(), { machinesVersion: 1, logsResults: true, revision: 0 }];
  use.update(store as InstanceStore, 1);
  expect([use.needsSnapshot(0), use.replaysWithCode(0)]).toEqual([false, false]);
  use.update({ ...store, logsResults: false } as InstanceStore, 0);
  expect(use.replaysWithCode(9)).toBe(true);
});

it.each([
  [{ growth: { bytes: 2 }, room: { bytes: 1 } }, /need 2 more bytes/u],
  [{ unfit: { a: 1 }, keys: { a: ['k'] } }, /^.* states of .* a \("k"\);.*$/u],
  [{ unfit: { 'a\nwhy': 2 }, keys: { 'a\nwhy': ['k'] } }, /^.* take over .*\n.*"k", …\): why$/u],
])('an upgrade whose only page has %j is refused for that alone', async (page, problem) => {
  const query = async () => ({ unfit: {}, ...page });
  await expect(upgrade({ query } as never, 2)).rejects.toThrow(problem);
});

it.each([{ events: { pay: 1 } }, { actors: { work: { output: async () => {} } } }])(
  'the conversions %j must be synchronous functions',
  (m) => {
    const machines = { m: createMachine({}, { actors: { work: createMachine({}) } }) };
    expect(() => validatePayloads({ m }, machines, new Map(), 2)).toThrow('synchronous function');
  },
);
