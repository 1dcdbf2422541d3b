import { afterEach, beforeEach, expect, it } from 'vitest';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { systemClock } from '../../../actors/time/clock.js';
import { jobAt, mapReduceMachines } from '../mapReduceMachines.js';
import { examplePlan } from './examplePlan.fixture.js';
import type { JobEvent } from './jobContext.js';
import { JobEnds } from './jobEnds.js';

let cluster: Cluster<any, any, any, any>;
beforeEach(async () => {
  cluster = await createCluster({ servers: 1, stateMachine: mapReduceMachines });
});
afterEach(() => cluster.stop());

it('notifies listeners one second after a job ends, unless they have unsubscribed', async () => {
  const job = jobAt(cluster, 'one');
  /** The delay of the pending timer, in ms. */
  let waited: number | undefined;
  let pass = (): void => {};
  const clock = {
    ...systemClock(),
    schedule(ms: number, run: () => void) {
      [waited, pass] = [ms, run];
      return () => {
        waited = undefined;
      };
    },
  };
  const ends = new JobEnds(cluster, clock);
  const heard: string[] = [];
  const listen = (name: string) => ends.listen('one', () => heard.push(name));
  const [stopFirst, stopSecond] = [listen('first'), listen('second')];
  /** Sends an event, and returns the pending timer's delay once the watcher has seen it. */
  const after = async (event: JobEvent): Promise<number | undefined> => {
    await job.execute(event);
    await new Promise((resolve) => setImmediate(resolve));
    return waited;
  };
  expect(await after({ type: 'submit', plan: examplePlan() })).toBeUndefined();
  expect(await after({ type: 'ask', worker: 'w' })).toBeUndefined();
  expect(await after({ type: 'cancel' })).toBe(1_000);
  stopFirst();
  expect(waited).toBe(1_000);
  pass();
  expect(heard).toEqual(['second']);
  stopSecond();
  expect(waited).toBeUndefined();
});
