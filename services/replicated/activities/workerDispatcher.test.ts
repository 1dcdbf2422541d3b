import { expect, it } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { attachSearch } from '../searchHooks.js';
import { createActivityLog } from '../testSupport/activityLog.fixture.js';
import {
  assignActivity,
  beginAttempt,
  findPendingActivity,
  replaceActivity,
} from './activityClaims.js';
import { WorkerDispatcher } from './workerDispatcher.js';

const host = { onWorkersChanged: () => {}, interruptionsMaxOf: () => 5 };

/** Starts a leader's dispatcher on the state of `log`. Its assignments apply at once. */
function lead({ instances }: ReturnType<typeof createActivityLog>['log'], leaseMs: number) {
  const [{ store }, clock] = [instances[attachSearch](), new ManualClock()];
  const propose = ({ assignments }: any, done?: (isApplied: boolean) => void) => {
    for (const each of assignments) assignActivity(store, each, { term: 1, index: 9, at: 0 });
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
  first.adoptNewestRules().send({ type: 'pay' });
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
  log.adoptNewestRules();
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
  expect([beginAttempt(store, pending()), beginAttempt(store, pending())]).toEqual([true, true]);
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
  expect([beginAttempt(store, pending()), pending().activity.claim]).toEqual([false, undefined]);
});
