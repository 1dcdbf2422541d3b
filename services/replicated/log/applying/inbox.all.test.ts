import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createMachine, enqueueActions, raise } from 'xstate';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { instance } from '../../step/messages/instanceLogic.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';

const name = { machine: 'desk', key: 'k' };

/**
 * The event `plan` makes the desk get something every 100 ms, by turns from a timer and from a
 * child. Each is numbered by its time.
 */
function start(level?: number) {
  const world = { broken: new Set<unknown>(), attempts: 0 };
  const note: any = assign(({ context, event }: any) => {
    const n = event.n ?? event.output ?? event.reason;
    if (world.broken.has(n)) throw new Error('broken');
    return { seen: [...context.seen, n] };
  });
  const plan = enqueueActions(({ enqueue, event }: any) => {
    for (let n = 1; n <= event.count; n++) {
      if (n % 2 === 1) enqueue.raise({ type: 'note', n }, { delay: 100 * n });
      else enqueue.spawnChild('child', { id: `c${n}`, input: n });
    }
  });
  const work = activity(async () => {
    world.attempts++;
    throw new Error('down');
  });
  const actors = { child: instance('child'), work };
  const desk = createMachine(
    {
      context: { seen: [] },
      initial: 'open',
      states: {
        open: { on: { work: 'working', close: 'closed' } },
        working: { invoke: { src: 'work' }, after: { 1_000: 'open' } },
        closed: { type: 'final' },
      },
      on: {
        plan: { actions: plan },
        remind: { actions: raise({ type: 'note', n: 21 } as never, { delay: 4_000 }) },
        tell: { actions: sendToInstance('desk', 'k', ({ event }: any) => event.message) },
        note: { actions: note },
        '@undelivered': { actions: note },
        'xstate.done.actor.*': { actions: note },
      },
    } as never,
    { actors } as never,
  );
  const child = createMachine({
    context: ({ input }: any) => ({ n: input }),
    entry: raise({ type: 'end' }, { delay: ({ context }) => 100 * context.n }),
    initial: 'open',
    states: { open: { on: { end: 'closed' } }, closed: { type: 'final' } },
    output: ({ context }) => context.n,
  });
  const machines = replicate({ desk, child }, { create: { desk: true } });
  let views: any;
  const watched = new Proxy(level ? atLevel(level, machines) : machines, {
    apply(target, _, [id, surroundings]) {
      const machine: any = target(id, surroundings);
      views = machine[attachSearch]?.();
      return machine;
    },
  });
  const deployment = new Deployment(watched, 1);
  const admin = actorAdmin(deployment.connection);
  const desks = (key = 'k'): any => machines.actor(deployment.connection, 'desk', key);
  const send = (event: object, key?: string) =>
    deployment.settle(desks(key).execute(event, { rejectUnhandled: false }));
  const show = async (key = 'k') => (await deployment.settle(admin.describe({ ...name, key })))!;
  return {
    world,
    machines,
    deployment,
    desks,
    send,
    show,
    store: () => views.store,
    seen: async (key?: string) => Object((await show(key)).context).seen,
    tell: (message: object) => send({ type: 'tell', message }, 'sender'),
    repair: async (operation: 'pause' | 'resume' | 'retry' | 'forget') =>
      (await deployment.settle(admin[operation](name))).instances[0]!.outcome,
  };
}

const upTo = (count: number) => Array.from({ length: count }, (_, n) => n + 1);

describe.each([
  ['in one entry', {}],
  ['with one step in each entry', { workPerEntryMax: 1 }],
])('an instance handles what has waited in the order of its time, %s,', (_, limits) => {
  async function afterPlan(first: 'fail' | 'pause') {
    onTestFinished(overrideLimits(limits));
    const test = start();
    if (first === 'fail') test.world.broken.add(1);
    await test.send({ type: 'plan', count: 10 });
    if (first === 'pause') await test.repair('pause');
    await test.deployment.wait(1_500);
    expect(await test.seen()).toEqual([]);
    test.world.broken.clear();
    return test;
  }

  it.each([
    ['fail', 'retry'],
    ['pause', 'resume'],
  ] as const)('after %s and %s', async (first, operation) => {
    const { repair, seen, show } = await afterPlan(first);
    expect(await repair(operation)).toBe('done');
    expect(await seen()).toEqual(upTo(10));
    expect(await show()).toMatchObject({ condition: 'normal', messages: [] });
  });

  it.each([4, 5])('if it fails again at number %i', async (n) => {
    const { deployment, repair, seen, world } = await afterPlan('fail');
    world.broken.add(n);
    const { instances } = await deployment.settle(actorAdmin(deployment.connection).retry(name));
    expect(instances).toMatchObject([{ outcome: 'done', reason: expect.stringMatching('failed') }]);
    expect(await seen()).toEqual(upTo(n - 1));
    world.broken.clear();
    await repair('retry');
    expect(await seen()).toEqual(upTo(10));
  });

  it("before a program's retry resolves", async () => {
    const { deployment, desks } = await afterPlan('fail');
    const { snapshot } = await deployment.settle<any>(desks().retry());
    expect(snapshot.context.seen).toEqual(upTo(10));
  });

  it('without its caller, through a restart, and before later messages', async () => {
    const { deployment, machines, seen, tell } = await afterPlan('fail');
    const retry = deployment.connection.execute({ duty: 'retry', ...name } as never);
    await deployment.settle(Promise.all([retry, tell({ type: 'note', n: 11 })]));
    await deployment.deploy(machines);
    expect(await seen()).toEqual(upTo(11));
  });
});

it.each(['retry', 'resume'] as const)(
  'what has waited since feature level 7 keeps its order, after %s',
  async (operation) => {
    const { deployment, machines, repair, seen, send, world } = start(7);
    if (operation === 'retry') world.broken.add(1);
    await send({ type: 'plan', count: 30 });
    if (operation === 'resume') await repair('pause');
    await deployment.wait(850);
    await deployment.deploy(machines);
    await deployment.wait(1_000);
    world.broken.clear();
    await repair(operation);
    // The children that are due during the restart end late.
    const numbers: number[] = await seen();
    expect([numbers.slice(0, 8), numbers.slice(-4), numbers.length]).toEqual([
      upTo(8),
      upTo(30).slice(-4),
      30,
    ]);
  },
);

it('an activity does not run again if its state has expired meanwhile', async () => {
  const { deployment, repair, send, show, world } = start();
  await send({ type: 'work' });
  await deployment.wait(2_000);
  await repair('retry');
  expect((await show()).value).toBe('open');
  await deployment.wait(500);
  expect(world.attempts).toBe(1);
});

it('an operator can pause an instance that is catching up', async () => {
  onTestFinished(overrideLimits({ workPerEntryMax: 1 }));
  const { deployment, repair, seen, send, show, world } = start();
  world.broken.add(1);
  await send({ type: 'plan', count: 60 });
  await deployment.wait(7_000);
  world.broken.clear();
  // A client of an earlier release does not wait for the rest.
  await deployment.settle(deployment.connection.execute({ duty: 'retry', ...name } as never));
  await expect(send({ type: 'note', n: 0 })).rejects.toMatchObject({
    outcome: 'notDone',
    message: expect.stringContaining('until it has handled its inbox'),
  });
  expect(await repair('pause')).toBe('done');
  await deployment.wait(2_000);
  expect((await show()).condition).toBe('paused');
  await repair('resume');
  expect(await seen()).toEqual(upTo(60));
});

it.each([
  ['forget', [{ type: 'note' }], 'final'],
  ['resume', [{ type: 'close' }, { type: 'note' }], 'final'],
] as const)(
  'after %s, the messages %j of a paused instance return',
  async (repaired, messages, reason) => {
    const { repair, seen, send, tell } = start();
    await send({ type: 'hello' });
    await repair('pause');
    for (const message of messages) await tell(message);
    await repair(repaired);
    expect(await seen('sender')).toEqual([reason]);
  },
);

it('megabytes of messages precede a later timer', async () => {
  const { deployment, repair, seen, send, tell } = start();
  await send({ type: 'remind' });
  await repair('pause');
  for (const n of upTo(20)) await tell({ type: 'note', n, padding: 'x'.repeat(200_000) });
  await deployment.wait(5_000);
  await repair('resume');
  expect(await seen()).toEqual(upTo(21));
});

it('a full inbox still takes the outputs of children, and leaves other messages', async () => {
  const inboxLengthMax = 10_000;
  onTestFinished(overrideLimits({ inboxLengthMax }));
  const { deployment, repair, seen, send, store, tell } = start();
  await send({ type: 'plan', count: 8 });
  await repair('pause');
  const padding = 'x'.repeat(inboxLengthMax / 5);
  for (const n of 'abcdef') await tell({ type: 'note', n, padding });
  await deployment.wait(1_000);
  expect(store().outbox.backlog().count).toBe(1);
  await repair('resume');
  await deployment.wait(300);
  const items: unknown[] = await seen();
  expect(items.filter((it) => typeof it === 'number')).toEqual(upTo(8));
  expect(items.filter((it) => typeof it === 'string').join('')).toBe('abcdef');
});
