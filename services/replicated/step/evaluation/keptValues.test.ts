import { describe, expect, it } from 'vitest';
import { assign, createMachine, enqueueActions, spawnChild } from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import { replicate } from '../../replicate.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { activity } from '../activity.js';
import { upgradeDraft } from '../adapting/adaptInstance.js';
import { instance } from '../messages/instanceLogic.js';
import { reply } from '../messages/reply.js';

const machineOf = (config: object, actors: object = {}) =>
  createMachine(config as never, { actors } as never);
const instanceOf = (config: object, actors?: object, level?: number) =>
  new DraftedInstance(versionCodeOf(machineOf(config, actors)), level);
const go = { type: 'go' };
const work = activity(async () => 0);

async function run(charts: Record<string, any>, options: object = {}) {
  const machines = replicate(charts, options);
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  const logic = machines.actor(cluster, 'order', '7') as any;
  await cluster.settled(logic.start());
  await cluster.advance(100);
  return { cluster, machines, logic, snapshot: (await cluster.settled(logic.read())) as any };
}

describe('shared objects', () => {
  const finish = assign(({ context }: any) => ({
    queue: context.queue.filter((job: unknown) => job !== context.current),
  }));
  const jobs = () => [{ id: 'ann', at: new Date(1) }, { id: 'bob' }];
  const context = () => ((queue) => ({ queue, current: queue[0] }))(jobs());
  const config = { context, on: { go: { actions: finish } } };

  it('stay one object, and a reader gets each in full', () => {
    const queue = instanceOf(config);
    expect(queue.snapshot.context).toEqual(context());
    queue.send(go);
    expect(queue.snapshot.context.queue).toEqual([{ id: 'bob' }]);
    expect(queue.stored.text).not.toContain('shared');
  });

  it('are copies below feature level 10', () => {
    expect(instanceOf(config, {}, 9).stored.text).not.toContain('shared');
  });

  it('may come from a constant context', async () => {
    const { cluster, logic } = await run({ order: machineOf({ ...config, context: context() }) });
    const { snapshot } = (await cluster.settled(logic.execute(go))) as any;
    expect(snapshot.context.queue).toEqual([{ id: 'bob' }]);
  });

  const raise = (job: any) => Object.assign(job, { id: `${job.id}!` });
  const raiseAll = (it: any) => ({ ...it, queue: it.queue.map(raise) });

  function deployed(convert: ((context: any) => object) | undefined) {
    const queue = instanceOf(config);
    const migrate = convert && ((old: any) => ({ ...old, context: convert(old.context) }));
    const change = {
      previous: queue.versionCode,
      versionCode: versionCodeOf(machineOf(config), 2, migrate),
    };
    queue.store(upgradeDraft(change as never, queue.stored, queue.options()));
    queue.versionCode = change.versionCode;
    return queue;
  }

  it.each<[string, ((context: any) => object) | undefined, string]>([
    ['no migration', undefined, 'bob'],
    ['one that moves them', (it) => ({ ...it, queue: it.queue.toReversed() }), 'bob'],
    ['one that changes a clone', (it) => raiseAll(structuredClone(it)), 'bob!'],
    ['one that changes another object', (it) => raise(it.queue[1]) && it, 'bob!'],
  ])('survive a deploy with %s', (_, convert, id) => {
    const queue = deployed(convert);
    queue.send(go);
    expect(queue.snapshot.context.queue).toEqual([{ id }]);
  });

  it('must not be changed in place by a migration, which could convert them twice', () => {
    expect(() => deployed(raiseAll)).toThrow('migrate changes context.queue.0 in place');
  });
});

describe('a change in place', () => {
  const take = enqueueActions(({ context, enqueue }: any) => {
    const code = context.codes.shift();
    enqueue(reply(() => code));
  });
  const config = { context: () => ({ codes: ['A', 'B'] }), on: { go: { actions: take } } };

  it('is stored although nothing else changes', async () => {
    const { cluster, logic } = await run({ order: machineOf(config) });
    const next = async () => ((await cluster.settled(logic.execute(go))) as any).reply;
    expect([await next(), await next(), await next()]).toEqual(['A', 'B', undefined]);
  });

  it('is stored if a guard makes it', () => {
    const guard = ({ context }: any) => context.codes.pop() === 'A';
    const vouchers = instanceOf({ ...config, on: { go: { guard } } });
    expect([vouchers.send(go).handled, vouchers.send(go).handled]).toEqual([false, true]);
  });

  it('is not assumed for a state that an earlier release has written', () => {
    const vouchers = instanceOf(
      { ...config, invoke: { src: 'work' }, on: { go: {} } },
      { work },
      9,
    );
    vouchers.rules = 10;
    expect(vouchers.send(go).isChanged).toBe(false);
  });
});

describe('the error of an activity', () => {
  class PaymentError extends Error {
    get isFinal() {
      return true;
    }
  }
  class CardDeclined extends PaymentError {}
  class Outage extends PaymentError {}

  const orderOf = (thrown: unknown, read: (error: any) => unknown, src?: unknown) => {
    const actions = assign(({ event: { error } }: any) => ({ error, seen: read(error) }));
    const charge = activity(() => Promise.reject(thrown), { retry: { attempts: 1 } });
    return machineOf({ invoke: { src: src ?? charge, onError: { actions } } });
  };
  const contextAfter = async (thrown: unknown, read: (error: any) => unknown = () => 0) =>
    (await run({ order: orderOf(thrown, read) })).snapshot.context;

  it('belongs to its classes during a step, and leaves `Error` as it was', async () => {
    const types = [Error, PaymentError, CardDeclined, Outage, TypeError];
    const { seen, error } = await contextAfter(new CardDeclined('no funds'), (it) => [
      ...types.map((type) => it instanceof type),
      it.constructor.name,
    ]);
    expect(seen).toEqual([true, true, true, false, false, 'CardDeclined']);
    expect(JSON.stringify(error)).toBe('{"name":"Error","message":"no funds","isFinal":true}');
    expect(Object.hasOwn(Error, Symbol.hasInstance)).toBe(false);
  });

  it('belongs to its classes in a plain action', async () => {
    const seen: boolean[] = [];
    const actions = ({ event }: any) => seen.push(event.error instanceof CardDeclined);
    const src = activity(() => Promise.reject(new CardDeclined()));
    await run(
      { order: machineOf({ invoke: { src, onError: { actions } } }) },
      { effects: 'leader' },
    );
    expect(seen).toEqual([true]);
  });

  it('keeps its class if it is in doubt', async () => {
    const thrown = Object.assign(new Outage('reset'), { code: 'ECONNRESET' });
    const { seen } = await contextAfter(thrown, (it) => [it instanceof Outage, it.outcome]);
    expect(seen).toEqual([true, 'unknown']);
  });

  const config = { headers: { authorization: 'secret' } };
  const data = { reason: 'paid' };
  it.each([
    [
      'a plain object',
      { status: 409, data, config, request: config, close() {} },
      { status: 409, data },
    ],
    ['a Response', new Response('', { status: 409 }), { status: 409, statusText: '' }],
    ['too large', { status: 409, data: 'x'.repeat(2 ** 21) }, { status: 409 }],
  ])('keeps the status of a response that is %s, and no request', async (_, response, expected) => {
    const fields = { response, config, request: config, options: config };
    const cause = Object.assign(new Error('inner'), fields);
    const { error } = await contextAfter(Object.assign(new Error('failed', { cause }), fields));
    expect(error.response).toEqual(expected);
    expect(error.cause.response).toEqual(expected);
    expect(JSON.stringify(error)).not.toContain('secret');
  });

  it('can be found by its fields', async () => {
    const thrown = Object.assign(new CardDeclined(), { code: 'funds' });
    const { cluster, machines } = await run({ order: orderOf(thrown, () => 0) });
    const filter = { machine: 'order', context: { 'error.code': 'funds' } };
    expect(await cluster.settled(machines.count(cluster, filter as never))).toMatchObject({
      total: 1,
    });
  });

  it('may be a part of the output of another activity', async () => {
    const src = activity(() => Promise.allSettled([Promise.reject(new Outage())]));
    const actions = assign(({ event }: any) => ({
      seen: event.output[0].reason instanceof Outage,
    }));
    const { snapshot } = await run({ order: machineOf({ invoke: { src, onDone: { actions } } }) });
    expect(snapshot.context.seen).toBe(true);
  });

  it('is the cause of an Error for the parent of a failed child instance', async () => {
    const child = machineOf({
      invoke: { src: activity(() => Promise.reject(new Outage('down'))) },
    });
    const read = (it: any) => [
      it instanceof Error,
      it.code,
      it.cause instanceof Error,
      it.cause.message,
    ];
    const { snapshot } = await run({ order: orderOf(undefined, read, instance('child')), child });
    expect(snapshot.context.seen).toEqual([true, 'INSTANCE_FAILED', true, 'down']);
  });
});

describe('a spawned activity', () => {
  const finished = (config: object) => {
    const invoice = instanceOf(config, { work });
    invoice.report(invoice.stored.activities[0]!, 'done', 'receipt');
    return invoice;
  };
  const read = (refOf: (args: any) => any) => ({
    go: { actions: assign((args: any) => ({ seen: refOf(args).getSnapshot().output })) },
  });

  it('keeps its output while the context refers to it', () => {
    const context = ({ spawn }: any) => ({ ref: spawn('work') });
    const invoice = finished({ context, on: read(({ context }) => context.ref) });
    invoice.send(go);
    expect(invoice.snapshot.context.seen).toBe('receipt');
  });

  it('stores no other output, and rejects the step that reads one', () => {
    const on = read(({ self }) => self.getSnapshot().children.line);
    const invoice = finished({ entry: spawnChild('work', { id: 'line' }), on });
    expect(invoice.stored.text).not.toContain('receipt');
    expect(() => invoice.send(go)).toThrow('the output of child line was not stored');
  });

  it.each([
    ['spawnChild', spawnChild('work', { id: 'mail' })],
    ['a child machine', spawnChild('mailer', { id: 'mail' })],
    ['spawn', assign({ ref: ({ spawn }: any) => spawn('work', { id: 'mail' }) })],
  ])('is refused if %s creates it on the way to a final state', (_, actions) => {
    const states = { open: { on: { go: { target: 'end', actions } } }, end: { type: 'final' } };
    const mailer = machineOf({ invoke: { src: work } });
    const booking = instanceOf({ initial: 'open', states }, { work, mailer });
    expect(() => booking.send(go)).toThrow(/mail would never run.*spawn an instance\(\)/u);
  });

  it('is not confused with an invocation whose state is left at once', () => {
    const states = { open: { invoke: { src: 'work' }, always: 'end' }, end: { type: 'final' } };
    expect(instanceOf({ initial: 'open', states }, { work }).snapshot.status).toBe('done');
  });
});
