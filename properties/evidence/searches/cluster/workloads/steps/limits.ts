/** Programs that go exactly to a tiny limit, and one beyond it. A refused step has no effect. */

import { assign, createMachine, enqueueActions, fromPromise } from 'xstate';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { toStored } from '../../../../../../services/replicated/model/state/commandCodec.js';
import type { SendResult } from '../../../../../../services/replicated/model/state/instanceCommand.js';
import { createMessage } from '../../../../../../services/replicated/model/state/outbox.js';
import { shardOfAddress } from '../../../../../../services/replicated/model/state/shardMapping.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import { sendToInstance } from '../../../../../../services/replicated/step/messages/sendToInstance.js';
import type { LimitOverrides } from '../../../../../../testSupport/actorProbes/limitOverrides.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual, outcomeOf } from '../../../../../../testSupport/runs/programChecks.js';
import { postponed, refused, until, type Workload, type World } from '../../world.js';

const hourMs = 3_600_000;
const ampleBytes = 2 ** 30;
const actors = {
  hang: activity(() => new Promise(() => {}), { interruptionsMax: Infinity }),
  child: createMachine({}),
};

const repeat = (count: number, run: (n: number) => void) =>
  void Array.from({ length: count }, (_, n) => run(n));

/** For each limit of a step: its value in a run, and the actions that use `n` of it. */
const uses = {
  timersPerInstanceMax: [
    3,
    (enqueue, n) => repeat(n, () => enqueue.raise({ type: 'x' }, { delay: hourMs })),
  ],
  activitiesPerInstanceMax: [
    2,
    (enqueue, n) => repeat(n, (id) => enqueue.spawnChild('hang', { id: `h${id}` })),
  ],
  actorsMax: [4, (enqueue, n) => repeat(n, (id) => enqueue.spawnChild('child', { id: `c${id}` }))],
  // The client's event counts too.
  sendsMax: [
    6,
    (enqueue, n) => repeat(n - 1, () => enqueue.sendTo(({ self }: any) => self, { type: 'x' })),
  ],
  delayMsMax: [2 * hourMs, (enqueue, delay) => enqueue.raise({ type: 'x' }, { delay })],
  bigintDigitsMax: [5, (enqueue, n) => enqueue.assign({ text: BigInt('9'.repeat(n)) })],
  keyLengthMax: [40, (enqueue, n) => enqueue(sendToInstance('jar', 'k'.repeat(n), { type: 'x' }))],
  eventLengthMax: [
    90,
    (enqueue, n) =>
      enqueue(sendToInstance('jar', 'k', { type: 'x'.repeat(n - '{"type":""}'.length) })),
  ],
  stateLengthMax: [
    700,
    (enqueue, n) => {
      const [context, invocations] = [{ text: '', count: 1 }, ['o'.repeat(16)]];
      const empty = { status: 'active', value: 'open', context, invocations };
      enqueue.assign({ text: 'x'.repeat(n - JSON.stringify(empty).length) });
    },
  ],
} satisfies Record<string, [number, (enqueue: any, n: number) => void]>;

/** What no step may do, whatever the limits are. */
const misuses: readonly ((enqueue: any) => void)[] = [
  (enqueue) => enqueue(() => {}),
  (enqueue) => enqueue('unimplemented'),
  (enqueue) => enqueue.emit({}),
  (enqueue) => enqueue.emit(({ self }: any) => ({ type: 'x', self })),
  (enqueue) => enqueue.spawnChild('unimplemented'),
  (enqueue) => enqueue.spawnChild(fromPromise(async () => {})),
  (enqueue) => enqueue.sendTo({ send: () => {} }, { type: 'x' }),
  (enqueue) => enqueue(sendToInstance('unknown', 'k', { type: 'x' })),
  (enqueue) => enqueue(sendToInstance('jar', '', { type: 'x' })),
  (enqueue) => enqueue(sendToInstance('jar', 'k', { type: 'xstate.stop' })),
  (enqueue) => enqueue.raise({ type: 'loop' }),
];

const jar = createMachine(
  {
    context: { text: '', count: 0 },
    initial: 'open',
    states: {
      open: {
        on: {
          close: 'closed',
          loop: { actions: enqueueActions(({ enqueue }) => misuses.at(-1)!(enqueue)) },
        },
      },
      closed: { type: 'final' },
    },
    on: {
      use: {
        actions: enqueueActions(({ enqueue, context, event: { limit, n, misuse } }: any) => {
          enqueue.assign({ count: context.count + 1 });
          uses[limit as keyof typeof uses]?.[1](enqueue, n);
          misuses[misuse]?.(enqueue);
        }),
      },
      fill: { actions: assign({ text: ({ event }: any) => 'x'.repeat(event.n) }) },
      tell: {
        actions: sendToInstance('jar', 'b', ({ event }: any) => ({ ...event, type: 'fill' })),
      },
      later: {
        actions: enqueueActions(({ enqueue, event }: any) =>
          enqueue.raise({ ...event, type: 'fill' }, { delay: 60 }),
        ),
      },
    },
  } as never,
  { actors } as never,
);

const machines: Replicated<any> = replicate({ jar }, { create: { jar: true } });

interface Memory {
  usedBytes: number;
  leastFreeBytes: number;
}

function jarsOf({ connection }: World) {
  const logicOf = (key: string) => machines.actor(connection, 'jar', key);
  return {
    logicOf,
    contextOf: async (key: string) => (await logicOf(key).read()).context,
    expect: async (outcome: string, key: string, event: object, id?: string) =>
      checkEqual(
        `${JSON.stringify(event)} for ${key}`,
        await outcomeOf(logicOf(key).execute(event as never, { id })),
        outcome,
      ),
  };
}

async function reachStepLimits(world: World): Promise<void> {
  const { expect, contextOf, logicOf } = jarsOf(world);
  const boundaries = Object.entries(uses).map(async ([limit, [n]]) => {
    if (world.dice.oneIn(2)) await logicOf(limit).start();
    await expect(refused, limit, { type: 'use', limit, n: n + 1 });
    await expect('applied', limit, { type: 'use', limit, n });
    checkEqual(`the steps of ${limit}`, (await contextOf(limit)).count, 1);
  });
  const events = [
    ...misuses.map((_, misuse) => ({ type: 'use', misuse })),
    { type: '*' },
    { type: 'xstate.stop' },
    { type: 1 },
  ];
  await Promise.all([
    ...boundaries,
    ...events.map((event) =>
      expect(refused, 'misused', event, world.dice.pick([undefined, JSON.stringify(event)])),
    ),
  ]);
  await expect('applied', 'k', { type: 'use' }, 'i'.repeat(256));
  for (const id of ['', 'i'.repeat(257)]) await expect(refused, 'misused', { type: 'use' }, id);
  check(!(await logicOf('misused').exists()), 'a refused event has created its instance');
}

/** The numbers of instances, timers and ids are limited. An event beyond them may be sent again. */
async function fillGroup(world: World): Promise<void> {
  const { expect, contextOf, logicOf } = jarsOf(world);
  const [use, arm] = [{ type: 'use' }, { type: 'use', limit: 'timersPerInstanceMax', n: 1 }];
  for (const key of ['a', 'b']) await expect('applied', key, arm);
  await expect(postponed, 'c', arm, 'x');
  await expect('applied', 'c', use);
  await expect(postponed, 'd', use, 'x');
  await logicOf('a').forget();
  await expect('applied', 'c', arm, 'x');
  await expect('applied', 'd', use, 'x');
  checkEqual('the steps', [(await contextOf('c')).count, (await contextOf('d')).count], [2, 1]);
  // The leader evaluates these calls together, so its view must count the instances too.
  for (const key of ['c', 'd']) await logicOf(key).forget();
  await Promise.all([
    ...['b', 'b', 'e', 'e', 'f'].map((key) => expect('applied', key, use)),
    expect(postponed, 'g', use),
  ]);
}

async function fillMemory(world: World, memory: Memory): Promise<void> {
  const { expect, contextOf, logicOf } = jarsOf(world);
  const fill = (n: number) => ({ type: 'fill', n });
  const lengths = async () =>
    (await Promise.all(['b', 'c'].map(contextOf))).map(({ text }) => text.length).join();
  for (const key of ['a', 'b', 'c', 'd']) await expect('applied', key, fill(5));
  await expect('applied', 'c', { type: 'later', n: 900 });
  // The servers use 1,000 bytes, so a limit of 800 is exceeded by exactly a quarter.
  memory.leastFreeBytes = world.dice.pick([-1, -200, -201, -201]);
  await expect(postponed, 'a', fill(6), 'x');
  await expect(postponed, 'new', fill(0));
  for (const event of [fill(5), fill(4), { type: 'close' }]) await expect('applied', 'd', event);
  await logicOf('d').forget();
  for (const n of [8, 7]) await expect('applied', 'a', { type: 'tell', n });
  await world.sleep(150);
  const mustWait = memory.leastFreeBytes < -200;
  checkEqual(
    'the lengths after a message and a timer',
    await lengths(),
    mustWait ? '5,5' : '7,900',
  );
  const { messages } = (await actorAdmin(world.connection).describe({ machine: 'jar', key: 'b' }))!;
  checkEqual('the number of waiting messages', messages.length, mustWait ? 2 : 0);
  if (mustWait) await expect(postponed, 'c', fill(0));
  memory.leastFreeBytes = ampleBytes;
  await until(world, async () => (await lengths()) === '7,900', 'the waiting steps run');
  await expect('applied', 'a', fill(6), 'x');
  checkEqual('the text', (await contextOf('a')).text, 'xxxxxx');
}

/**
 * A page sends several events under one id. A repetition applies those that had to wait, unless a
 * later one has overtaken them. Every call reports the outcome of every event.
 */
async function repeatBatches(world: World, memory: Memory): Promise<void> {
  const { connection, dice } = world;
  const [{ expect, contextOf }, admin] = [jarsOf(world), actorAdmin(connection)];
  // The ids must stay below a tenth of the limit, or else they would count as added data.
  memory.usedBytes = 100_000;
  for (const key of ['p', 'q', 'r']) {
    const name = { machine: 'jar', key };
    // Only `fill` needs memory.
    const types = ['use', ...dice.list(1, 3, () => dice.pick(['use', 'fill', 'fill']))];
    const events = types.map((type, n) => ({ type, n }));
    const isApplied = types.map((type) => type === 'use');
    const send = async (law?: string): Promise<void> => {
      const command = toStored({ kind: 'send', ...name, id: 'x', events });
      const { outcomes } = (await connection.execute(command as never)) as SendResult;
      const actual = outcomes.map((it) => 'handled' in it);
      checkEqual(`which of ${types.join()} are applied`, actual, isApplied, law);
    };
    await expect('applied', key, { type: 'fill', n: 0 });
    memory.leastFreeBytes = -1;
    await Promise.all([send('Full Memory Stops Growth'), send()]);
    memory.leastFreeBytes = ampleBytes;
    await admin.pause(name);
    await send();
    await admin.resume(name);
    isApplied.fill(true, types.lastIndexOf('use'));
    await Promise.all([send(), send()]);
    checkEqual(`the state after ${types.join()}`, await contextOf(key), {
      text: 'x'.repeat(types.at(-1) === 'fill' ? types.length - 1 : 0),
      count: types.filter((type) => type === 'use').length,
    });
  }
}

/** The outbox fills while a receiver must wait. Only steps that send to that receiver wait too. */
async function fillOutbox(world: World, memory: Memory): Promise<void> {
  const { expect, contextOf } = jarsOf(world);
  for (const key of ['a', 'b', 'k']) await expect('applied', key, { type: 'use' });
  memory.leastFreeBytes = -500;
  for (const n of [1, 2]) await expect('applied', 'a', { type: 'tell', n, text: 'x'.repeat(600) });
  await expect(postponed, 'a', { type: 'tell', n: 3 }, 'x');
  await expect('applied', 'a', { type: 'use', limit: 'keyLengthMax', n: 1 });
  memory.leastFreeBytes = ampleBytes;
  await until(world, async () => (await contextOf('b')).text === 'xx', 'the messages arrive');
  await expect('applied', 'a', { type: 'tell', n: 3 }, 'x');
}

const remoteSender = 'jar/remote';

/** Plays another group, whose messages must stay there once they are a backlog of a full group. */
async function fillInbox(world: World, memory: Memory): Promise<void> {
  const { connection, dice } = world;
  const { expect, contextOf } = jarsOf(world);
  const [admin, receiver] = [actorAdmin(connection), { machine: 'jar', key: 'b' }];
  const message = createMessage(remoteSender, 'jar/b', { type: 'use', text: 'x'.repeat(20_000) });
  const deliver = async (number: number): Promise<boolean> => {
    const command = toStored({ kind: 'deliver', messages: [{ ...message, number }] });
    return (await outcomeOf(connection.execute(command as never))) === 'applied';
  };
  for (const { servers } of world.cluster.started)
    servers[0]!.whenServing((shard) => shard !== shardOfAddress(remoteSender));
  await expect('applied', 'b', { type: 'fill', n: 0 });
  await admin.pause(receiver);
  memory.leastFreeBytes = dice.pick([-1, -500]);
  for (const number of [1, 2]) check(await deliver(number), 'a small inbox refuses a message');
  check(!(await deliver(3)), 'a large inbox grows although the memory is full');
  await admin.resume(receiver);
  await until(world, () => deliver(3), 'the refused message is accepted');
  await until(world, async () => (await contextOf('b')).count === 3, 'each message applies once');
}

/** Hundreds of instances fill several pages of each index, and several entries with results. */
async function gatherCrowd(world: World): Promise<void> {
  const { connection, dice } = world;
  const { logicOf } = jarsOf(world);
  const keys = dice.list(520, 560, (n) => `${dice.pick(['a', 'b', 'b', 'c'])}${n}`);
  const use = async (key: string): Promise<void> => {
    const outcome = await outcomeOf(logicOf(key).execute({ type: 'use' }));
    return outcome === postponed ? use(key) : checkEqual('an event', outcome, 'applied');
  };
  await Promise.all(keys.map(use));
  await actorAdmin(connection).forget({ where: { machine: 'jar', prefix: 'b1' } });
  const { instances } = await machines.list(connection, {
    machine: 'jar',
    context: { count: 1 },
    limit: 1_000,
  });
  checkEqual(
    'the keys',
    instances.map(({ key }) => key),
    keys.filter((key) => !key.startsWith('b1')).sort(),
  );
}

const limitLaw = 'Limits Refuse Without Effect';
const noLoans = { finishersMax: 0, signalBytesMax: 0 };

const variants: readonly (readonly [law: string, program: typeof fillMemory, LimitOverrides])[] = [
  [
    limitLaw,
    reachStepLimits,
    Object.fromEntries(Object.entries(uses).map(([name, [n]]) => [name, n])),
  ],
  [limitLaw, fillGroup, { instancesMax: 3, timersMax: 2 }],
  [limitLaw, fillOutbox, { ...noLoans, outboxLengthMax: 1_000, reservedLengthPerShard: 1 }],
  ['Repeated Batches Resume', repeatBatches, noLoans],
  ['Full Memory Stops Growth', fillMemory, noLoans],
  ['Full Memory Bounds Inboxes', fillInbox, {}],
  [
    'Queries Match the Model',
    gatherCrowd,
    { resultBytesPerEntryMax: 40_000, workPerEntryMax: 2 ** 21, batchResultLengthMax: 2 ** 20 },
  ],
];

export function limitWorkload(dice: Dice): Workload {
  const memory = { usedBytes: 1_000, leastFreeBytes: ampleBytes, groupCountMax: 1 };
  const [law, program, limits] = dice.pick(variants);
  return {
    code: () => machines,
    limits,
    onStart: ({ servers }) => void (servers[0]!.memory = memory),
    programs: { [law]: (world) => program(world, memory) },
  };
}
