import { expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { assignActivity, findPendingActivity } from '../../log/applying/activityClaims.js';
import { activity } from '../../step/activity.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { emptyStore, putActivity, scriptedLeader } from '../../testSupport/stores.fixture.js';
import { attachSearch } from '../searchHooks.js';
import type { OfferedAttempt } from './activityRun.js';
import { ActivityRunner } from './activityRunner.js';
import { ServerWorker } from './serverWorker.js';

const entry = { term: 1, index: 20, at: 0 };

/** Returns a leader that runs one attempt, and its worker. */
function setUp() {
  const [store, leader, logic] = [emptyStore(), scriptedLeader(), activity(async () => {})];
  const [{ clock, leaderContext }, attempts] = [leader, [] as OfferedAttempt[]];
  const [port, knowsLeader] = [{ execute: vi.fn() }, vi.fn(() => true)];
  const worker = new ServerWorker({ worker: 's1', leaseMs: 2_000, clock, port, knowsLeader });
  putActivity(store, 1, { claim: { term: 1, token: 7 } });
  const runner = new ActivityRunner({
    leaderContext,
    getStore: () => store,
    getLogTimeMs: () => 0,
    knownWorkers: new Map(),
    logicOf: () => logic,
    hasCode: () => true,
    replacesWorkers: false,
    isDraining: () => false,
    onAttemptEnded: () => {},
    intercept: (attempt) => attempts.push(attempt) > 0,
  });
  clock.settle();
  const applyAssignment = (): void => {
    runner.workers.onHeartbeat(leader.end());
    assignActivity(store, leader.end().assignments[0], entry);
    worker.reconcile(store);
  };
  const handOver = (): void => {
    expect(runner.drain(worker)).toBe(false);
    applyAssignment();
    runner.reconcile();
    expect(runner.drain(worker)).toBe(true);
    runner.stop();
  };
  const steps = { applyAssignment, handOver };
  return {
    ...leader,
    ...steps,
    store,
    runner,
    worker,
    ...port,
    knowsLeader,
    attempt: attempts[0]!,
  };
}

it('an attempt outlives the leadership, and reports under its original token', () => {
  const { handOver, attempt, clock, execute } = setUp();
  handOver();
  attempt.done({ output: 'paid' });
  clock.settle();
  expect(execute.mock.lastCall![0]).toMatchObject({ number: 1, token: 7, output: 'paid' });
});

it('an outcome that the former leader could not log goes to its successor', () => {
  const { runner, worker, applyAssignment, attempt, clock, end, execute } = setUp();
  runner.drain(worker);
  applyAssignment();
  attempt.done({ output: 'paid' });
  runner.reconcile();
  runner.stop();
  end(false);
  clock.advance(200);
  expect(execute.mock.lastCall![0]).toMatchObject({ output: 'paid' });
});

it('a server gives up once it has known no leader for a whole lease', () => {
  const [{ handOver, attempt, clock, knowsLeader, worker }, onLeft] = [setUp(), vi.fn()];
  handOver();
  clock.advance(4_000);
  knowsLeader.mockReturnValue(false);
  clock.advance(1_999);
  expect(worker.isBusy).toBe(true);
  clock.advance(2);
  worker.leave(onLeft);
  expect([attempt.call.signal.reason.code, clock.timers]).toEqual(['ACTIVITY_REASSIGNED', 0]);
  expect(onLeft).toHaveBeenCalledOnce();
});

it('a claim that arrives after the loss of leadership is given back', () => {
  const { runner, worker, applyAssignment, execute } = setUp();
  runner.drain(worker);
  runner.stop();
  applyAssignment();
  expect(worker.isBusy).toBe(false);
  worker.leave(() => {});
  expect(execute.mock.lastCall![0]).toMatchObject({ worker: 's1', hasLeft: true });
});

it('a worker sends no heartbeat once its last attempt has ended', () => {
  const { handOver, worker, clock, execute } = setUp();
  handOver();
  worker.reconcile(emptyStore());
  clock.advance(2_000);
  expect([execute.mock.calls, clock.timers]).toEqual([[], 0]);
});

it('a busy worker releases a claim for which it has no run', () => {
  const { handOver, store, clock, execute } = setUp();
  handOver();
  putActivity(store, 2, { claim: { term: 1, token: 8, worker: 's1', isServer: true } });
  clock.advance(1_000);
  expect(execute.mock.lastCall![0].assignments).toEqual([{ number: 2, replaces: 8 }]);
});

it('a leader claims nothing between a drain and the failure of its transfer', () => {
  const { runner, worker, applyAssignment, store, pending } = setUp();
  runner.drain(worker);
  applyAssignment();
  putActivity(store, 2);
  runner.reconcile();
  expect(pending).toEqual([]);
  runner.resume();
  expect(pending).toEqual([{ kind: 'claim', numbers: [2] }]);
});

it('a drain waits for the steps in the log that have claimed an activity', () => {
  const { runner, worker, pending } = setUp();
  runner.reserve(putActivity(emptyStore(), 2), 1);
  runner.drain(undefined);
  expect(runner.drain(worker)).toBe(false);
  expect(pending).toEqual([{ kind: 'assign', assignments: [] }]);
});

it.each([
  [8, 1],
  [9, 7],
])('at feature level %i, the assignment to a server leaves the token %i', (level, token) => {
  const log = new InstancesLog(createMachine({}));
  const store = Object.assign(log.instances[attachSearch]().store, { semanticsLevel: level });
  putActivity(store, 1, { claim: { term: 1, token: 7 } });
  const assignment = { number: 1, replaces: 7, worker: 's', leaseMs: 1, isServer: true };
  log.apply({ duty: 'assign', assignments: [assignment] });
  expect(findPendingActivity(store, 1)!.activity.claim!.token).toBe(token);
});
