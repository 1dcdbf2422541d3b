import { expect, it } from 'vitest';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { ClusterRun, type Step } from '../../evidence/searches/cluster/clusterRun.js';
import type { OverloadOptions } from '../../evidence/searches/cluster/workloads/overload/lastingOverload.js';

const usual = {
  stepMs: 20,
  clientCount: 1,
  keyCount: 40,
  timeoutMs: undefined,
  clockSpeed: 1,
  startsCheap: false,
};

async function play(options: Partial<OverloadOptions>, servers = 1, faults: Step[] = []) {
  const step: Step = { workload: 'lastingOverload', seed: 1, options: { ...usual, ...options } };
  const load = [step, ...faults].map((command) => ({ at: 0, client: 0, command }));
  const schedule = { ...benignGroups(['main'], servers, 0), load };
  return (await new ClusterRun({ schedule, seed: 1 }).play()).violations[0];
}

it('a router refuses calls once its queue is full', async () => {
  expect(await play({ caller: 'routed', load: 5 })).toBeUndefined();
});

for (const caller of ['sessionless', 'direct', 'routed'] as const)
  it(`a ${caller} caller gets through a burst, and survives overload`, async () => {
    for (const load of ['burst', 'pages', 2] as const)
      for (const keyCount of [1, 40])
        expect(await play({ caller, load, keyCount })).toBeUndefined();
  });

it('the pipelines of several servers take turns, and outlast the default timeout', async () => {
  expect(await play({ caller: 'sessionless', load: 'burst', clientCount: 3 }, 3)).toBeUndefined();
});

it('a transfer under a backlog keeps the order of a session', async () => {
  for (const clientCount of [1, 3])
    expect(await play({ caller: 'direct', load: 'burst', clientCount }, 3)).toBeUndefined();
});

it('a burst of long batches succeeds if it fits into its timeout', async () => {
  for (const stepMs of [13, 20])
    expect(await play({ caller: 'direct', load: 'burst', keyCount: 300, stepMs })).toBeUndefined();
});

it('a router survives slow steps that follow cheap ones', async () => {
  const load = { caller: 'routed', load: 5, keyCount: 300, timeoutMs: 3_000 } as const;
  expect(await play({ ...load, startsCheap: true }, 3)).toBeUndefined();
});

it('a router ends its calls although lost responses stall it again and again', async () => {
  const load = { caller: 'routed', load: 5, keyCount: 1, stepMs: 13 } as const;
  expect(await play(load, 1, [{ fault: 'lostResponses', ms: 60_000, seed: 1 }])).toBeUndefined();
});
