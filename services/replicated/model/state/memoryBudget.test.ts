import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { attachSearch } from '../../leader/searchHooks.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { emptyStore } from '../../testSupport/stores.fixture.js';
import { fitIntoBudget, fitsBeside } from './memoryBudget.js';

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

const memory = {
  limit: { bytes: 12_800, heapBytes: 6_400 },
  used: { bytes: 12_000, heapBytes: 6_000 },
  groupCount: 2,
};

it.each([
  [400, 200, true],
  [401, 200, false],
  [400, 201, false],
])('a copy of %i bytes, %i on the heap, fits for each group: %s', (bytes, heapBytes, fits) => {
  expect(fitsBeside({ bytes, heldBytes: bytes, heapBytes }, memory)).toBe(fits);
});

it('histories give way to the budget, and recent states get their share after a restore', () => {
  const store = emptyStore();
  store.histories.set('m/k', 'line\n');
  store.idle.lengthMax = 0;
  fitIntoBudget(store, memory, emptyStore());
  expect([store.histories.length, store.idle.lengthMax]).toEqual([0, 0]);
  fitIntoBudget(store, memory);
  expect(store.idle.lengthMax).toBe(50);
});
