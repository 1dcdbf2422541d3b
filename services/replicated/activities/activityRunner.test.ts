import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { attachSearch } from '../searchHooks.js';
import { createActivityLog } from '../testSupport/activityLog.fixture.js';
import { activity } from './activity.js';
import {
  findPendingActivity,
  idempotencyKeyOf,
  replaceActivity,
  withoutClaim,
} from './activityClaims.js';
import { ActivityRunner } from './activityRunner.js';

/** Returns a runner whose proposals are never applied, with two activities that wait. */
function setUp() {
  const logic = activity(async () => {}, { concurrency: 1 });
  const { log } = createActivityLog();
  log.adoptNewestRules();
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

it('a claimed activity waits for its concurrency limit, and needs no second claim', () => {
  const { log, claim, attempts, propose } = setUp();
  for (const number of [1, 2]) claim(number);
  expect(attempts()).toEqual(['running']);
  log.send({ type: 'cancel' }, 0, 'a');
  expect([attempts(), propose.mock.calls]).toEqual([['aborted', 'running'], []]);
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
  expect(propose.mock.lastCall![0].assignments).toEqual([{ number: 1, replaces: 7 }]);
});

it('the wait for a worker is measured until an attempt begins', () => {
  const { runner, claim, clock, heartbeat } = setUp();
  heartbeat();
  runner.reconcile();
  clock.advance(100);
  const waitsMs = [{ isOffer: true }, {}].map((fields) => {
    claim(1, { worker: 'w', ...fields });
    runner.reconcile();
    return runner.workers.longestWaitMs;
  });
  expect(waitsMs).toEqual([100, 0]);
});
