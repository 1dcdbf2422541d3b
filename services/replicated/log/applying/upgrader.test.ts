import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine, raise, spawnChild } from 'xstate';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { upgrade } from '../../client/requestUpgrade.js';
import type { Instances } from '../../instances.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { encodeVersions } from '../../model/semanticsVersions.js';
import { toStored } from '../../model/state/commandCodec.js';
import { workOf } from '../../model/state/instanceStore.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { StoredCharts } from '../../model/state/storedCharts.js';
import { definitionOf, interrupterOption, replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { reasonOf } from '../../step/adapting/fitCheck.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import type { Migrate } from '../../step/machineVersions.js';
import { CodeVersions } from '../../step/machineVersions.js';
import { Backpressure } from '../../step/stepRunner.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';
import { LegacyUpgrader } from '../legacy/legacyUpgrader.js';
import { Upgrader } from './upgrader.js';

const actors = {
  work: activity(async () => {}),
  child: createMachine(
    { invoke: { id: 'leaf', src: 'leaf' } },
    { actors: { leaf: createMachine({}) } },
  ),
};
const chart = (open: object, states: object = {}) =>
  createMachine(
    {
      initial: 'open',
      on: { end: '.ended' },
      states: { open, ended: { type: 'final' }, ...states },
      output: () => new Set([1]),
    } as never,
    { actors },
  );
const timed = (ms: number) => chart({ after: { [ms]: 'ended' }, invoke: { src: 'work' } });

/** Returns a log at version 1 with the instance `m/k`, on a server that also has version 2. */
function setUp(level: number, first: object, second: object, migrate?: Migrate) {
  const before = replicate({ m: first as never }, { finalKeptMs: 100 });
  const options = {
    version: 2,
    before,
    migrate,
    finalKeptMs: 100,
    [interrupterOption]: () => new SimulatedInterrupter(),
  };
  const log = new InstancesLog(
    replicate(second as never, options as never)('s1') as unknown as Instances,
  );
  log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: level }) });
  log.send({ type: 'look' });
  const connection = {
    query: async (query: never) => log.instances.query(query),
    execute: async (command: never) => log.apply(command),
  };
  return { log, request: () => upgrade(connection as never, 2) };
}

describe('an upgrade', () => {
  it('moves a deadline from feature level 4 on', async () => {
    const { log, request } = setUp(4, timed(10), { m: timed(20) });
    await request();
    expect(log.instances.dueMs()).toBe(20);
  });

  it('is refused at level 2 if it moves a deadline', async () => {
    await setUp(2, timed(10), { m: timed(10) }).request();
    await expect(setUp(2, timed(10), { m: timed(20) }).request()).rejects.toThrow(
      'timers or invocations must change',
    );
  });

  it('is refused at level 2 if an instance has entered a removed state since the check', () => {
    const { log } = setUp(2, chart({ on: { look: 'gone' } }, { gone: {} }), { m: chart({}) });
    expect(() => log.apply({ duty: 'upgrade', release: 2, since: 0 })).toThrow('m in "gone"');
    expect(log.state()).toMatchObject({ status: 'active', value: 'gone' });
  });
});

describe('a migration', () => {
  it('that does not end runs once, and refuses the upgrade each time', async () => {
    const migrate = vi.fn<Migrate>((old) => {
      burn(Number.POSITIVE_INFINITY);
      return old;
    });
    const { log, request } = setUp(5, chart({}), { m: chart({}) }, migrate);
    log.send({ type: 'look' }, 0, 'other');
    for (let n = 0; n < 2; n++) await expect(request()).rejects.toThrow('the migration timed out');
    expect([migrate.mock.calls.length, log.state()!.status]).toEqual([1, 'active']);
  });

  it('can change the output of an ended instance, which expires at its old time', async () => {
    const migrate: Migrate = (old) => ({
      ...old,
      output: new Set(old.output as Set<number>).add(2),
    });
    const { log, request } = setUp(5, chart({}), { m: chart({}) }, migrate);
    log.send({ type: 'end' });
    await request();
    expect([log.state()!.output, log.instances.dueMs()]).toEqual([{ $set: [1, 2] }, 100]);
  });

  it('into a final state ends the instance, which then expires', async () => {
    const { log, request } = setUp(5, timed(10), { m: timed(10) }, (old) => ({
      ...old,
      value: 'ended',
    }));
    await request();
    expect([log.state()!.status, log.instances.dueMs()]).toEqual(['done', 100]);
  });

  const parent = chart({ invoke: { id: 'child', src: 'child' } });
  const runningIn = (log: InstancesLog) =>
    (log.state()!.actors ?? []).flatMap(({ id, hasEnded }) => (hasEnded ? [] : id));

  it('keeps the children if it omits that field', async () => {
    const { log, request } = setUp(5, parent, { m: parent }, (old) => {
      const { children: _, ...rest } = old;
      return rest;
    });
    const before = log.state()!.actors;
    await request();
    expect([runningIn(log), log.state()!.actors]).toEqual([['child', 'leaf'], before]);
  });

  it('that drops a child also stops its descendants', async () => {
    const { log, request } = setUp(5, parent, { m: chart({}) }, (old) => ({
      ...old,
      children: {},
    }));
    await request();
    expect([log.state()!.status, runningIn(log)]).toEqual(['active', []]);
  });

  it('cannot add a child', async () => {
    const children = { added: { src: 'child', status: 'active' } } as const;
    const { request } = setUp(5, parent, { m: parent }, (old) => ({ ...old, children }));
    await expect(request()).rejects.toThrow('cannot add the child added');
  });
});

it('an upgrade whose new timers do not fit waits, and fails no instance', () => {
  const { log } = setUp(5, chart({}), { m: chart({ after: { 10: 'ended' } }) });
  log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: 6 }) });
  const restore = overrideLimits({ timersMax: 0 });
  onTestFinished(restore);
  log.apply({ duty: 'upgrade', release: 2 });
  expect([log.state()!.status, log.instances.size.timers]).toEqual(['active', 0]);
  restore();
  log.instances.tick(1);
  expect([log.state()!.status, log.instances.size.timers]).toEqual(['active', 1]);
});

it('a paused instance that an upgrade fails cannot be retried before it is resumed', () => {
  const { log } = setUp(5, chart({ on: { look: 'gone' } }, { gone: {} }), { m: chart({}) });
  const address = { machine: 'm', key: 'k' };
  log.apply({ duty: 'repair', ...address, operation: 'pause' });
  log.apply({ duty: 'upgrade', release: 2 });
  expect(log.instances.failures().first).toMatchObject([address]);
  expect(() => log.apply({ duty: 'retry', ...address })).toThrow('m/k is paused');
});

it('a due timer waits until its instance can be adapted', () => {
  const { log } = setUp(5, chart({ after: { 10: 'ended' } }), {
    m: chart({ after: { 20: 'ended', 30: 'ended' } }),
  });
  log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: 6 }) });
  const restore = overrideLimits({ timersMax: 0 });
  onTestFinished(restore);
  log.apply({ duty: 'upgrade', release: 2 });
  log.instances.tick(10);
  expect(log.state()!.value).toBe('open');
  restore();
  log.instances.tick(11);
  expect(log.instances.dueMs()).toBe(20);
});

it('an ended instance that one version refuses is ended again under the next', () => {
  const first = replicate({ m: chart({}) });
  const migrate: Migrate = (old) => ({ ...old, value: 'lost' });
  const second = replicate({ m: chart({}) }, { version: 2, before: first, migrate });
  const log = new InstancesLog(second('s1'));
  log.send({ type: 'end' });
  log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: 6 }) });
  log.apply({ duty: 'upgrade', release: 2 });
  expect(log.state()!.status).toBe('error');
  const mended = replicate(
    { m: chart({}, { lost: { type: 'final' } }) },
    { version: 2, before: first },
  );
  const next = new InstancesLog(mended('s1'));
  next.instances.restore([...log.instances.snapshot()]);
  const { store } = next.instances[attachSearch]();
  const upgrader = new LegacyUpgrader({
    position: {},
    getStore: () => store,
  } as never);
  const { newest } = definitionOf(mended).codeVersions;
  upgrader.activate({ set: chartSetOf(newest), release: 2, adapts: true });
  next.instances.tick(1);
  expect(next.state()).toMatchObject({ status: 'done', output: { $set: [1] } });
});

it.each([
  { removed: 'later', unfit: ['m/k'] },
  { removed: 'fail', unfit: ['m/k'] },
  { removed: 'unused', unfit: [] },
])('a deploy keeps the events that a failed instance awaits: $removed', async (row) => {
  const entry = [raise({ type: 'fail' }, { delay: 1 }), raise({ type: 'later' }, { delay: 900 })];
  const on = { fail: { guard: () => JSON.parse('{') }, later: {}, unused: {} };
  const machinesWithout = (type?: string) => {
    const kept = Object.fromEntries(Object.entries(on).filter(([key]) => key !== type));
    return replicate({ m: createMachine({ entry, on: kept } as never) });
  };
  const group = new InstantGroup(machinesWithout());
  group.send('k', 'unused');
  await group.clock.pass(5);
  expect(group.stateOf('k').status).toBe('error');
  group.restart(machinesWithout(row.removed));
  await group.clock.pass();
  const { unfit = [] } = group.instances.deployment()!;
  expect(unfit.map(([{ address }]) => address)).toEqual(row.unfit);
});

describe('the second check of an upgrade', () => {
  function recheck(runStep: (step: unknown, compute: () => unknown) => unknown) {
    const { log } = setUp(2, chart({}), { m: chart({}) });
    log.send({ type: 'end' });
    const { store } = log.instances[attachSearch]();
    const { codeVersions } = definitionOf(replicate({ other: chart({}) }, { version: 2 }));
    new LegacyUpgrader({
      position: {},
      codeVersions,
      runStep,
      getStore: () => store,
      draftOptions: () => ({}),
    } as never).begin(2, 0);
    return store.machinesVersion;
  }

  it('accepts an ended instance of a removed machine', () => {
    expect(recheck((_, compute) => compute())).toBe(2);
  });

  it('does not blame an instance for backpressure', () => {
    expect(() =>
      recheck(() => {
        throw new Backpressure('full');
      }),
    ).toThrow(Backpressure);
  });
});

describe('the sweep of an upgrade', () => {
  const plain = createMachine({ initial: 'open', states: { open: {} } });

  it('divides the instances among entries', async () => {
    const count = 20;
    const { log, request } = setUp(5, plain, { m: plain });
    const { store } = log.instances[attachSearch]();
    for (let n = 1; n < count; n++) log.send({ type: 'look' }, 0, `${n}`);
    onTestFinished(overrideLimits({ workPerEntryMax: 1 }));
    const countOld = () =>
      [...store.table.instances()].filter(({ release }) => release === 1).length;
    log.apply({ duty: 'upgrade', release: 2 });
    expect([countOld() > 0, countOld() < count, store.upgradedFrom]).toEqual([true, true, 1]);
    await request();
    expect([countOld(), store.upgradedFrom]).toEqual([0, 0]);
  });

  it('leaves a shard that is not served, and stays open for it', async () => {
    const { log, request } = setUp(5, plain, { m: plain });
    const { store } = log.instances[attachSearch]();
    log.instances.whenServing((shard) => shard !== shardOfAddress('m/k'));
    await request();
    expect([store.get('m/k')!.release, store.upgradedFrom]).toEqual([1, 1]);
    log.instances.whenServing(() => true);
    await request();
    expect([store.get('m/k')!.release, store.upgradedFrom]).toEqual([2, 0]);
  });

  it('forgets the ended instances of a removed machine', async () => {
    const { log, request } = setUp(5, chart({}), { other: plain });
    await expect(request()).rejects.toThrow('lacks the machine m');
    log.send({ type: 'end' });
    await request();
    expect(log.instances[attachSearch]().store.instanceCount).toBe(0);
  });

  it('does not begin without the code, or if a changed instance cannot be adapted', () => {
    const { log } = setUp(5, chart({ invoke: { src: 'work' } }), {
      m: chart({ invoke: { src: 'child' } }),
    });
    expect(() => log.instances.query({ upgrade: 3, page: 0 } as never)).toThrow('deploy version 3');
    expect(() => log.apply({ duty: 'upgrade', release: 2, since: 0 })).toThrow('invokes child');
  });
});

describe('in a table with one instance on each page', () => {
  const [first, second] = [versionCodeOf(chart({})), versionCodeOf(chart({}), 2)];

  /** The log has just switched to version 2. The host runs no step unless a test says so. */
  function startUpgrader(length: number, fields: object = {}, code = [second, first]) {
    const drafted = new DraftedInstance(first);
    const all: any[] = Array.from({ length }, (_, n) => ({
      ...drafted.stored,
      address: `m/${n}`,
      version: n,
    }));
    const pagesFrom = vi.fn((n: number) => ({ instances: [all[n]], next: all[n + 1]?.version }));
    const store = {
      machinesVersion: 2,
      upgradedFrom: 1,
      work: 0,
      hasActorSystems: true,
      table: { pagesFrom, instances: () => all },
      outbox: { inboxes: { of: () => [] } },
      get: (address: string) => all[Number(address.slice(2))],
      isServed: () => true,
      ...fields,
    };
    const host = {
      position: { nextPage: 0 },
      codeVersions: new CodeVersions(code),
      getStore: () => store,
      getRoom() {},
      draftOptions: () => drafted.options(),
      nowMs: vi.fn(() => 0),
      runCheck: vi.fn(),
      runStep: vi.fn(),
      store: vi.fn(),
      fail: vi.fn(),
    };
    return { upgrader: new Upgrader(host as never), host, store, all };
  }

  it.each([
    [0, 100],
    [5, 3],
  ])('a query checks instances of %i ms each up to page %i', (ms, next) => {
    const { upgrader, host } = startUpgrader(257, { machinesVersion: 1 });
    host.nowMs.mockImplementation(() => ms * host.runCheck.mock.calls.length);
    expect(upgrader.check({ upgrade: 2, page: 0 }).next).toBe(next);
  });

  it.each([
    [{}, {}, 256, 1],
    [{}, { release: 2 }, 256, 0],
    [{}, { failure: { refusedBy: 2 } }, 256, 0],
    [{ isOverBudget: true }, {}, 1, 1],
  ])('a sweep of %j, whose last instance has %j, adapts %i of 257', (fields, last, count, from) => {
    const { upgrader, host, store, all } = startUpgrader(257, fields);
    Object.assign(all[256], last);
    upgrader.sweep();
    expect([host.store.mock.calls.length, store.upgradedFrom]).toEqual([count, from]);
    expect(store.work).toBe(count * workOf(all[0]));
  });

  it('a sweep reads nothing outside an upgrade', () => {
    const { upgrader, store } = startUpgrader(1, { upgradedFrom: 0 });
    upgrader.sweep();
    expect(store.table.pagesFrom).not.toHaveBeenCalled();
  });

  it('a server with neither old code nor stored charts stops, and fails no instance', () => {
    const { upgrader, host } = startUpgrader(1, {}, [second]);
    expect(() => upgrader.sweep()).toThrow('version 1');
    expect(host.fail).not.toHaveBeenCalled();
  });

  it('a refused instance is tried again only under other charts', () => {
    const set = chartSetOf(second);
    const { upgrader, all } = startUpgrader(2, { charts: StoredCharts.first(set, true) });
    all[0].failure = { refusedBy: 2, refusedByCharts: StoredCharts.first(set, true).deployId };
    all[1].failure = { refusedBy: 2, refusedByCharts: 'other' };
    expect([upgrader.adapt('m/0'), upgrader.adapt('m/1')]).toEqual([false, true]);
  });

  it('a dropped conversion fails only an instance whose version changes', () => {
    const machines = new Map([['m', { conversions: { 'events.pay': 2 } }]]);
    const charts = { machines, hasActiveLayout: () => false, chartOf() {} };
    const { upgrader, host, all } = startUpgrader(2, { charts });
    const pause = { inbox: [{ event: '{"type":"pay"}', release: 1 }] };
    for (const n of [0, 1]) Object.assign(all[n], { release: n + 1, pause });
    host.runStep.mockImplementation((_, compute) => compute());
    upgrader.sweep();
    expect(host.fail.mock.calls).toMatchObject([[{ release: 1 }, { reason: 'unfit' }]]);
  });

  it('the second check is full for the first 1,000 instances that have changed since', () => {
    const unfit = versionCodeOf(
      chart({ invoke: { src: 'work', input: () => JSON.parse('{') } }),
      2,
    );
    const { upgrader, host } = startUpgrader(1_002, { machinesVersion: 1 }, [unfit, first]);
    host.runStep.mockImplementation(({ address }, run) => /^m.(0|100.)$/u.test(address) && run());
    expect(() => upgrader.begin(2, 0)).toThrow('1 of m in "open" ("1000")');
  });
});

it('the reason why an instance does not fit is the message of whatever was thrown', () => {
  expect([new Error('no plan'), 'no plan'].map(reasonOf)).toEqual(['no plan', 'no plan']);
});

describe('the switch reads the code of `before`, as its check does', () => {
  /** `edited` is version 1 as the new program has it. */
  async function upgraded(first: object, second: object, edited = first) {
    const group = new InstantGroup(replicate({ m: first as never }, { create: { m: true } }));
    group.send('k', 'look');
    const startMs = group.clock.wallMs();
    const before = replicate({ m: edited as never });
    const machines = replicate({ m: second as never }, { version: 2, before });
    group.restart(machines);
    await group.clock.pass();
    const error = await group.clock.errorOf(machines.upgrade(group.connection));
    const { release, failure, timers } = group.store.get('m/k')!;
    const delaysMs = timers.map(({ dueMs }) => dueMs - startMs);
    return { refusal: error?.reason, release, failure, delaysMs };
  }
  const spawn = (id?: string) =>
    spawnChild(
      activity(() => new Promise(() => {})),
      { id, input: id ?? 'old' } as never,
    );

  it.each([{}, { added: {} }])('a computed delay changes, with the states %j', async (states) => {
    const waiting = (ms: number, more = {}) =>
      chart({ after: { wait: 'ended' } }, more).provide({ delays: { wait: () => ms } } as never);
    const result = await upgraded(waiting(5_000), waiting(9_000, states));
    expect(result).toEqual({ release: 2, delaysMs: [9_000] });
  });

  it('an unnamed child continues beside a new named one', async () => {
    const result = await upgraded(
      chart({ entry: spawn() }),
      chart({ entry: [spawn('new'), spawn()] }),
    );
    expect(result).toEqual({ release: 2, delaysMs: [] });
  });

  it('also after a deploy that only added a guard, which the log does not record', async () => {
    const waiting = (ms: number, guard?: () => boolean) =>
      chart({ after: { wait: { target: 'ended', guard } } }).provide({
        delays: { wait: () => ms },
      } as never);
    const guard = () => true;
    const result = await upgraded(waiting(5_000), waiting(9_000, guard), waiting(5_000, guard));
    expect(result).toEqual({ release: 2, delaysMs: [9_000] });
  });

  it('neither reads it if it has a reaction that was never deployed', async () => {
    const exiting = { after: { 900: 'ended' } };
    const result = await upgraded(
      chart({ entry: spawn(), after: { 900: {} } }),
      chart({ entry: [spawn('new'), spawn()], ...exiting }),
      chart({ entry: spawn(), ...exiting }),
    );
    expect(result).toEqual({ refusal: 'unfit', release: 1, delaysMs: [900] });
  });
});

describe.each(['invoke', 'spawn'])('of a named and an unnamed %s, one unnamed stays', (kind) => {
  function machinesWith(...jobs: { input: string; id?: string }[]) {
    const invoke = jobs.map((job) => ({ ...job, src: activity(() => new Promise(() => {})) }));
    const entry = invoke.map(({ src, ...job }) => spawnChild(src, job as never));
    return replicate(
      { m: chart(kind === 'invoke' ? { invoke } : { entry }) },
      { create: { m: true } },
    );
  }

  it.each([
    ['fits if the named one is removed', 'mail', 0],
    ['is refused if the named one has lost its id', 'charge', 1],
  ])('the instance %s', async (_, input, unfitCount) => {
    const group = new InstantGroup(machinesWith({ id: 'pay', input: 'charge' }, { input: 'mail' }));
    group.send('k', 'look');
    const { number, claim } = group.store.get('m/k')!.activities.find(({ id }) => id === 'pay')!;
    group.append(toStored({ kind: 'settle', number, token: claim!.token }));
    await group.clock.pass();
    group.restart(machinesWith({ input }));
    await group.clock.pass();
    expect(group.instances.deployment()!.unfit ?? []).toHaveLength(unfitCount);
  });
});
