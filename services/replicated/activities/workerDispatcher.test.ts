import { expect, it } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { attachSearch } from '../searchHooks.js';
import { createActivityLog } from '../testSupport/activityLog.fixture.js';
import { assignActivity, findPendingActivity } from './activityClaims.js';
import { WorkerDispatcher } from './workerDispatcher.js';

/** Starts a leader's dispatcher on the state of `log`. Its assignments apply at once. */
function lead({ instances }: ReturnType<typeof createActivityLog>['log'], leaseMs: number) {
  const [{ store }, clock] = [instances[attachSearch](), new ManualClock()];
  const propose = ({ assignments }: any) =>
    assignActivity(store, assignments[0], { term: 1, index: 9, at: 0 });
  const leaderContext = { term: 1, clock, propose };
  const options = { leaderContext, getStore: () => store, getLogTimeMs: () => 0 };
  const dispatcher = new WorkerDispatcher({ ...options, knownWorkers: new Map() }, () => {});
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
