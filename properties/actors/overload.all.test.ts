import { expect, it } from 'vitest';
import { playOverload } from '../testSupport/searches/embeddedServers/overloadSearch.js';

const calm = {
  stepMs: 20,
  clientCount: 1,
  keyCount: 40,
  timeoutMs: undefined,
  hasFaults: false,
  hasDrift: false,
  startsCheap: false,
};

it('a router refuses calls once its queue is full', async () => {
  expect(await playOverload(1, { ...calm, caller: 'routed', load: 5 })).toBeUndefined();
});

for (const caller of ['sessionless', 'direct', 'routed'] as const)
  it(`a ${caller} caller gets through a burst, and survives overload`, async () => {
    for (const load of ['burst', 'pages', 2] as const)
      for (const keyCount of [1, 40])
        expect(await playOverload(2, { ...calm, caller, load, keyCount })).toBeUndefined();
  });

it('the pipelines of several servers take turns, and outlast the default timeout', async () => {
  const load = { ...calm, caller: 'sessionless', load: 'burst', clientCount: 3 } as const;
  for (const seed of [1, 2]) expect(await playOverload(seed, load)).toBeUndefined();
});

it('a transfer under a backlog keeps the order of a session', async () => {
  for (const seed of [1, 2, 3])
    expect(await playOverload(seed, { ...calm, caller: 'direct', load: 'burst' })).toBeUndefined();
});

it('a burst of long batches succeeds if it fits into its timeout', async () => {
  const burst = { ...calm, caller: 'direct', load: 'burst', keyCount: 999 } as const;
  for (const stepMs of [13, 20])
    expect(await playOverload(2, { ...burst, stepMs })).toBeUndefined();
});

it('a router survives slow steps that follow cheap ones', async () => {
  const load = { ...calm, caller: 'routed', load: 5, keyCount: 999, timeoutMs: 3_000 } as const;
  expect(await playOverload(3, { ...load, startsCheap: true })).toBeUndefined();
});

it('a router ends its calls although lost responses stall it again and again', async () => {
  const load = { ...calm, caller: 'routed', load: 5, keyCount: 1, stepMs: 13 } as const;
  expect(
    await playOverload(668837105, { ...load, hasFaults: true, hasDrift: true }),
  ).toBeUndefined();
});
