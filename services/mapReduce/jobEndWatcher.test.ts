import { afterEach, beforeEach, expect, it } from 'vitest';
import { type Cluster, createCluster } from '../../actors/cluster.js';
import { systemClock } from '../../actors/time/clock.js';
import type { JobEvent } from './job/jobContext.js';
import { JobEndWatcher } from './jobEndWatcher.js';
import { jobAt, mapReduceMachines } from './mapReduceMachines.js';
import { examplePlan } from './testSupport/examplePlan.fixture.js';

let cluster: Cluster<any, any, any, any>;
beforeEach(async () => {
  cluster = await createCluster({ servers: 1, stateMachine: mapReduceMachines });
});
afterEach(() => cluster.stop());

it('notifies listeners one second after a job ends, unless they have unsubscribed', async () => {
  const job = jobAt(cluster, 'one');
  /** The delay of the pending timer, in ms. */
  let timerMs: number | undefined;
  let fireTimer = (): void => {};
  const clock = {
    ...systemClock(),
    schedule(ms: number, run: () => void) {
      [timerMs, fireTimer] = [ms, run];
      return () => {
        timerMs = undefined;
      };
    },
  };
  const watcher = new JobEndWatcher(cluster, clock);
  const notified: string[] = [];
  const listen = (name: string) => watcher.listen('one', () => notified.push(name));
  const [stopFirst, stopSecond] = [listen('first'), listen('second')];
  /** Sends an event, and returns the pending timer's delay once the watcher has seen it. */
  const timerAfter = async (event: JobEvent): Promise<number | undefined> => {
    await job.execute(event);
    await new Promise((resolve) => setImmediate(resolve));
    return timerMs;
  };
  expect(await timerAfter({ type: 'submit', plan: examplePlan() })).toBeUndefined();
  expect(await timerAfter({ type: 'ask', worker: 'w' })).toBeUndefined();
  expect(await timerAfter({ type: 'cancel' })).toBe(1_000);
  stopFirst();
  expect(timerMs).toBe(1_000);
  fireTimer();
  expect(notified).toEqual(['second']);
  stopSecond();
  expect(timerMs).toBeUndefined();
});
