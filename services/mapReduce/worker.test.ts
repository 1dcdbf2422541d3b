import { afterEach, beforeEach, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { type Cluster, createCluster } from '../../actors/cluster.js';
import { jobProgress, leftOut } from './job/jobProgress.js';
import { jobAt, mapReduceMachines } from './mapReduceMachines.js';
import { examplePlan } from './testSupport/examplePlan.fixture.js';
import { waitForState, workOn, workOnce } from './worker.js';

let cluster: Cluster<any, any, any, any>;
beforeEach(async () => {
  cluster = await createCluster({ servers: 1, stateMachine: mapReduceMachines });
});
afterEach(() => cluster.stop());

it('truncates a failure reason that is too long for a command', async () => {
  const job = jobAt(cluster, 'one');
  await job.execute({ type: 'submit', plan: examplePlan({ files: 1, attemptsMax: 1 }) });
  const perform = () => Promise.reject(new Error('x'.repeat(9_000_000)));
  const end = await workOn({ job, worker: 'w', perform });
  expect(end?.value).toBe('failed');
  expect(end?.context.failure).toMatch(/: x{500}$/u);
});

it('goes on after its report was superseded', async () => {
  const job = jobAt(cluster, 'one');
  await job.execute({ type: 'submit', plan: examplePlan({ files: 2 }) });
  const { value, context } = (await workOnce({
    job,
    worker: 'w',
    perform: async ({ token }) => {
      await job.execute({ type: 'report', token });
    },
  }))!;
  expect([value, context.doneCount]).toEqual(['mapping', 1]);
});

it('shows a waiting job for a watcher that has no state yet', () => {
  const snapshot = createActor(jobAt(cluster, 'one')).getSnapshot();
  expect(jobProgress(snapshot, 0)).toMatchObject({ state: 'waiting', inputBytes: 0 });
  expect(leftOut(snapshot.context)).toEqual([]);
});

it('does not wait once the signal has aborted', async () => {
  const signal = AbortSignal.abort();
  await waitForState(jobAt(cluster, 'one'), () => false, { signal, ms: 2 ** 31 - 1 });
  expect(
    await workOn({ job: jobAt(cluster, 'one'), worker: 'w', perform, signal }),
  ).toBeUndefined();
});

function perform(): Promise<void> {
  return Promise.reject(new Error('there is nothing to do'));
}
