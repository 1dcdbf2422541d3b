/** Sends late and repeated requests to programs of the manual and the examples, in virtual time. */
import { fileURLToPath } from 'node:url';
import { createJiti } from 'jiti';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as xstate from 'xstate';
import { type Replicated, replicate } from '../../services/replicated/replicate.js';
import { activity } from '../../services/replicated/step/activity.js';
import { at } from '../../services/replicated/step/deadline.js';
import { ask } from '../../services/replicated/step/messages/ask.js';
import { reply } from '../../services/replicated/step/messages/reply.js';
import { sendToInstance } from '../../services/replicated/step/messages/sendToInstance.js';
import { createTestCluster } from '../../testing/cluster/createTestCluster.js';
import { documentBlocks } from './documentBlocks.fixture.js';

interface MachinesModule {
  readonly machines: Replicated<any>;
}

const nightMs = 20 * 3_600_000;
const raftchart = { activity, ask, at, replicate, reply, sendToInstance };
const virtualModules = { raftchart, xstate };
const loaderOptions = { virtualModules, fsCache: false, moduleCache: false };
const versionsOf = (name: string, pageName = 'docs/tutorial.md'): readonly string[] =>
  documentBlocks().flatMap(({ page, file, text }) =>
    page === pageName && file === name ? [text] : [],
  );

async function run(source: string, modules: object = {}): Promise<unknown> {
  const options = { ...loaderOptions, virtualModules: { ...virtualModules, ...modules } };
  return createJiti(import.meta.url, options).evalModule(source, {
    filename: fileURLToPath(new URL('block.ts', import.meta.url)),
    async: true,
  });
}

it.each([0, 1])(
  'the checkout of shop %i is safe to repeat, at once and the next morning',
  async (number) => {
    const { machines } = (await run(versionsOf('shop.js')[number]!)) as MachinesModule;
    const cluster = createTestCluster({ stateMachine: machines });
    const log = vi.spyOn(console, 'log').mockImplementation(() => {});
    onTestFinished(() => log.mockRestore());
    onTestFinished(() => cluster.stop());
    const client = { actor: machines.actor.bind(machines, cluster), stop() {} };
    const source = versionsOf('checkout.js')[0]!.replace('process.argv.slice(2)', "['1', '500']");
    const checkout = () =>
      cluster.settled(run(source, { 'raftchart/client': { connect: () => client } }), nightMs);

    await checkout();
    const result = log.mock.lastCall!;
    expect(result.slice(0, 2)).toEqual(['1', 'paid']);
    log.mockClear();
    await checkout();
    await cluster.advance(nightMs);
    await expect(checkout()).rejects.toMatchObject({ reason: 'ended' });
    // A second charge would print a line too.
    expect(log.mock.calls).toEqual([result]);
  },
);

it('a cancelled invoice is not created again the next morning', async () => {
  const file = fileURLToPath(new URL('../../examples/billing/machines.ts', import.meta.url));
  const { machines } = await createJiti(import.meta.url, loaderOptions).import<MachinesModule>(
    file,
  );
  const cluster = createTestCluster({ stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const invoice = machines.actor(cluster, 'invoice', '7');
  const input = { customer: 'ann', title: 'tea', cents: 500 };
  await cluster.settled(invoice.start({ input }));
  await cluster.settled(invoice.execute({ type: 'cancel' }));
  await cluster.advance(nightMs);
  await expect(cluster.settled(invoice.start({ input }))).rejects.toMatchObject({
    reason: 'ended',
  });
});

it('the guide to messages sells its lamp once, however late the next buyer comes', async () => {
  const [source] = versionsOf('machines.js', 'docs/2-guides/actors/messages.md');
  const { machines } = (await run(source!)) as MachinesModule;
  const cluster = createTestCluster({ stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const results: unknown[] = [];
  for (const days of [0, 1, 30]) {
    await cluster.advance(days * 86_400_000);
    const cart = machines.actor(cluster, 'cart', `after ${days} days`);
    await cluster.settled(cart.start());
    results.push((await cluster.settled(cart.result())).value);
  }
  expect(results).toEqual(['bought', 'soldOut', 'soldOut']);
});
