import { expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { assign, createMachine, fromCallback, fromPromise, raise } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { slow } from '../../../testSupport/sampling.js';
import { replicate } from '../replicate.js';
import { at } from '../step/deadline.js';
import { ask } from '../step/messages/ask.js';
import { instance } from '../step/messages/instanceLogic.js';
import { reply, type WithReply } from '../step/messages/reply.js';
import { atLevel } from '../testSupport/atLevel.fixture.js';
import { Deployment } from '../testSupport/deployment.fixture.js';

const dayMs = 86_400_000;
const replySlot = reply(({ context }: any) => context.slot);
const later = (type: string, delay = 1_000) => ({ actions: raise({ type }, { delay }) });

const booking = createMachine({
  context: { slot: 0, moves: 0 },
  initial: 'idle',
  after: { 500: { actions: reply('of the start') } },
  on: {
    move: {
      target: '.moving',
      actions: assign(({ context, event }: any) => ({
        slot: event.slot,
        moves: context.moves + 1,
      })),
    },
    hire: '.hiring',
    listen: '.listening',
    inquire: '.inquiring',
    peek: { actions: reply('peeked') },
    peekLater: later('peek'),
    peekTomorrow: later('peek', dayMs),
    nod: {},
    nodLater: later('nod'),
    end: '.ended',
    endLater: later('end'),
    break: { actions: assign(() => JSON.parse('broken')) },
    breakLater: later('break'),
  },
  states: {
    idle: {},
    moving: { after: { 1_000: 'confirming' } },
    confirming: {
      invoke: { src: fromPromise(async () => {}), onDone: { target: 'idle', actions: replySlot } },
    },
    hiring: {
      invoke: {
        src: instance('helper'),
        onDone: { target: 'ended', actions: reply(({ event }: any) => event.output) },
      },
    },
    listening: { invoke: { src: fromCallback(({ sendBack }) => sendBack({ type: 'peek' })) } },
    inquiring: {
      invoke: {
        src: ask('booking', () => 'other', { type: 'peek' }),
        onDone: { actions: reply(({ event }: any) => event.output) },
      },
    },
    ended: { type: 'final' },
  },
} as never);
const helper = createMachine({
  initial: 'busy',
  states: { busy: { after: { 100: 'done' } }, done: { type: 'final' } },
  output: 'helped',
});
const options = { create: { booking: true }, finalKeptMs: 0, idKeptMs: 600_000 };
const machines = replicate({ booking, helper }, { ...options, effects: 'leader' });

function start(servers = 1) {
  const cluster = createTestCluster({ servers, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const logic = machines.actor(cluster, 'booking', 'k') as any;
  const begin = (type: string, id: string, fields = {}, more = {}): Promise<any> =>
    logic
      .execute({ type, ...fields }, { id, until: 'reply', timeoutMs: Infinity, ...more })
      .catch((it: unknown) => it);
  const call: typeof begin = (...args) => cluster.settled(begin(...args));
  return { cluster, logic, begin, call };
}

it('gets the reply at the end of a chain of work, and the state', slow, async () => {
  const result = await start().call('move', 'a', { slot: 7 });
  expect(result).toMatchObject({ reply: 7, handled: true, snapshot: { value: 'idle' } });
});

it.each([
  ['peek', 'peeked'],
  ['peekLater', 'peeked'],
  ['listen', 'peeked'],
  ['inquire', 'peeked'],
  ['hire', 'helped'],
])('%s and its repetition get the reply %s', slow, async (type, expected) => {
  const { cluster, logic, call } = start();
  const first = await call(type, 'a', {}, { snapshot: false });
  expect(first).toEqual({ index: expect.any(Number), handled: true, reply: expected });
  await cluster.settled(logic.forget());
  expect(await call(type, 'a')).toEqual(first);
});

it('gives no call the reply of another one', slow, async () => {
  const { cluster, logic, begin, call } = start();
  await cluster.settled(logic.start());
  const [replaced, beside] = [begin('move', 'a', { slot: 1 }), begin('peekLater', 'b')];
  await cluster.advance(600);
  expect(await cluster.settled(logic.execute({ type: 'peek' }))).toMatchObject({ reply: 'peeked' });
  await cluster.settled(logic.execute({ type: 'move', slot: 2 }));
  expect(await cluster.settled(replaced)).toMatchObject({ reason: 'noReply', outcome: 'done' });
  expect(await call('peekTomorrow', 'c', {}, { timeoutMs: 3_000 })).toMatchObject({
    code: 'RAFT_TIMEOUT',
    outcome: 'unknown',
  });
  expect(await cluster.settled(beside)).toMatchObject({ reply: 'peeked' });
  expect(await call('move', 'd', { slot: 3 })).toMatchObject({ reply: 3 });
});

it.each([
  ['nod', /no timer or invocation left/u],
  ['nodLater', /no timer or invocation left/u],
  ['endLater', /has ended/u],
  ['breakLater', /has failed/u],
])('rejects %s and its repetition for the lack of a reply', slow, async (type, message) => {
  const { call } = start();
  const expected = { reason: 'noReply', outcome: 'done', message: expect.stringMatching(message) };
  expect(await call(type, 'a')).toMatchObject(expected);
  expect(await call(type, 'a')).toMatchObject(expected);
});

it('keeps the id of an open call beyond its retention, until a removal', slow, async () => {
  const { cluster, logic, begin, call } = start();
  const first = begin('peekTomorrow', 'a');
  await cluster.advance(2 * options.idKeptMs);
  expect(await call('nod', 'a')).toMatchObject({ reason: 'idReused' });
  expect(await cluster.settled(logic.start({ id: 'a' }))).toMatchObject({ created: false });
  await cluster.settled(logic.forget());
  expect(await cluster.settled(first)).toMatchObject({
    message: expect.stringMatching(/was removed/u),
  });
});

it('waits through a failover, and applies a repeated event once', slow, async () => {
  const { cluster, logic, begin } = start(3);
  await cluster.settled(logic.start());
  const first = begin('move', 'a', { slot: 7 });
  await cluster.advance(200);
  cluster.crash(cluster.leader()!);
  const expected = { reply: 7, snapshot: { context: { moves: 1 } } };
  expect(
    await cluster.settled(Promise.all([first, begin('move', 'a', { slot: 7 })])),
  ).toMatchObject([expected, expected]);
});

it('checks its options', async () => {
  const { call } = start();
  expect(await call('peek', undefined as never)).toBeInstanceOf(TypeError);
  expect(await call('peek', 'a', {}, { until: 'done' })).toBeInstanceOf(TypeError);
  expect(await call('peek', 'a', {}, { create: false })).toMatchObject({ reason: 'missing' });
  expect(await call('other', 'a')).toMatchObject({ reason: 'unhandled' });
});

it('is rejected at feature level 9, without effect', slow, async () => {
  const events = {} as { type: 'take' } & WithReply<number>;
  const desk = createMachine({ types: { events }, on: { take: { actions: reply(1) } } });
  const desks = replicate({ desk });
  const deployment = new Deployment(atLevel(9, desks));
  const logic = desks.actor(deployment.connection, 'desk', 'k');
  const result = logic.execute({ type: 'take' }, { id: 'a', until: 'reply' });
  expectTypeOf<Awaited<typeof result>['reply']>().toEqualTypeOf<number | undefined>();
  await expect(deployment.settle(result)).rejects.toMatchObject({ reason: 'unsupported' });
  expect(await deployment.settle(logic.exists())).toBe(false);
});

it('a deadline that another call moves replies to the call that started it', slow, async () => {
  const setEnd = assign(({ event }: any) => ({ endMs: event.endMs }));
  const held = {
    on: { extend: { actions: setEnd } },
    after: { end: { target: 'idle', actions: reply(() => Date.now()) } },
  };
  const idle = { on: { hold: { target: 'held', actions: setEnd } } };
  const hold = createMachine(
    { context: {}, initial: 'idle', states: { idle, held } } as never,
    {
      delays: { end: at(({ context }: any) => context.endMs) },
    } as never,
  );
  const cluster = createTestCluster({ servers: 1, stateMachine: replicate({ hold }) });
  onTestFinished(() => cluster.stop());
  const call = (type: string, endMs: number): Promise<any> =>
    (cluster.actor('hold', 'k') as any)
      .execute({ type, endMs }, { id: type, until: 'reply' })
      .catch((it: unknown) => it);
  const endMs = cluster.clock.wallMs() + 20_000;
  const first = call('hold', endMs);
  await cluster.advance(5_000);
  expect(await cluster.settled(call('extend', endMs + 9_000))).toMatchObject({ reason: 'noReply' });
  await cluster.advance(40_000);
  expect((await first).reply).toBeGreaterThanOrEqual(endMs + 9_000);
});

it('gives up after a minute by default, and the call stays open', slow, async () => {
  const { cluster, begin } = start();
  const first = begin('peekTomorrow', 'a', {}, { timeoutMs: undefined });
  await cluster.advance(61_000);
  expect(await first).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' });
  const again = begin('peekTomorrow', 'a');
  await cluster.advance(dayMs);
  expect(await again).toMatchObject({ reply: 'peeked' });
});
