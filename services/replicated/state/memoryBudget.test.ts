import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { attachSearch } from '../searchHooks.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';

const counter = createMachine({
  context: { n: 0 },
  on: { add: { actions: assign({ n: ({ context }) => context.n + 1 }) } },
});

/** Returns a follower in the middle of a restore. Its limit is `factor` times its data. */
function restoringFollower(factor: number) {
  const [leader, follower] = [new InstancesLog(counter), new InstancesLog(counter)];
  for (const log of [leader, follower, leader]) log.send({ type: 'add' });
  const { instances } = follower;
  const { heldBytes: bytes, heapBytes } = instances.usage;
  const limit = { bytes: factor * bytes, heapBytes: Infinity };
  const own = { limit, used: { bytes, heapBytes }, groupCount: 1 };
  instances.memory = { usedBytes: bytes, leastFreeBytes: 0, groupCountMax: 1, own };
  const restore = instances.beginRestore();
  for (const chunk of leader.instances.snapshot()) restore.push(chunk);
  return { follower, instances, restore, bytes };
}

it('a server with room for two copies serves the old one during a restore', () => {
  expect(restoringFollower(3).follower.state()?.context).toEqual({ n: 1 });
});

it('a server without that room drops the old copy, and shows nobody an empty state', () => {
  const { follower, instances, restore, bytes } = restoringFollower(1.5);
  expect(instances[attachSearch]().store.instanceCount).toBe(0);
  expect(instances.usage.heldBytes).toBe(bytes);
  expect(() => follower.state()).toThrow('installing a snapshot');
  expect(() => instances.snapshot()).toThrow('installing a snapshot');
  const [updates, responses] = [follower.watch(), [] as object[]];
  for (const from of [{}, { after: 1 }])
    instances.watch({ machine: 'm', key: 'k', watch: true, ...from }, (it) => responses.push(it));
  expect([updates, responses]).toEqual([[], []]);
  restore.finish();
  const snapshot = { context: { n: 2 } };
  expect([updates, responses]).toMatchObject([[{ state: snapshot }], [{ snapshot }, { snapshot }]]);
});
