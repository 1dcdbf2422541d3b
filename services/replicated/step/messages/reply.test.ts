import { expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { type AnyStateMachine, assign, type EventFromLogic, setup } from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import type {
  ExecuteOptions,
  ExecuteResult,
  ReplicatedLogic,
} from '../../client/replicatedLogic.js';
import { type ReplicateOptions, replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { reply, type WithReply } from './reply.js';
import { sendToInstance } from './sendToInstance.js';

type DeskEvent =
  | ({ type: 'take' } & WithReply<number>)
  | ({ type: 'pad'; length: number } & WithReply<string>)
  | { type: 'echo'; value: unknown }
  | { type: 'close' | 'promise' | 'wrong' | 'write' }
  | { type: '@undelivered'; reason: string };

const types = { events: {} as DeskEvent, context: {} as { count: number; reason?: string } };

const desk = setup({ types, actions: { bye: reply('bye') } }).createMachine({
  context: { count: 0 },
  entry: reply('of the start'),
  after: { 10: { actions: reply(() => 'x'.repeat(70_000)) } },
  initial: 'open',
  states: { open: { on: { close: 'closed' } }, closed: { type: 'final', entry: 'bye' } },
  on: {
    wrong: {},
    take: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context }) => context.count),
      ],
    },
    pad: { actions: reply(({ event }) => 'x'.repeat(event.length)) },
    echo: { actions: [reply(({ event }) => event.value), reply('second')] },
    promise: { actions: reply(async () => 1) },
    write: { actions: sendToInstance('desk', 'other', { type: 'take' }) },
    '@undelivered': { actions: assign({ reason: ({ event }) => event.reason }) },
  },
});

const take = { type: 'take' } as const;
const missing = { code: 'RAFT_APPLY_THREW', outcome: 'notDone', reason: 'missing' };

function open(options: ReplicateOptions<{ desk: typeof desk }> = {}, level = 7) {
  const machines = replicate({ desk }, { create: { desk: true }, ...options });
  const memory = { usedBytes: 1e6, leastFreeBytes: 1e9, groupCountMax: 1 };
  const withMemory = (...args: Parameters<typeof machines>) =>
    Object.assign(machines(...args), { memory });
  const stateMachine = level < 7 ? atLevel(level, machines) : withMemory;
  const cluster = createTestCluster<any, any, any, any>({ servers: 1, seed: 1, stateMachine });
  onTestFinished(() => cluster.stop());
  const at = (key: string) => machines.actor(cluster, 'desk', key);
  const settled = <T>(promise: Promise<T>): Promise<T> => cluster.settled(promise);
  const sleep = (ms: number) =>
    settled(new Promise<void>((resolve) => void cluster.clock.schedule(ms, resolve)));
  return { cluster, logic: at('k'), at, settled, sleep, memory };
}

it('returns the first reply of a step, and changes nothing for it', async () => {
  const { cluster, logic, settled, sleep } = open();
  expect(await settled(logic.execute({ type: 'wrong' }))).not.toHaveProperty('reply');
  await sleep(50);
  const before = await settled(cluster.query({ machine: 'desk', key: 'k' }));
  for (const value of [undefined, null, 0, '', false, { error: 'no' }, new Set([1n])])
    expect((await settled(logic.execute({ type: 'echo', value }))).reply).toEqual(value);
  expect(await settled(cluster.query({ machine: 'desk', key: 'k' }))).toEqual(before);
});

it('gives each call of a batch its own reply', async () => {
  const { at, settled } = open();
  await settled(at('c').execute(take, { id: 'i' }));
  const calls = [
    at('a').execute(take),
    at('b').execute({ type: 'echo', value: 'b' }, { snapshot: false }),
    at('c').execute(take),
    at('d').execute({ type: 'wrong' }),
  ];
  const results = await settled(Promise.all(calls));
  expect(results.map((result) => result.reply)).toEqual([1, 'b', 2, undefined]);
  expect(results[1]!.index).toBe(results[3]!.index);
});

it('repeats a reply after its instance has been removed', async () => {
  const { logic, settled, sleep } = open({ finalKeptMs: 10 });
  const close = (create: boolean) =>
    settled(logic.execute({ type: 'close' }, { id: 'i', create, snapshot: false }));
  await expect(close(false)).rejects.toMatchObject(missing);
  const first = await close(true);
  expect(first).toStrictEqual({ index: expect.any(Number), handled: true, reply: 'bye' });
  await sleep(100);
  expect(await close(false)).toEqual(first);
  const late = settled(logic.execute(take, { create: false }));
  await expect(late).rejects.toMatchObject({ reason: 'ended' });
  expect(await settled(logic.exists())).toBe(false);
});

it('leaves a declined state out of results, and ends a batch of large replies', async () => {
  const { cluster, settled } = open();
  const send = { duty: 'send', machine: 'desk', key: 'k', events: [take], omitsState: true };
  const batchOf = (...commands: object[]) => ({ duty: 'batch', commands });
  for (const command of [send, batchOf(send, { ...send, id: 'i' }, { ...send, id: 'i' })])
    expect(JSON.stringify(await settled(cluster.execute(command)))).not.toContain('snapshot');
  const large = { ...send, id: 'j', events: [{ type: 'pad', length: 65_000 }] };
  const { results } = await settled(
    cluster.execute(batchOf(...Array.from({ length: 100 }, () => large))),
  );
  expect(results).toHaveLength(33);
});

it('rejects a reply that is too large, is no data, or finds no memory', async () => {
  const { logic, settled, memory } = open();
  const pad = (length: number, id?: string) =>
    settled(logic.execute({ type: 'pad', length }, { id }));
  expect((await pad(65_534, 'a')).reply).toHaveLength(65_534);
  await expect(pad(65_535)).rejects.toMatchObject({ reason: 'tooLarge' });
  await expect(settled(logic.execute({ type: 'promise' }))).rejects.toThrow(/reply.*Promise/u);
  memory.leastFreeBytes = -2e5;
  await expect(pad(1_000, 'b')).rejects.toThrow('no id can keep the reply');
  expect((await pad(1_000)).reply).toHaveLength(1_000);
  expect((await pad(65_534, 'a')).reply).toHaveLength(65_534);
});

it('lets only start create the instances of a machine with create: false', async () => {
  const { logic, settled } = open({ create: { desk: false } });
  for (const options of [{}, { id: 'i' }, { create: true }])
    await expect(settled(logic.execute(take, options))).rejects.toMatchObject(missing);
  await settled(logic.start());
  expect((await settled(logic.execute(take, { id: 'i' }))).reply).toBe(1);
  await settled(logic.execute({ type: 'write' }));
  expect((await settled(logic.read())).context.reason).toBe('missing');
  const renamed = open({ create: { desk: false }, storedAs: { desk: 'counter' } });
  await expect(renamed.settled(renamed.logic.execute(take))).rejects.toMatchObject(missing);
});

it.each([5, 6])('a log of feature level %i rejects replies and create: false', async (level) => {
  const { logic, at, settled } = open({ create: { desk: false } }, level);
  await settled(logic.start());
  const [wrong, timeoutMs] = [{ type: 'wrong' } as const, 300];
  const calls = [
    () => logic.execute(wrong, { timeoutMs, create: false }),
    () => at('other').execute(wrong, { timeoutMs, id: 'i' }),
    () => logic.execute(take, { timeoutMs }),
    () => logic.execute(take, { timeoutMs, id: 'i' }),
  ];
  const message = expect.stringMatching(/needs feature level 7|start must be an object/u);
  for (const call of calls)
    await expect(settled<unknown>(call())).rejects.toMatchObject({ message });
  expect(await settled(logic.execute(wrong, { snapshot: false }))).not.toHaveProperty('snapshot');
  expect((await settled(logic.read())).context.count).toBe(0);
});

it('names wrong arguments', async () => {
  const { logic } = open();
  expect(() => Reflect.apply(reply, undefined, ['a', 'b'])).toThrow('reply takes one argument');
  for (const name of ['create', 'snapshot']) {
    await expect(logic.execute(take, { [name]: 'no' })).rejects.toThrow(`${name} must be true or`);
    await expect(logic.start({ [name]: false })).rejects.toThrow(`start has no option "${name}"`);
  }
  expect(() => open({ create: false as never })).toThrow('as in { desk: false }');
  expect(() => open({ create: { dusk: false } as never })).toThrow('there is no machine dusk');
  expect(() => open({ create: { desk: 0 as never } })).toThrow('create.desk must be true or false');
});

it('types a reply by its event', async () => {
  const { logic, settled } = open();
  const taken = await settled(logic.execute({ type: 'take' }));
  expectTypeOf(taken.reply).toEqualTypeOf<number | undefined>();
  expectTypeOf(taken.snapshot).not.toBeNullable();
  expectTypeOf(
    (await settled(logic.execute({ type: 'wrong' }, { id: 'i' }))).snapshot,
  ).toBeNullable();
  const other = await settled(logic.execute({ type: 'wrong' }, { snapshot: false }));
  expectTypeOf(other.reply).toBeUnknown();
  expectTypeOf(other.snapshot).toBeNullable();
  const context = { count: 0 };
  // @ts-expect-error The reply to `take` is a number.
  setup({ types }).createMachine({ context, on: { take: { actions: reply('1') } } });
  // @ts-expect-error The same holds for a function.
  setup({ types }).createMachine({ context, on: { take: { actions: reply(() => '1') } } });
  const events = {} as { type: 'take' } & WithReply<{ seat: number } | { error: 'soldOut' }>;
  setup({ types: { events } }).createMachine({
    on: { take: { actions: reply({ error: 'soldOut' }) } },
  });
  // @ts-expect-error The event has no such field.
  await settled(logic.execute({ type: 'take', length: 1 }));
  const wrap = <M extends AnyStateMachine>(inner: ReplicatedLogic<M>): ReplicatedLogic<M> => ({
    ...inner,
    execute: (event: EventFromLogic<M>, options?: ExecuteOptions) =>
      inner.execute(event, options) as Promise<ExecuteResult<M>>,
  });
  expect((await settled(wrap(logic).execute(take))).reply).toBe(3);
});
