import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { eventually } from '../../../testSupport/eventually.js';
import type { Instances } from '../instances.js';
import { replicate } from '../replicate.js';
import { RollingCluster, serverIds } from '../testSupport/rollingCluster.fixture.js';
import { attachSearch } from './searchHooks.js';

it('a former leader frees the store that a snapshot replaces', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const machines = replicate({ lamp: createMachine({ on: { toggle: {} } }) });
  const hosted = new Map<string, Instances>();
  const create = (id: string) => hosted.set(id, machines(id) as unknown as Instances).get(id);
  const cluster = await RollingCluster.start(create as never);
  onTestFinished(() => cluster.stop());
  await machines.actor(cluster.connection, 'lamp', 'k').execute({ type: 'toggle' });
  const leaderId = serverIds.find((id) => cluster.server(id).status().role === 'leader')!;
  await cluster.server(leaderId).transferLeadership();
  const instances = hosted.get(leaderId)!;
  const replaced = new WeakRef(instances[attachSearch]().store);
  instances.restore([...instances.snapshot()]);
  await eventually(() => {
    collectGarbage();
    expect(replaced.deref() === undefined).toBe(true);
  });
});
