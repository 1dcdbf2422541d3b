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

it('who is at a job that is over hears it a second later, unless gone by then', async () => {
  const job = jobAt(cluster, 'one');
  /** How long is waited for what at the moment, ms. */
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
  /** What is waited for once the watch has seen what this event does. */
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
