import { expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { Releases } from '../machineVersions.js';
import { MigrationTimeout } from '../sandbox/timeLimit.js';
import { newestRules } from '../semanticsVersions.js';
import { InstanceStore } from '../state/instanceStore.js';
import { StoredCharts } from '../state/storedCharts.js';
import { releaseOf } from '../testSupport/drafts.fixture.js';
import { Deployment } from './deployment.js';
import { FitCheck } from './fitCheck.js';
import { Rollout } from './rollout.js';
import { chartSetOf } from './skeleton.js';

/** Returns a leader whose charts differ from the active ones, which are of version 1. */
function setUp(release: number, peer: object | undefined, hasUnfit = false) {
  const [store, clock] = [new InstanceStore(), new ManualClock()];
  const charts = StoredCharts.first(chartSetOf(releaseOf(createMachine({ id: 'old' }))), true);
  Object.assign(store, { release, rules: newestRules, charts });
  const releases = new Releases([releaseOf(createMachine({ id: 'new' }))]);
  const servers = new Map([
    ['s1', { deployed: 1 }],
    ['s2', peer],
  ]);
  const log = {
    clock,
    term: () => 1,
    handOver: vi.fn(),
    pollVersions: (done: (all: unknown) => void) => done(servers),
  };
  const deployment = new Deployment({
    log,
    releases,
    getStore: () => store,
    onUnfit: () => {},
    getOwnMemory: () => undefined,
    isReplaying: () => true,
    checkInstance: () => {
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
  const { id } = chartSetOf(releaseOf(createMachine({ id: 'new' })));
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

it('a check of the instances ends at the first timeout, until that instance is removed', () => {
  const instances = ['m/a', 'm/b'].map((address) => ({ address, version: 1 }));
  const store = {
    version: 1,
    receipts: {},
    get: (address: string) => instances.find((it) => it.address === address),
    table: { pagesFrom: () => ({ instances }) },
  } as never;
  const clock = new ManualClock();
  const tryInstance = () => {
    throw new MigrationTimeout(1);
  };
  const check = new FitCheck({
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

it('an automatic upgrade is proposed after the last page is checked', () => {
  const [clock, calls] = [new ManualClock(), [] as unknown[]];
  const machine = createMachine({});
  const rollout = new Rollout({
    leaderContext: {
      clock,
      propose: (command: unknown) => calls.push(command),
      pollVersions: (done: (all: unknown) => void) => done(new Map([['s1', { deployed: 2 }]])),
    } as never,
    releases: new Releases([{ ...releaseOf(machine, 2), autoUpgrade: true }, releaseOf(machine)]),
    getStore: () => ({ release: 1, isBounded: true, upgradedFrom: 0, version: 7 }) as never,
    check: ({ page }) => {
      calls.push(page);
      return { unfit: {}, version: 8, ...(page === 0 && { next: 5 }) };
    },
  });
  clock.advance(1);
  rollout.stop();
  expect(calls).toEqual([0, 5, { kind: 'upgrade', release: 2, since: 7 }]);
});
