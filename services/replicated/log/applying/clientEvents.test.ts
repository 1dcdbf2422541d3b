import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createMachine, enqueueActions } from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { replicate } from '../../replicate.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { directRunner } from '../../step/stepRunner.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';

const parcel = createMachine({
  context: { paid: 0 },
  initial: 'packed',
  on: { pay: { actions: assign(({ context }) => ({ paid: context.paid + 1 })) } },
  states: {
    packed: { on: { shipped: 'moving' } },
    moving: { on: { delivered: 'arrived' } },
    arrived: {},
  },
});

function setUp() {
  const machines = replicate({ parcel });
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const logic: any = machines.actor(cluster, 'parcel', '7');
  return (method: string, ...args: unknown[]) => cluster.settled<any>(logic[method](...args));
}

describe('a start and an event with the same id', () => {
  it.each([true, false])('take effect once each (start first: %s)', async (startsFirst) => {
    const call = setUp();
    const request = async () => {
      const early = startsFirst && (await call('start', { id: 'r' }));
      const paid = await call('execute', { type: 'pay' }, { id: 'r' });
      const { created, index } = early || (await call('start', { id: 'r' }));
      return { created, index, handled: paid.handled, paidIndex: paid.index };
    };
    const first = await request();
    expect(first).toMatchObject({ created: startsFirst, handled: true });
    expect(await request()).toEqual(first);
    expect((await call('read')).context.paid).toBe(1);
    await call('forget');
    await expect(request()).rejects.toMatchObject({ reason: 'idReused' });
    expect(await call('exists')).toBe(false);
  });
});

describe('rejectUnhandled', () => {
  it('rejects an early event without any effect, so that its id works later', async () => {
    const call = setUp();
    const hook = (type: string, options = {}) =>
      call('execute', { type }, { id: type, rejectUnhandled: true, ...options });
    await expect(hook('delivered')).rejects.toMatchObject({
      outcome: 'notDone',
      reason: 'unhandled',
    });
    await expect(hook('shipped', { create: false })).rejects.toMatchObject({ reason: 'missing' });
    await hook('shipped');
    for (let n = 0; n < 2; n++)
      expect(await hook('delivered')).toMatchObject({
        handled: true,
        snapshot: { value: 'arrived' },
      });
  });

  it.each([7, 8])('is refused at feature level %i, as its release would refuse it', (level) => {
    const log = new InstancesLog(parcel);
    log.instances[attachSearch]().store.semanticsLevel = level;
    const send = {
      duty: 'send',
      machine: 'm',
      key: 'k',
      events: [{ type: 'pay' }],
      start: 'strict',
    };
    expect(() => log.apply(send as never)).toThrow('start must be an object');
    expect(log.apply({ duty: 'batch', commands: [send] } as never)).toMatchObject({
      results: [{ error: 'start must be an object' }],
    });
  });
});

describe("a call's own messages, on a leader whose turns end at once,", () => {
  const post: any = enqueueActions(({ enqueue, event }: any) => {
    for (let n = 0; n < event.count; n++)
      enqueue(sendToInstance('m', event.to, event.next ?? { type: 'note', n }));
  });
  const note: any = assign(({ context, event }: any) => ({ notes: [...context.notes, event.n] }));
  const chart = createMachine({
    context: { notes: [] },
    on: { post: { actions: post }, note: { actions: note } },
  });

  function slowLeader() {
    const log = new InstancesLog(chart).adoptNewestSemantics();
    const context = log.instances[attachSearch]();
    Object.assign(context, { runner: { ...directRunner, isTurnOver: () => true } });
    context.store.semanticsLevel = 9;
    const notesOf = (key: string) => JSON.parse(context.store.get(`m/${key}`)!.text).context.notes;
    const call = (key: string, fields: object): any => ({
      machine: 'm',
      key,
      event: { type: 'post', ...fields },
    });
    return { log, notesOf, call, outbox: context.store.outbox };
  }

  it('are applied up to 64, also along a chain', () => {
    const { log, notesOf, call } = slowLeader();
    log.apply(call('a', { to: 'b', count: 2, next: { type: 'post', to: 'c', count: 31 } }));
    expect(notesOf('c')).toHaveLength(62);
  });

  it('are applied for each call of a batch, even behind a fan-out', () => {
    const { log, notesOf, call } = slowLeader();
    const keys = 'bcdefghijk'.split('');
    const commands = keys.map((to) => call('a', { to, count: 64 }));
    log.apply({
      duty: 'batch',
      commands: [call('a', { to: 'z', count: 600 }), ...commands],
    } as never);
    expect(keys.map((key) => notesOf(key).length)).toEqual(keys.map(() => 64));
  });

  it('do not overtake earlier ones between the same instances', () => {
    const { log, notesOf, call, outbox } = slowLeader();
    const late = (n: number) => call('a', { to: 'b', count: 1, next: { type: 'note', n } });
    log.apply({ duty: 'batch', commands: [call('a', { to: 'b', count: 70 }), late(70)] } as never);
    log.apply(late(71));
    while (outbox.length > 0) log.apply({ duty: 'flush' });
    expect(notesOf('b')).toEqual(Array.from({ length: 72 }, (_, n) => n));
  });
});
