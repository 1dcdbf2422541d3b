/** One application runs unchanged, and with the same types, on every kind of client. */
import { expect, expectTypeOf, it } from 'vitest';
import { setup } from 'xstate';
import { createCluster } from '../../../actors/cluster.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import type { Client } from '../clientTypes.js';
import { replicate } from '../replicate.js';
import { connect } from '../server/client/nodeConnect.js';
import { serveMachines } from '../server/nodeServeMachines.js';
import {
  localServer,
  patient,
  singleMember,
  stoppedLater,
} from '../server/testSupport/localServer.fixture.js';

const cart = setup({ types: {} as { events: { type: 'pay' } } }).createMachine({
  initial: 'open',
  states: { open: { on: { pay: 'paid' } }, paid: {} },
});
const machines = replicate({ cart }, { feeds: { cart: true }, storedAs: { cart: 'basket' } });

async function application(client: Client<typeof machines>) {
  const { snapshot } = await client.actor('cart', 'ann').execute({ type: 'pay' }, patient);
  const { instances } = await client.list({ machine: 'cart', state: 'paid' });
  const feed = client.changes({ machine: 'cart' });
  let changes: readonly unknown[] = [];
  for await (const page of feed) {
    ({ changes } = page);
    if (changes.length > 0) break;
  }
  const unknown = client.actor('unheardOf' as 'cart', 'ann').start();
  return {
    unknown: await unknown.catch((error: unknown) => error),
    snapshot,
    missing: (await client.actor('cart', 'bob').read()).matches('open'),
    instances,
    counts: await client.count(),
    changes,
  };
}

const runs: Readonly<Record<string, () => ReturnType<typeof application>>> = {
  async connect() {
    const { address } = await localServer(machines);
    return application(stoppedLater(await connect<typeof machines>(address, patient)));
  },
  async serveMachines() {
    const options = { ...(await singleMember('shop')), drainMs: 0, bootstrap: true };
    return application(stoppedLater(await serveMachines(machines, options)));
  },
  async createCluster() {
    return application(stoppedLater(await createCluster({ servers: 1, stateMachine: machines })));
  },
  createTestCluster() {
    const cluster = stoppedLater(createTestCluster({ stateMachine: machines }));
    expectTypeOf<Parameters<typeof cluster.actor>[0]>().toEqualTypeOf<'cart'>();
    return cluster.settled(application(cluster));
  },
};

it.each(Object.entries(runs))('an application gets the same results from %s', async (_, run) => {
  const results = await run();
  expect(() => Object(results.snapshot).can({ type: 'pay' })).toThrow('need the statechart');
  expect(results).toMatchObject({
    unknown: { reason: 'unknownMachine' },
    snapshot: { value: 'paid' },
    missing: false,
    instances: [{ machine: 'cart', key: 'ann', snapshot: { value: 'paid' } }],
    counts: { total: 1, byMachine: { cart: 1 } },
    changes: [{ key: 'ann', snapshot: { value: 'paid' } }],
  });
});

it('a cluster of a staged version serves calls before and after the upgrade', async () => {
  const staged = replicate({ cart }, { version: 2, before: replicate({ cart }) });
  const cluster = stoppedLater(createTestCluster({ stateMachine: staged }));
  await cluster.settled(cluster.actor('cart', 'ann').execute({ type: 'pay' }));
  await cluster.settled(staged.upgrade(cluster));
  await cluster.settled(cluster.actor('cart', 'bob').execute({ type: 'pay' }));
  expect((await cluster.settled(cluster.count({ state: 'paid' }))).total).toBe(2);
});
