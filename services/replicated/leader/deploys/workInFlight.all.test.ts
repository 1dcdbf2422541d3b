import { describe, expect, it } from 'vitest';
import { assign, createMachine, spawnChild } from 'xstate';
import { exactClock } from '../../../../sim/time/exactClock.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { Instances } from '../../instances.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { StoredCharts } from '../../model/state/storedCharts.js';
import {
  definitionOf,
  type Replicated,
  replicate,
  unnamedSiblingsOption,
} from '../../replicate.js';
import { startWorker } from '../../server/client/nodeWorker.js';
import { activity } from '../../step/activity.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { attachSearch } from '../searchHooks.js';

const machinesOf = (config: object, options = {}): Replicated<any> =>
  replicate({ m: createMachine(config as never) }, {
    create: { m: true },
    ...options,
    [unnamedSiblingsOption]: true,
  } as never);

async function start(machines: Replicated<any>) {
  const deployment = new Deployment(machines, 1);
  await deployment.wait(1_000);
  const logic = machines.actor(deployment.connection, 'm', 'k');
  const send = (type: string, id?: string) =>
    deployment.settle(logic.execute({ type }, { id, rejectUnhandled: false }));
  return { deployment, send };
}

describe('inline logic', () => {
  const calls: string[] = [];
  const hang = (line: string) => new Promise(() => void calls.push(line));
  const closure = (name: string) => activity(({ input }) => hang(`${name} ${String(input)}`));
  const functions: Record<string, object> = {
    a: activity(({ input }) => hang(`a ${String(input)}`)),
    b: activity(({ input }) => hang(`b ${String(input)}`)),
    c: activity(({ input }) => hang(`c ${String(input)}`)),
    d: activity(({ input }) => hang(`d ${String(input)}`)),
  };
  const spawn = (name: string, id?: string) => spawnChild(closure(name), { id, input: name });
  /** Each kind of chart runs the function of each name with that name as its input. */
  const charts = {
    events: (names: string[]) => ({
      on: Object.fromEntries(names.map((name) => [name, { actions: spawn(name) }])),
    }),
    spawnIds: (names: string[]) => ({ entry: names.map((name) => spawn(name, name)) }),
    invokeIds: (names: string[]) => ({
      invoke: names.map((id) => ({ id, src: closure(id), input: id })),
    }),
    inputs: (names: string[]) => ({
      invoke: names.map((input) => ({ src: closure(input), input })),
    }),
    spawnInputs: (names: string[]) => ({ entry: names.map((name) => spawn(name)) }),
    texts: (names: string[]) => ({
      invoke: names.map((name) => ({ src: functions[name], input: name })),
    }),
  };
  const edition = (kind: keyof typeof charts, names: string, options = {}) =>
    machinesOf(charts[kind](names.split('')), options);

  it.each([
    ['events', 'cba', ['a a']],
    ['spawnIds', 'cba', ['a a', 'b b']],
    ['invokeIds', 'cba', ['a a', 'b b', 'c c']],
    ['texts', 'ba', 'refused'],
    ['inputs', 'cba', 'refused'],
    ['spawnInputs', 'ba', 'refused'],
    ['events', 'cb', 'refused'],
    ['spawnIds', 'cb', 'refused'],
    ['invokeIds', 'cb', 'refused'],
    ['texts', 'cd', ['c a', 'd b']],
  ] as const)('that is told apart by %s, from ab to %s: %s', async (kind, names, expected) => {
    const { deployment, send } = await start(edition(kind, 'ab'));
    await send('a');
    await deployment.wait(100);
    calls.length = 0;
    await deployment.deploy(edition(kind, names));
    expect(calls.sort()).toEqual(expected === 'refused' ? [] : expected);
    if (expected === 'refused') expect(deployment.leader.versions!.blockedBy).toContain('`id`');
  });

  const invoked = (name: string, id?: string) => ({ src: functions[name], input: name, id });
  const finished = { src: activity(async () => void calls.push('again')) };
  const shared = (first: string) => ({
    on: {
      other: { actions: spawnChild(functions[first] as never, { input: first }) },
      a: { actions: spawnChild(functions['a'] as never, { input: 'a' }) },
    },
  });
  const regions = (...keys: string[]) => ({
    type: 'parallel',
    states: Object.fromEntries(keys.map((key) => [key, { invoke: invoked(key[0]!) }])),
  });

  it.each([
    ['gets ids', charts.inputs(['a', 'b']), charts.invokeIds(['a', 'b']), ['a a', 'b b']],
    [
      'is spawned elsewhere',
      { entry: spawn('a', 'a') },
      { id: 'other', ...charts.spawnIds(['b', 'a']) },
      ['a a'],
    ],
    ['has finished', { invoke: finished }, { invoke: [invoked('b'), finished] }, []],
    ['stays shared', shared('a'), shared('a'), ['a a']],
    ['stops being shared', shared('a'), shared('b'), []],
    ['is in one renamed region', regions('a', 'b'), regions('b', 'a2'), ['a a', 'b b']],
    ['is in two renamed regions', regions('a', 'b'), regions('b2', 'a2'), []],
  ])('that %s keeps its function, or is refused', async (_, before, after, expected) => {
    const { deployment, send } = await start(machinesOf(before));
    await send('a');
    await deployment.wait(100);
    calls.length = 0;
    const value = Object.fromEntries(Object.keys(Object(after).states ?? {}).map((it) => [it, {}]));
    await deployment.deploy(
      machinesOf(after, { version: 2, migrate: (old: object) => ({ ...old, value }) }),
    );
    expect(calls.sort()).toEqual(expected);
    if (expected.length === 0) expect(deployment.leader.versions!.blockedBy).toContain('`id`');
  });

  it.each([
    ['has got an id', { invoke: invoked('a') }, { invoke: [invoked('b'), invoked('a', 'a')] }],
    ['is not shared', shared('a'), shared('b')],
  ])('is not mistaken by a worker in whose chart it %s', async (_, before, after) => {
    const { deployment, send } = await start(machinesOf(before));
    const clock = exactClock(deployment.cluster.simulation.surroundings.clock);
    const worker = startWorker(machinesOf(after), Object.assign(deployment.connection, { clock }));
    await deployment.settle(worker.ready);
    calls.length = 0;
    await send('a');
    await deployment.wait(500);
    expect(calls).toEqual(['a a']);
  });

  it('with an id outlives a new name of the event that has spawned it', async () => {
    const on = (type: string) => machinesOf({ on: { [type]: { actions: spawn('a', 'a') } } });
    const { deployment, send } = await start(on('go'));
    await send('go');
    await deployment.wait(100);
    calls.length = 0;
    await deployment.deploy(on('begin'));
    expect(calls).toEqual(['a a']);
  });

  it.each([
    ['events', 'cba', 1, 1],
    ['invokeIds', 'cba', 1, 2],
    ['texts', 'cb', 1, 1],
    ['texts', 'ba', 1, 0],
    ['invokeIds', 'ab', 2, 0],
  ] as const)(
    'with %s runs on a worker with %s of version %i only as it was invoked',
    async (kind, names, version, running) => {
      const { deployment, send } = await start(edition(kind, 'ab'));
      const clock = exactClock(deployment.cluster.simulation.surroundings.clock);
      const connection = Object.assign(deployment.connection, { clock });
      const worker = startWorker(edition(kind, names, { version }), connection);
      await deployment.settle(worker.ready);
      calls.length = 0;
      await send('a');
      await deployment.wait(500);
      expect(calls.sort()).toEqual(kind === 'events' ? ['a a'] : ['a a', 'b b']);
      const reply = deployment.connection.query({ inspect: 'workers' } as never);
      expect(await deployment.settle(reply)).toMatchObject({ inspected: [{ running }] });
    },
  );
});

it.each([
  ['ab', 'ac', { a: 'a', c: 'b' }],
  ['ab', 'ba', 'refused'],
  ['ab', 'cab', 'refused'],
  ['ab', 'b', 'refused'],
  ['a', 'ba', 'refused'],
])('invocations of one src keep their outcomes from %s to %s', async (before, after, expected) => {
  const edition = (names: string): Replicated<any> => {
    const echo = activity(async ({ input }) => (names === after ? input : new Promise(() => {})));
    const invoke = names.split('').map((input) => ({
      src: 'echo',
      input,
      onDone: { actions: assign({ [input]: ({ event }: any) => event.output }) },
    }));
    return replicate({ m: createMachine({ invoke } as never, { actors: { echo } }) }, {
      [unnamedSiblingsOption]: true,
    } as object);
  };
  const { deployment, send } = await start(edition(before));
  await send('look');
  await deployment.deploy(edition(after));
  if (expected === 'refused') expect(deployment.leader.versions!.blockedBy).toContain('`id`');
  else expect((await send('look')).snapshot.context).toEqual(expected);
});

it.each([
  ['a rollback of the workers', 'charge 1'],
  ['the deploy of the servers', 'charge 2'],
])('an attempt that has lost two workers with its code waits until %s', async (_, expected) => {
  const calls: string[] = [];
  const edition = (version: number) => {
    const src = activity(() => new Promise(() => void calls.push(`charge ${version}`)));
    return machinesOf({ invoke: { id: 'charge', src } }, { version });
  };
  const { deployment, send } = await start(edition(1));
  const clock = exactClock(deployment.cluster.simulation.surroundings.clock);
  /** Returns the function that cuts the worker off. */
  const addWorker = async (version: number) => {
    const connection = Object.assign(deployment.cluster.program().client, { clock });
    const worker = startWorker(edition(version), connection, { leaseMs: 1_000, log() {} });
    await deployment.settle(worker.ready);
    return () => Object.assign(connection, { execute: () => new Promise(() => {}) });
  };
  for (let loss = 0; loss < 2; loss++) {
    const cutOff = await addWorker(1);
    await send('look');
    await deployment.wait(200);
    cutOff();
    await deployment.wait(1_500);
  }
  await addWorker(2);
  await deployment.wait(500);
  const described = actorAdmin(deployment.connection).describe({ machine: 'm', key: 'k' });
  expect(await deployment.settle(described)).toMatchObject({ activities: [{ waitsFor: 'code' }] });
  await (expected === 'charge 1' ? addWorker(1) : deployment.deploy(edition(2)));
  await deployment.wait(2_000);
  expect(calls).toEqual(['charge 1', 'charge 1', expected]);
});

const count = { actions: assign(({ context }: any) => ({ count: context.count + 1 })) };

it('an event that the chart does not know keeps its id until a deploy adds it', async () => {
  const edition = (on: object) => machinesOf({ context: { count: 0 }, on });
  const { deployment, send } = await start(edition({}));
  const { index } = await send('add', 'x');
  expect(await send('add', 'x')).toMatchObject({ index, handled: false });
  await deployment.deploy(edition({ add: count }));
  await send('add', 'x');
  expect(await send('add', 'x')).toMatchObject({
    handled: true,
    snapshot: { context: { count: 1 } },
  });
});

it('a message for a paused instance returns if a rollback removes its transition', async () => {
  const tell = { actions: sendToInstance('m', 'to', { type: 'add' }) };
  const edition = (on: object) =>
    machinesOf({ context: { count: 0 }, on: { tell, '@undelivered': count, ...on } });
  const { deployment, send } = await start(edition({ add: count }));
  const [admin, receiver] = [actorAdmin(deployment.connection), { machine: 'm', key: 'to' }];
  await send('tell');
  await deployment.settle(admin.pause(receiver));
  await send('tell');
  await deployment.deploy(edition({}));
  await deployment.settle(admin.resume(receiver));
  expect((await send('other')).snapshot.context).toEqual({ count: 1 });
});

describe('a message from another group', () => {
  const tell = { actions: sendToInstance('m', 'to', { type: 'add' }) };
  const edition = (on: object, version = 1) =>
    machinesOf({ context: { count: 0 }, on: { tell, ...on } }, { version });
  const editions = {
    without: edition({}),
    with: edition({ add: count }),
    other: edition({ add: count, other: count }),
    second: edition({ add: count }, 2),
  };

  function groupOf(name: keyof typeof editions, address: string) {
    const log = new InstancesLog(editions[name]('s1') as unknown as Instances);
    const set = chartSetOf(definitionOf(editions[name]).codeVersions.newest);
    const charts = StoredCharts.first(set, true);
    const { store } = log.instances[attachSearch]();
    Object.assign(store, { semanticsLevel: newestSemantics, machinesVersion: set.version, charts });
    log.instances.whenServing((shard) => shard === shardOfAddress(address));
    return { log, outbox: store.outbox, id: set.id };
  }

  it.each([
    ['with', 'with', 'without', 'waits'],
    ['second', 'second', 'with', 'waits'],
    ['with', 'without', 'without', 'is kept'],
    ['with', 'with', 'other', 'is applied'],
    ['without', 'without', 'without', 'is kept'],
  ] as const)('that was sent under %s, and goes from %s to %s, %s', (sent, from, to, expected) => {
    const [sender, receiver] = [groupOf(sent, 'm/k'), groupOf(to, 'm/to')];
    sender.log.send({ type: 'tell' });
    const [messages, charts] = [sender.outbox.messages(), groupOf(from, 'm/k').id];
    const deliver = () => receiver.log.apply({ duty: 'deliver', messages, charts });
    if (expected === 'waits') expect(deliver).toThrow('must wait');
    else deliver();
    const context = expected === 'waits' ? undefined : { count: Number(expected === 'is applied') };
    expect(receiver.log.state('to')?.context).toEqual(context);
    expect(receiver.outbox.deadLetters.count).toBe(Number(expected === 'is kept'));
  });
});
