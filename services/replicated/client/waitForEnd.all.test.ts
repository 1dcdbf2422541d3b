import { expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { replicate } from '../replicate.js';

const job = createMachine({
  initial: 'running',
  states: { running: { on: { finish: 'finished' } }, finished: { type: 'final' } },
});

it('more waits than a client has requests read once each, and leave room for a call', async () => {
  const cluster = createTestCluster({ servers: 1, stateMachine: replicate({ job }) });
  onTestFinished(() => cluster.stop());
  for (const key of ['a', 'b']) await cluster.settled(cluster.actor('job', key).start());
  await cluster.advance(100);
  const query = vi.spyOn(cluster, 'query');
  const logic = cluster.actor('job', 'a');
  const controller = new AbortController();
  const results = Array.from({ length: 5_000 }, () => logic.result());
  const aborted = logic.result({ signal: controller.signal }).catch((error: unknown) => error);
  controller.abort('enough');
  expect(await aborted).toBe('enough');
  await cluster.settled(cluster.actor('job', 'b').execute({ type: 'finish' }));
  await cluster.advance(1_000);
  await cluster.settled(logic.execute({ type: 'finish' }));
  const values = (await cluster.settled(Promise.all(results))).map(({ value }) => value);
  expect(new Set(values)).toEqual(new Set(['finished']));
  // The read of the aborted wait may or may not reach the connection.
  expect(query.mock.calls.length).toBeLessThanOrEqual(results.length + 1);
});
