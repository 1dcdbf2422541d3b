import { expect, it, onTestFinished } from 'vitest';
import { createMachine, raise } from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { replicate } from '../../replicate.js';

it('concurrent calls succeed although their results do not fit into one entry', async () => {
  onTestFinished(overrideLimits({ resultBytesPerEntryMax: 4_000 }));
  const actions = raise<any, any, any, any>(
    { type: 'remind', text: 'x'.repeat(1_000) },
    { delay: 60_000 },
  );
  const machines = replicate({ note: createMachine({ on: { add: { actions } } }) });
  const cluster = createTestCluster({ stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const add = (key: number) => machines.actor(cluster, 'note', `${key}`).execute({ type: 'add' });
  await cluster.settled(add(-1));
  const results = await cluster.settled(Promise.all(Array.from({ length: 20 }, (_, n) => add(n))));
  expect(new Set(results.map(({ index }) => index)).size).toBeLessThan(20);
});
