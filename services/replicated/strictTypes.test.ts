/** The compiler checks this file: each `@ts-expect-error` fails the build if its line compiles. */
import { expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { assign, createMachine, setup } from 'xstate';
import { createTestCluster } from '../../testing/cluster/createTestCluster.js';
import { type Replicated, replicate } from './replicate.js';
import type { connect } from './server/client/nodeConnect.js';
import { typedSendToInstance } from './strictTypes.js';
import { createWebClient } from './web/webClient.js';
import { createWebHandler } from './web/webHandler.js';

const stock = setup({
  types: { context: {} as { count: number }, events: {} as { type: 'reserve'; count: number } },
}).createMachine({
  context: { count: 0 },
  initial: 'selling',
  on: { reserve: { actions: assign({ count: ({ event }) => event.count }) } },
  states: { selling: { initial: 'online', states: { online: {} } }, soldOut: {} },
});

const send = typedSendToInstance<{ stock: typeof stock; cart: { type: 'buy' } }>();

const cart = setup({
  types: {
    input: {} as { article: string },
    context: {} as { article: string },
    events: {} as { type: 'buy' } | { type: 'misuse' },
  },
}).createMachine({
  context: ({ input }) => input,
  initial: 'open',
  states: { open: {} },
  on: {
    buy: {
      actions: send(
        'stock',
        ({ context }) => context.article,
        ({ context }) => ({ type: 'reserve', count: context.article.length }),
      ),
    },
    misuse: {
      actions: [
        send('cart', 'k', { type: 'buy' }),
        // @ts-expect-error There is no such machine.
        send('stok', 'k', { type: 'buy' }),
        // @ts-expect-error The event is another machine's.
        send('stock', 'k', { type: 'buy' }),
        // @ts-expect-error The event lacks a field.
        send('stock', 'k', () => ({ type: 'reserve' })),
      ],
    },
  },
});

const machines = replicate({ stock, cart }, { indexes: { stock: ['count'] } });

it('checks messages, input and states', async () => {
  const cluster = createTestCluster({ stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const ann = machines.actor(cluster, 'cart', 'ann');
  await cluster.settled(ann.start({ input: { article: 'lamp' } }));
  await cluster.settled(ann.execute({ type: 'buy' }));
  const page = machines.list(cluster, { machine: 'stock', state: 'selling.online' });
  expect((await cluster.settled(page)).instances[0]!.snapshot.context.count).toBe(4);
  const sorted = machines.list(cluster, {
    machine: 'stock',
    state: ['selling', 'soldOut'],
    range: { count: { gt: 3 } },
    orderBy: 'count',
  });
  expect((await cluster.settled(sorted)).instances).toMatchObject([{ key: 'lamp' }]);

  const withDefault = replicate({ cart }, { input: { cart: (article) => ({ article }) } });
  const untyped = replicate({ lamp: createMachine({}) });
  const optional = replicate({
    note: setup({ types: { input: {} as { text?: string } } }).createMachine({}),
  });
  const calls = () => [
    optional.actor(cluster, 'note', 'k').start(),
    machines.actor(cluster, 'stock', 'k').start(),
    withDefault.actor(cluster, 'cart', 'k').start(),
    untyped.actor(cluster, 'lamp', 'k').start(),
    // @ts-expect-error The input is missing.
    ann.start(),
    // @ts-expect-error The input is missing.
    ann.start({ id: 'a' }),
    machines.list(cluster, { state: 'open' }),
    // @ts-expect-error The field is another machine's.
    machines.list(cluster, { machine: 'stock', orderBy: 'article' }),
    // @ts-expect-error There is no such field.
    machines.count(cluster, { machine: 'stock', range: { cuont: { gt: 1 } } }),
    // @ts-expect-error There is no such operator.
    machines.count(cluster, { machine: 'stock', range: { count: { above: 1 } } }),
    // @ts-expect-error One state is another machine's.
    machines.list(cluster, { machine: 'stock', state: ['soldOut', 'open'] }),
    machines.count(cluster, { state: { selling: 'online' } }),
    untyped.list(cluster, { state: 'any' }),
    // @ts-expect-error No machine has this state.
    machines.list(cluster, { state: 'nope' }),
    // @ts-expect-error The state is another machine's.
    machines.count(cluster, { machine: 'stock', state: 'open' }),
    createWebHandler(machines, cluster, {
      authorize: ({ machine }) => expectTypeOf(machine).toEqualTypeOf<'stock' | 'cart'>(),
    }),
    // @ts-expect-error There is no such machine.
    createWebClient<typeof machines>('/').actor('stok', 'k'),
  ];
  expectTypeOf(calls).toBeFunction();
});

it('checks the context that migrate returns', () => {
  const next = setup({ types: { context: {} as { units: number } } }).createMachine({
    context: { units: 0 },
  });
  const options = { version: 2, before: machines };
  const second = replicate(
    { stock: next, cart },
    {
      ...options,
      migrate: (old) =>
        old.machine === 'stock' ? { ...old, context: { units: old.context.count } } : old,
    },
  );
  // @ts-expect-error The context of `stock` has not been converted.
  replicate({ stock: next, cart }, { ...options, migrate: (old) => old });
  // @ts-expect-error The field has the wrong type.
  replicate({ next }, { migrate: (old) => ({ ...old, context: { units: 'one' } }) });
  // `migrate` sees a renamed machine under its new name, and no machine that was removed.
  replicate(
    { stock, basket: cart },
    {
      ...options,
      storedAs: { basket: 'cart' },
      migrate: (old) => (old.machine === 'basket' ? { ...old } : old),
    },
  );
  expect(second.version).toBe(2);
});

it('checks the calls of a client that has only the types', () => {
  const withDefault = replicate({ cart }, { input: { cart: (article) => ({ article }) } });
  type ClientOf<R extends Replicated<any>> = Awaited<ReturnType<typeof connect<R>>>;
  const calls = (client: ClientOf<typeof machines>, defaulted: ClientOf<typeof withDefault>) => [
    client.actor('cart', 'k').start({ input: { article: 'lamp' } }),
    client.actor('stock', 'k').start(),
    defaulted.actor('cart', 'k').start(),
    // @ts-expect-error The input is missing.
    client.actor('cart', 'k').start(),
    client.list({ machine: 'stock', state: 'selling.online', orderBy: 'count' }),
    // @ts-expect-error The state is another machine's.
    client.list({ machine: 'stock', state: 'open' }),
    // @ts-expect-error There is no such field.
    client.count({ machine: 'stock', range: { cuont: { gt: 1 } } }),
  ];
  expectTypeOf(calls).toBeFunction();
  // `serveMachines`, `startWorker` and `findUnfitInstances` take this type.
  expectTypeOf(withDefault).toExtend<Replicated<any>>();
  expectTypeOf(machines).toExtend<Replicated<{ cart: typeof cart; stock: typeof stock }>>();
});
