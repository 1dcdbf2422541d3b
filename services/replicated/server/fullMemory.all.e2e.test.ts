import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine, fromCallback, setup } from 'xstate';
import { redisClient } from '../../../cli/testSupport/processes.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { logEvents } from '../../platform/operations/monitoring/nodeLogging.js';
import { actorAdmin } from '../admin/createActorAdmin.js';
import { findUnfitInstances } from '../admin/findUnfitInstances.js';
import { shardOfAddress } from '../model/state/shardMapping.js';
import { type Replicated, replicate } from '../replicate.js';
import { activity } from '../step/activity.js';
import { sendToInstance } from '../step/messages/sendToInstance.js';
import type { MachineServer } from './machineServer.js';
import { serveMachines } from './nodeServeMachines.js';
import {
  localServer,
  patient,
  singleMember,
  stoppedLater,
} from './testSupport/localServer.fixture.js';

const dataBytesMax = 200_000;
const full = { outcome: 'notDone', message: expect.stringContaining('above maxmemory') };

/** Returns the keys of the orders that were accepted. */
async function start(machines: Replicated<any>, server: MachineServer, count: number) {
  const keys = Array.from({ length: count }, (_, n) => `o${n}`);
  const calls = keys.map((key) => machines.actor(server, 'order', key).start(patient));
  const results = await Promise.allSettled(calls);
  return keys.filter((_, n) => results[n]!.status === 'fulfilled');
}

function memoryWaitsOf(server: MachineServer): readonly string[] {
  const waits: string[] = [];
  logEvents(server, { write: (line) => line.includes('waits for memory') && waits.push(line) });
  return waits;
}

async function serverWithTwoGroups(machines: Replicated<any>): Promise<MachineServer> {
  const { server, adminPort } = await localServer(machines, { dataBytesMax, groups: 2 });
  // A move of shards would start their activities again.
  const redis = redisClient(adminPort);
  await eventually(async () => {
    const { groups } = JSON.parse((await redis.call('RAFTCHART', 'SHARDS')) as string);
    expect(groups).toMatchObject([{ slots: 128 }, { slots: 128 }]);
  });
  return server;
}

it('full groups end their workflows, run each activity once, and accept work again', async () => {
  let openBank = (): void => {};
  const bank = new Promise<void>((resolve) => (openBank = resolve));
  let chargeCount = 0;
  const charge = activity(() => bank.then(() => `${++chargeCount}`.padEnd(2_000)));
  const step = (target: string): any => ({
    invoke: {
      src: 'charge',
      onDone: { target, actions: assign({ [target]: ({ event }: any) => event.output }) },
    },
  });
  const order = setup({ actors: { charge } }).createMachine({
    initial: 'deposit',
    states: { deposit: step('rest'), rest: step('paid'), paid: { type: 'final' } },
  });
  const machines = replicate({ order }, { finalKeptMs: 1 });
  const server = await serverWithTwoGroups(machines);
  const { length } = await start(machines, server, 600);
  await expect(machines.actor(server, 'order', 'new').start(patient)).rejects.toMatchObject(full);
  openBank();
  await eventually(async () => expect((await machines.count(server)).total).toBe(0));
  expect(chargeCount).toBe(2 * length);
  await machines.actor(server, 'order', 'new').start(patient);
});

it('a full server lets clients move its instances on, and keeps no history', async () => {
  const order = createMachine({
    initial: 'open',
    states: { open: { on: { pay: 'paid' } }, paid: { after: { 3_600_000: 'open' } } },
  });
  const machines = replicate({ order });
  const { server } = await localServer(machines, { dataBytesMax });
  const keys = await start(machines, server, 600);
  expect(keys.length).toBeLessThan(600);
  await machines.actor(server, 'order', keys[0]!).execute({ type: 'pay' }, patient);
  expect(await actorAdmin(server).history({ machine: 'order', key: keys[0]! })).toEqual({
    entries: [],
  });
});

it.each(['atomic', 'final'] as const)(
  'large events into %s states stay in bounds',
  async (type) => {
    const actions = assign({ report: 'x'.repeat(20_000) });
    const order = createMachine({
      initial: 'open',
      states: { open: { on: { close: { target: 'closed', actions } } }, closed: { type } },
    });
    const machines = replicate({ order });
    const { server } = await localServer(machines, { dataBytesMax });
    const close = (key: string) =>
      machines.actor(server, 'order', key).execute({ type: 'close' }, patient);
    await Promise.allSettled((await start(machines, server, 100)).map(close));
    const { byState } = await machines.count(server, patient);
    expect(20_000 * byState['closed']!).toBeLessThan(1.5 * dataBytesMax);
    const advice = type === 'final' ? /\(finished inst.*finalKeptMs/u : /\(unfinished inst/u;
    await expect(machines.actor(server, 'order', 'new').start(patient)).rejects.toThrow(advice);
  },
);

it('instances that grow a little and stay do not hold up a full server', async () => {
  const order = setup({ actors: { ship: activity(async () => {}) } }).createMachine({
    initial: 'open',
    states: {
      open: {
        on: {
          fill: { actions: assign({ note: 'x'.repeat(1.3 * dataBytesMax) }) },
          keep: { target: 'kept', actions: assign({ isKept: true }) },
          pay: 'shipping',
        },
      },
      kept: {},
      shipping: { invoke: { src: 'ship', onDone: 'sent' } },
      sent: { type: 'final' },
    },
  });
  const machines = replicate({ order }, { finalKeptMs: 1, create: { order: true } });
  const { server } = await localServer(machines, { dataBytesMax });
  const send = (key: string, type: string) =>
    machines.actor(server, 'order', key).execute({ type }, patient);
  const keys = await start(machines, server, 40);
  await send('large', 'fill');
  await Promise.allSettled(keys.map((key) => send(key, 'keep')));
  await send('large', 'pay');
  await eventually(() => send('new', 'keep'));
});

it('a full server refuses events that add to the inboxes of paused instances', async () => {
  const note = { type: 'note', text: 'x'.repeat(dataBytesMax / 4) };
  const actions = sendToInstance('order', 'o0', note);
  const order = createMachine({ on: { tell: { actions }, note: {} } });
  const machines = replicate({ order });
  const { server } = await localServer(machines, { dataBytesMax });
  const tell = () => machines.actor(server, 'order', 'o1').execute({ type: 'tell' }, patient);
  await start(machines, server, 1);
  await actorAdmin(server).pause({ where: { machine: 'order' } });
  await expect(tell().then(tell).then(tell).then(tell)).rejects.toMatchObject(full);
  await actorAdmin(server).resume({ where: { machine: 'order' } });
  await eventually(tell);
});

it('a group cannot fill the inboxes of paused instances in another group', async () => {
  const keyIn = (half: number) =>
    ['a', 'b', 'c', 'd', 'e', 'f'].find((key) => shardOfAddress(`order/${key}`) >> 7 === half)!;
  const note = { type: 'note', text: 'x'.repeat(dataBytesMax / 20) };
  const actions = sendToInstance('order', keyIn(0), note);
  const count = assign({ count: ({ context }: any) => (context.count ?? 0) + 1 });
  const order = createMachine({ on: { tell: { actions }, note: { actions: count } } });
  const machines = replicate({ order });
  const server = await serverWithTwoGroups(machines);
  const waits = memoryWaitsOf(server);
  const admin = actorAdmin(server);
  const receiver = { machine: 'order', key: keyIn(0) };
  const send = () => machines.actor(server, 'order', keyIn(1)).execute({ type: 'tell' }, patient);
  let sentCount = 0;
  const flood = async () => {
    for (; sentCount < 30; sentCount++) await send();
  };
  await machines.actor(server, 'order', keyIn(0)).start(patient);
  await admin.pause(receiver);
  await eventually(async () => {
    await expect(flood()).rejects.toMatchObject(full);
    expect(waits[0]).toContain('a message for the paused instance');
  });
  await admin.resume(receiver);
  const read = () => machines.actor(server, 'order', keyIn(0)).read(patient);
  await eventually(async () => expect((await read()).context['count']).toBe(sentCount));
  await eventually(send);
});

const appending = (length: number): any =>
  assign({ text: ({ context }: any) => (context.text ?? '') + 'x'.repeat(length) });
const ballast = createMachine({ context: { text: 'x'.repeat(1.25 * dataBytesMax) } });
const toShipment = sendToInstance('shipment', ({ context }: any) => context.key, {
  type: 'ship',
  text: 'x'.repeat(1_000),
});
const toOrder = sendToInstance('order', ({ context }: any) => context.key, { type: 'shipped' });
const working = (target: string, actions: unknown = appending(1_000)) => ({
  invoke: { src: 'work', onDone: { target, actions } },
});

it.each(
  Object.entries({
    'wait for a client halfway': {
      first: working('second'),
      second: { on: { go: 'third' } },
      third: working('last'),
    },
    'count approvals': {
      first: {
        on: { go: { actions: appending(10) } },
        always: { guard: ({ context }: any) => context.text?.length === 30, target: 'last' },
      },
    },
    loop: {
      first: working('second'),
      second: {
        after: { 1: 'first' },
        always: { guard: ({ context }: any) => context.text.length === 3_000, target: 'last' },
      },
    },
    'wait for another instance': {
      first: working('second', toShipment),
      second: { on: { shipped: 'last' } },
    },
  }),
)('beyond the reserve, orders that %s end beside instances that never do', async (_, states) => {
  const actors = {
    work: activity(async () => {}),
    hang: activity(() => new Promise(() => {})),
    listen: fromCallback(() => {}),
  };
  const machineOf = (more: object) =>
    createMachine(
      {
        context: ({ input }: any) => input,
        initial: 'open',
        states: { open: { on: { go: 'first', ship: 'first' } }, ...more, last: { type: 'final' } },
      } as never,
      { actors } as never,
    );
  const machines: Replicated<any> = replicate(
    {
      ballast,
      order: machineOf(states),
      shipment: machineOf({ first: { after: { 1: { target: 'last', actions: toOrder } } } }),
      stuck: machineOf({ first: { invoke: [{ src: 'hang' }, { src: 'listen' }] } }),
    },
    { finalKeptMs: 1, effects: 'leader', create: { shipment: true } },
  );
  const { server } = await localServer(machines, { dataBytesMax });
  const keys = await start(machines, server, 40);
  await Promise.all(keys.map((key) => machines.actor(server, 'stuck', key).start(patient)));
  await machines.actor(server, 'ballast', 'b').start(patient);
  const go = (name: string) =>
    Promise.allSettled(
      keys.map((key) => machines.actor(server, name, key).execute({ type: 'go' }, patient)),
    );
  await go('stuck');
  await eventually(async () => {
    await go('order');
    expect((await machines.count(server, { machine: 'order' })).total).toBe(0);
  });
});

it('instances that only grow are named, and forgetting them ends the shortage', async () => {
  const tick = { target: 'open', reenter: true, actions: appending(5_000) };
  const order = createMachine({ initial: 'open', states: { open: { after: { 20: tick } } } });
  const machines = replicate({ order });
  const { server } = await localServer(machines, { dataBytesMax });
  const waits = memoryWaitsOf(server);
  await start(machines, server, 20);
  await eventually(() => expect(waits[0]).toMatch(/the step of order\/o\d+ to "open"/u));
  await actorAdmin(server).forget({ where: { machine: 'order' } });
  await machines.actor(server, 'order', 'new').start(patient);
});

it('a migration that will not fit is refused by a check, an upgrade and a deploy', async () => {
  const order = createMachine({ on: { look: {} } });
  const first = replicate({ order });
  const adding = (length: number, more = {}): Replicated<any> => {
    const migrate = (old: any) => ({ ...old, context: { terms: '€'.repeat(length) } });
    return replicate({ order }, { version: 2, migrate, ...more });
  };
  let { server, options } = await localServer(first, { dataBytesMax });
  const deploy = async (machines: Replicated<any>) => {
    await server.stop();
    server = stoppedLater(await serveMachines(machines, options));
    return machines.actor(server, 'order', 'o1').execute({ type: 'look' }, patient);
  };
  await start(first, server, 100);
  const reason = /need 301100 more bytes of memory.*raise --maxmemory/u;
  expect((await findUnfitInstances(adding(1_000), actorAdmin(server))).shortage).toMatch(reason);
  expect(await findUnfitInstances(adding(100), actorAdmin(server))).not.toHaveProperty('shortage');
  await expect(deploy(adding(1_000))).rejects.toMatchObject({ outcome: 'notDone' });
  expect(JSON.stringify(server.status())).toMatch(reason);
  const manual = adding(1_000, { before: first });
  await deploy(manual);
  await expect(manual.upgrade(server, patient)).rejects.toThrow(reason);
  expect((await deploy(adding(100))).snapshot.context.terms).toHaveLength(100);
});

it('a full server keeps old ids, refuses new work, and ends its workflows', async () => {
  const credit: any = assign({ cents: ({ context }: any) => context.cents + 1 });
  const wallet = createMachine({ context: { cents: 0 }, on: { credit: { actions: credit } } });
  const order = createMachine({
    initial: 'open',
    states: { open: { on: { pay: 'paid' } }, paid: { type: 'final' } },
  });
  const machines = replicate({ wallet, order });
  const { server: first, options } = await localServer(machines, { dataBytesMax });
  let server = first;
  const book = (id: string) =>
    machines.actor(server, 'wallet', 'ann').execute({ type: 'credit' }, { ...patient, id });
  const keys = await start(machines, server, 10);
  await book('first');
  let count = 1;
  const fill = async (): Promise<never> => {
    for (;;) {
      expect(count).toBeLessThan(dataBytesMax / 32);
      const calls = await Promise.allSettled(
        Array.from({ length: 100 }, (_, n) => book(`${count}-${n}`)),
      );
      count += calls.filter(({ status }) => status === 'fulfilled').length;
      for (const call of calls) if (call.status === 'rejected') throw call.reason;
    }
  };
  const refusal = { outcome: 'notDone', message: expect.stringContaining('idKeptMs') };
  await expect(fill()).rejects.toMatchObject(refusal);

  await server.stop();
  const { now } = Date;
  const later = vi.spyOn(Date, 'now').mockImplementation(() => now() + 3 * 86_400_000);
  onTestFinished(() => later.mockRestore());
  server = stoppedLater(await serveMachines(machines, options));
  await expect(fill()).rejects.toMatchObject(refusal);
  await expect(machines.actor(server, 'order', 'new').start(patient)).rejects.toMatchObject(
    refusal,
  );
  for (const key of keys) {
    const paying = machines
      .actor(server, 'order', key)
      .execute({ type: 'pay' }, { ...patient, id: 'pay' });
    expect((await paying).snapshot?.status).toBe('done');
  }
  expect([keys.length, (await book('first')).snapshot?.context]).toEqual([10, { cents: count }]);
});

it('finished instances make room for accepted work, and their keys stay used', async () => {
  let openBank = (): void => {};
  const bank = new Promise<void>((resolve) => (openBank = resolve));
  let chargeCount = 0;
  const charge = activity(() => bank.then(() => `${++chargeCount}`.padEnd(2_000)), {
    concurrency: 20,
  });
  const actions: any = assign({ response: ({ event }: any) => event.output });
  const order = setup({ actors: { charge } }).createMachine({
    initial: 'paying',
    states: {
      paying: { invoke: { src: 'charge', onDone: { target: 'paid', actions } } },
      paid: { type: 'final' },
    },
  });
  const machines: Replicated<any> = replicate({ order });
  const { server } = await localServer(machines, { dataBytesMax });
  const keys = await start(machines, server, 600);
  expect(keys.length).toBeLessThan(600);
  openBank();
  await eventually(async () => {
    expect(chargeCount).toBe(keys.length);
    expect((await machines.count(server, patient)).byState).not.toHaveProperty('paying');
  });
  const orders = keys.map((key) => machines.actor(server, 'order', key));
  const exists = await Promise.all(orders.map((it) => it.exists(patient)));
  const removed = orders.filter((_, n) => !exists[n]);
  expect(removed.length).toBeGreaterThan(0);
  for (const it of removed)
    await expect(it.start(patient)).rejects.toMatchObject({ reason: 'ended' });
});

it('a low limit shortens the log, and a full follower installs a snapshot', async () => {
  const write = assign({ text: ({ event }: any) => event.sign.repeat(50_000) });
  const machines = replicate({ order: createMachine({ on: { write: { actions: write } } }) });
  const members: Awaited<ReturnType<typeof singleMember>>[] = [];
  for (const id of ['s1', 's2', 's3']) members.push({ ...(await singleMember('shop')), id });
  const servers = Object.fromEntries(members.map((it) => [it.id, it.servers.s1]));
  const common = { servers, dataBytesMax, drainMs: 0, settings: { trailingEntriesMax: 0 } };
  const serve = async (member: (typeof members)[number], bootstrap = true) =>
    stoppedLater(await serveMachines(machines, { ...member, ...common, bootstrap }));
  const [first, second, third] = await Promise.all(members.map((member) => serve(member)));
  const writeUntilSnapshot = async (all: readonly MachineServer[]): Promise<void> => {
    const { lastIndex } = first!.status();
    for (let n = 0; all.some((it) => it.status().snapshotIndex <= lastIndex + 10); n++) {
      expect(n).toBeLessThan(1_000);
      const event = { type: 'write', sign: `${n % 10}` };
      await machines.actor(first!, 'order', `o${n % 3}`).execute(event, patient);
    }
  };
  await writeUntilSnapshot([first!, second!, third!]);
  await third!.stop();
  await writeUntilSnapshot([first!, second!]);
  const restarted = await serve(members[2]!, false);
  await machines.actor(first!, 'order', 'o0').execute({ type: 'write', sign: 'z' }, patient);
  const { commitIndex } = first!.status();
  await eventually(() =>
    expect(restarted.status().lastApplied).toBeGreaterThanOrEqual(commitIndex),
  );
  const { context } = await machines.actor(restarted, 'order', 'o0').read(patient);
  expect(context['text'][0]).toBe('z');
});
