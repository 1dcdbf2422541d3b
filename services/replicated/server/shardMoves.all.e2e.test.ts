/** Moves of instances between two groups, each in a server with its own machines and memory. */
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { redisClient } from '../../../cli/testSupport/processes.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { actorAdmin } from '../admin/createActorAdmin.js';
import { replicate } from '../replicate.js';
import { sendToInstance } from '../step/messages/sendToInstance.js';
import { serveMachines } from './nodeServeMachines.js';
import { localServer, patient, stoppedLater } from './testSupport/localServer.fixture.js';

const machinesWith = (states: Record<string, object>) =>
  replicate({
    cart: createMachine({ context: { note: 'x'.repeat(20_000) }, initial: 'open', states }),
  });
const tell = { actions: sendToInstance('cart', ({ event }: any) => event.to, { type: 'hold' }) };
const machines = machinesWith({ open: { on: { hold: 'held', tell } }, held: {} });
const keys = Array.from({ length: 100 }, (_, number) => `c${number}`);

async function twoGroups(secondOptions = {}) {
  const first = await localServer(machines);
  const second = await localServer(machines, { cluster: 'shop/2', ...secondOptions });
  const redis = redisClient(first.adminPort);
  const plan = (change: object) =>
    eventually(() => redis.call('RAFTCHART', 'PLAN', JSON.stringify(change)));
  const report = async () => (await redis.call('RAFTCHART', 'SHARDS')) as string;
  return {
    first,
    second,
    plan,
    join: () => plan({ type: 'join', groups: { 'shop/2': [second.address] } }),
    expectReason: (text: string) => eventually(async () => expect(await report()).toContain(text)),
    expectWait: (text: string) =>
      eventually(async () =>
        expect(JSON.stringify(await actorAdmin(first.server).deploy!())).toContain(text),
      ),
    expectSlots: (...counts: number[]) =>
      eventually(async () =>
        expect(JSON.parse(await report()).groups).toMatchObject(counts.map((slots) => ({ slots }))),
      ),
  };
}

it('the progress of a deploy names a group that is down, and what messages wait for', async () => {
  const { first, second, ...cluster } = await twoGroups();
  await cluster.join();
  await cluster.expectSlots(128, 128);
  await cluster.expectWait('"isComplete":true');
  await second.server.stop();
  const [from, to] = [true, false].map(
    (isFirst) => keys.find((key) => machines.shardOf('cart', key) < 128 === isFirst)!,
  );
  await machines.actor(first.server, 'cart', from!).execute({ type: 'tell', to }, patient);
  await cluster.expectWait('"shop/2","processes":[],"waits":[{"kind":"group"');
  stoppedLater(await serveMachines(machinesWith({ open: {} }), second.options));
  await cluster.expectWait('1 message to shop/2');
  await cluster.expectWait('for the same code in both groups');
});

describe('a move of instances', () => {
  it('waits until its destination has the memory for it', async () => {
    const { first, second, ...cluster } = await twoGroups({ dataBytesMax: 300_000 });
    await Promise.all(keys.map((key) => machines.actor(first.server, 'cart', key).start(patient)));
    await cluster.join();
    await cluster.expectReason('shop/2 has too little memory on s1');
    expect((await machines.count(first.server, patient)).total).toBe(100);

    await second.server.stop();
    stoppedLater(await serveMachines(machines, { ...second.options, dataBytesMax: 1e8 }));
    await cluster.expectSlots(128, 128);
    expect((await machines.count(first.server, patient)).total).toBe(100);
  });

  it('carries ids only to a group that can store them', async () => {
    const { first, second, ...cluster } = await twoGroups({ holdLevel: 9 });
    const key = keys.find((it) => machines.shardOf('cart', it) >= 128)!;
    const hold = () =>
      machines.actor(first.server, 'cart', key).execute({ type: 'hold' }, { ...patient, id: 'a' });
    const { index } = await hold();
    await cluster.join();
    await cluster.expectReason('shop/2 needs feature level 10');
    expect(await hold()).toMatchObject({ index, handled: true });

    await second.server.stop();
    stoppedLater(await serveMachines(machines, { ...second.options, holdLevel: undefined }));
    await cluster.expectSlots(128, 128);
    expect(await hold()).toMatchObject({ index, handled: true });
  });

  it('waits while a deploy has reached only its destination, and fails no instance', async () => {
    const { first, second, ...cluster } = await twoGroups();
    let { server } = second;
    const deploy = async (next: typeof machines, key: string) => {
      await server.stop();
      server = stoppedLater(await serveMachines(next, second.options));
      await eventually(() => next.actor(server, 'cart', key).start(patient));
    };
    await cluster.join();
    await cluster.expectSlots(128, 128);
    const isInFirst = (key: string) => machines.shardOf('cart', key) < 128;
    const held = keys.find(isInFirst)!;
    const others = keys.filter((key) => !isInFirst(key));
    await machines.actor(first.server, 'cart', held).execute({ type: 'hold' }, patient);

    await deploy(machinesWith({ open: {} }), others[0]!);
    await cluster.plan({ type: 'leave', groups: ['shop'] });
    await cluster.expectReason('shop/2 has another chart for cart; finish the deploy');
    await cluster.expectWait('128 shards cannot move while shop/2 has another chart for cart');

    await deploy(machines, others[1]!);
    await first.server.stopped;
    const { snapshot } = await machines.actor(server, 'cart', held).start(patient);
    expect([snapshot.value, snapshot.status]).toEqual(['held', 'active']);
  });
});
