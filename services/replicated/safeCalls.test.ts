/** The rules that keep an early, late or repeated call from being lost or applied twice. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createActor, createMachine } from 'xstate';
import { createTestCluster } from '../../testing/cluster/createTestCluster.js';
import { slow } from '../../testSupport/sampling.js';
import { actorAdmin } from './admin/createActorAdmin.js';
import { findUnfitInstances } from './admin/findUnfitInstances.js';
import { replicate } from './replicate.js';
import { sendToInstance } from './step/messages/sendToInstance.js';
import { atLevel } from './testSupport/atLevel.fixture.js';

const [hourMs, dayMs] = [3_600_000, 86_400_000];

const order = createMachine({
  initial: 'open',
  states: {
    open: { on: { pay: 'paid' } },
    paid: { on: { ship: 'shipped' } },
    shipped: { type: 'final' },
  },
});
const wallet = createMachine({
  context: { cents: 0, bounces: [] as string[] },
  on: {
    credit: { actions: assign({ cents: ({ context, event }) => context.cents + event.cents }) },
    order: { actions: sendToInstance('order', '7', { type: 'pay' }) },
    '@undelivered': {
      actions: assign({ bounces: ({ context, event }) => [...context.bounces, event.reason] }),
    },
  },
});

const courier = createMachine({ entry: sendToInstance('order', '7', { type: 'pay' }) });

function open(level?: number) {
  const machines = replicate({ order, wallet, courier });
  const stateMachine = level === undefined ? machines : atLevel(level, machines);
  const cluster = createTestCluster({ servers: 1, seed: 1, stateMachine });
  onTestFinished(() => cluster.stop());
  const warnings: string[] = [];
  cluster.events$.subscribe((event) => {
    if (event.type === 'instanceNotCreated') warnings.push(`${event.machine} ${event.reason}`);
  });
  const seven = machines.actor(cluster, 'order', '7');
  const ann = machines.actor(cluster, 'wallet', 'ann');
  /** Returns the reason of a call's rejection, or `ok`. */
  const outcomeOf = (call: Promise<unknown>): Promise<string> =>
    cluster.settled(
      call.then(
        () => 'ok',
        (error) => error.reason,
      ),
    );
  const finish = async (): Promise<void> => {
    await cluster.settled(seven.start({ id: 'import' }));
    for (const type of ['pay', 'ship'])
      await cluster.settled(seven.execute({ type }, { id: type }));
    await cluster.advance(2 * hourMs);
  };
  const context = async () => (await cluster.settled(ann.read())).context;
  return { machines, cluster, seven, ann, warnings, outcomeOf, finish, context };
}

describe('the key of a removed workflow', () => {
  it('rejects new calls and messages, and repeats old calls without a state', async () => {
    const { cluster, seven, ann, warnings, outcomeOf, finish, context } = open();
    await finish();
    for (const call of [
      () => seven.start(),
      () => seven.read(),
      () => seven.execute({ type: 'pay' }),
    ])
      expect(await outcomeOf(call())).toBe('ended');
    const repeats = [seven.start({ id: 'import' }), seven.execute({ type: 'pay' }, { id: 'pay' })];
    for (const { snapshot } of await cluster.settled(Promise.all(repeats)))
      expect(snapshot).toBeUndefined();
    for (let n = 0; n < 2; n++) await cluster.settled(ann.execute({ type: 'order' }));
    expect([(await context()).bounces, warnings]).toEqual([['final', 'final'], ['order ended']]);
  });

  it('is free after `forget`, but not for the id of the earlier start', async () => {
    const { cluster, seven, outcomeOf, finish } = open();
    await finish();
    await cluster.settled(seven.forget());
    expect(await outcomeOf(seven.start({ id: 'import' }))).toBe('idReused');
    expect(await cluster.settled(seven.start())).toMatchObject({ created: true });
  });

  it('is free a week after the removal', slow, async () => {
    const { cluster, seven, outcomeOf, finish } = open();
    await finish();
    await cluster.advance(7 * dayMs - 2 * hourMs);
    expect(await outcomeOf(seven.start())).toBe('ended');
    await cluster.advance(2 * hourMs);
    expect(await outcomeOf(seven.start())).toBe('ok');
  });
});

it('no event, message or read stands in for the start of a workflow', async () => {
  const { cluster, seven, ann, warnings, outcomeOf, context } = open();
  const early = cluster.settled(seven.execute({ type: 'pay' }, { id: 'pay' }));
  await expect(early).rejects.toThrow('call it first, or set create: { order: true }');
  expect([await outcomeOf(seven.read()), warnings]).toEqual(['missing', []]);
  await cluster.settled(ann.execute({ type: 'order' }));
  expect([(await context()).bounces, warnings]).toEqual([['missing'], ['order missing']]);
  await cluster.settled(seven.start());
  const { snapshot } = await cluster.settled(seven.execute({ type: 'pay' }, { id: 'pay' }));
  expect(snapshot?.value).toBe('paid');
});

it('the watcher of a missing instance shows what `read` returns, and nothing before', async () => {
  const { cluster, seven, ann } = open();
  const watchers = [createActor(seven).start(), createActor(ann).start()];
  const states = () => watchers.map((it) => it.getSnapshot()).map((it) => [it.value, it.context]);
  expect(states()).toEqual([
    [{}, {}],
    [{}, {}],
  ]);
  await cluster.advance(5_000);
  expect(states()).toEqual([
    [{}, {}],
    [{}, { cents: 0, bounces: [] }],
  ]);
  for (const watcher of watchers) watcher.stop();
});

it('an early message that its sender does not take back waits for an operator', async () => {
  const { machines, cluster, seven } = open();
  await cluster.settled(machines.actor(cluster, 'courier', 'bob').start());
  await cluster.settled(seven.start());
  const { snapshot } = await cluster.settled(seven.retry({ messages: true }));
  expect(snapshot.value).toBe('paid');
});

it.each([{}, { rejectUnhandled: false }])(
  'an event that came too early with %j is applied when it is repeated',
  async (options) => {
    const { cluster, seven, outcomeOf } = open();
    await cluster.settled(seven.start());
    const early = await outcomeOf(seven.execute({ type: 'ship' }, { id: 'ship', ...options }));
    expect(early).toBe('rejectUnhandled' in options ? 'ok' : 'unhandled');
    await cluster.settled(seven.execute({ type: 'pay' }));
    const { snapshot } = await cluster.settled(seven.execute({ type: 'ship' }, { id: 'ship' }));
    expect(snapshot?.value).toBe('shipped');
  },
);

it('an id belongs to one event, whatever the order of its fields', async () => {
  const { cluster, ann, outcomeOf, context } = open();
  await cluster.settled(ann.execute({ type: 'credit', cents: 5 }, { id: 'i' }));
  await expect(
    cluster.settled(ann.execute({ type: 'credit', cents: 6 }, { id: 'i' })),
  ).rejects.toMatchObject({ reason: 'idReused', message: expect.stringContaining('taken effect') });
  expect(await outcomeOf(ann.start({ id: 'i' }))).toBe('ok');
  expect(await outcomeOf(ann.execute({ cents: 5, type: 'credit' }, { id: 'i' }))).toBe('ok');
  expect(await outcomeOf(ann.execute({ type: 'order' }, { id: 'i' }))).toBe('idReused');
  expect((await context()).cents).toBe(5);
});

it('the check of a deploy names a machine that becomes a workflow', async () => {
  const { cluster, ann } = open();
  await cluster.settled(ann.start());
  const check = async (options?: object) => {
    const next = replicate({ order, wallet: order, courier }, options);
    return (await cluster.settled(findUnfitInstances(next, actorAdmin(cluster)))).newWorkflows;
  };
  expect([await check(), await check({ create: { wallet: true } })]).toEqual([
    ['wallet'],
    undefined,
  ]);
});

it('a group of feature level 9 has none of these rules', async () => {
  const { cluster, seven, outcomeOf, finish } = open(9);
  expect(await outcomeOf(seven.execute({ type: 'ship' }, { id: 'early' }))).toBe('ok');
  expect(await outcomeOf(seven.execute({ type: 'pay' }, { id: 'early' }))).toBe('ok');
  await finish();
  expect(await cluster.settled(seven.start())).toMatchObject({ created: true });
});
