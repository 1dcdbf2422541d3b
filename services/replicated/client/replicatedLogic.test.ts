import { afterAll, beforeAll, describe, expect, expectTypeOf, it } from 'vitest';
import {
  assign,
  createActor,
  type EventFromLogic,
  emit,
  type SnapshotFrom,
  setup,
  toPromise,
  waitFor,
} from 'xstate';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { slow } from '../../../testSupport/sampling.js';
import { replicate } from '../replicate.js';
import { scriptedConnection } from '../testSupport/scriptedConnection.fixture.js';
import type { ActorConnection } from './followChanges.js';

const order = setup({
  types: {
    input: {} as { key: string },
    context: {} as { id: string; lines: Map<string, number> },
    events: {} as
      | { type: 'add'; item: string; when?: Date }
      | { type: 'pay' }
      | { type: 'break' }
      | { type: 'hurry' },
    emitted: {} as { type: 'added'; item: string },
    output: {} as { lines: number },
    tags: {} as 'busy',
  },
  actions: {
    add: assign({
      lines: ({ context, event }) =>
        new Map(context.lines).set((event as { item: string }).item, 1),
    }),
    tell: emit(({ event }) => ({ type: 'added', item: (event as { item: string }).item })),
    fail: assign(() => {
      throw new Error('it broke');
    }),
  },
}).createMachine({
  context: ({ input }) => ({ id: input.key, lines: new Map() }),
  initial: 'open',
  states: {
    open: {
      tags: 'busy',
      on: {
        add: { actions: ['add', 'tell'] },
        pay: 'paid',
        break: { actions: 'fail' },
        hurry: 'hurried',
      },
    },
    hurried: { after: { 30: 'paid' } },
    paid: { type: 'final' },
  },
  output: ({ context }) => ({ lines: context.lines.size }),
});

const create = { order: true };
const machines = replicate({ order }, { create });

/** Simulates a remote client: only JSON gets through, and there is no local server. */
function remote(cluster: ActorConnection): ActorConnection {
  const viaJson = (value: unknown) => jsonCodec.decode(jsonCodec.encode(value)) as never;
  return {
    execute: async (command) => viaJson(await cluster.execute(viaJson(command))),
    query: async (query) => viaJson(await cluster.query(viaJson(query))),
    watch: async (query, options) => viaJson(await cluster.watch(viaJson(query), options)),
  };
}

let cluster: Cluster<any, any, any, any>;
let keyCount = 0;

beforeAll(async () => {
  cluster = await createCluster({ servers: 3, stateMachine: machines });
});
afterAll(() => cluster.stop());

describe.each([
  ['a cluster', () => cluster as ActorConnection],
  ['a server', () => [...cluster.servers.values()][1] as ActorConnection],
  ['a remote client', () => remote(cluster)],
])('an actor on %s', (name, connection) => {
  const logicOf = (key = `${name} ${++keyCount}`) => machines.actor(connection(), 'order', key);

  it('has snapshots like any other actor', async () => {
    const actor = createActor(logicOf('o1'), { input: { key: 'o1' } }).start();
    await waitFor(actor, (snapshot) => snapshot.matches('open'));
    expect(actor.getSnapshot().context.id).toBe('o1');
    expect(actor.getSnapshot().hasTag('busy')).toBe(true);
    expect(actor.getSnapshot().can({ type: 'pay' })).toBe(true);
    expect(actor.getSnapshot().can({ type: 'nothing' } as never)).toBe(false);
    actor.stop();
  });

  it('sees what it sends, in order', async () => {
    const logic = logicOf();
    const actor = createActor(logic, { snapshot: await logic.read() }).start();
    const sizes: number[] = [];
    actor.subscribe(({ context }) => sizes.push(context.lines.size));
    for (const item of ['apple', 'pear', 'fig']) actor.send({ type: 'add', item });
    const { context } = await waitFor(actor, ({ context }) => context.lines?.size === 3);
    expect([...context.lines.keys()]).toEqual(['apple', 'pear', 'fig']);
    expect(sizes).toEqual(sizes.toSorted((a, b) => a - b));
    actor.stop();
  });

  it('sees what others send', async () => {
    const logic = logicOf();
    const actor = createActor(logic).start();
    await logic.execute({ type: 'add', item: 'apple' });
    await waitFor(actor, ({ context }) => context.lines?.has('apple'));
    actor.stop();
  });

  it('ends with the output of its machine, even if started after the end', async () => {
    const logic = logicOf();
    const actor = createActor(logic).start();
    actor.send({ type: 'add', item: 'apple' });
    actor.send({ type: 'pay' });
    expect(await toPromise(actor)).toEqual({ lines: 1 });
    expect(actor.getSnapshot().status).toBe('done');
    expect(await toPromise(createActor(logic).start())).toEqual({ lines: 1 });
  });

  it('sees a timer fire', async () => {
    const actor = createActor(logicOf()).start();
    actor.send({ type: 'hurry' });
    expect(await toPromise(actor)).toEqual({ lines: 0 });
  });

  it('emits @rejected for an event that throws, and the state is unchanged', async () => {
    const logic = logicOf();
    const actor = createActor(logic).start();
    const rejection = new Promise<{ event: { type: string }; error: Error }>((resolve) => {
      actor.on('@rejected', (rejected) => resolve(rejected as never));
    });
    actor.send({ type: 'break' });
    const { event, error } = await rejection;
    expect(event).toEqual({ type: 'break' });
    expect(error).toMatchObject({ code: 'RAFT_APPLY_THREW', message: 'it broke' });
    expect((await logic.read()).context.lines.size).toBe(0);
    actor.stop();
  });

  it('rejects an event that cannot be serialized', async () => {
    const logic = logicOf();
    const event = { type: 'add', item: () => 1 } as never;
    await expect(logic.execute(event)).rejects.toThrow('event.item: a function');
  });

  it('resolves execute with the resulting snapshot and the log index', async () => {
    const logic = logicOf();
    const first = await logic.execute({ type: 'add', item: 'apple', when: new Date(0) });
    const second = await logic.execute({ type: 'add', item: 'pear' });
    expect(second.index).toBeGreaterThan(first.index);
    expect(second.snapshot.context.lines).toEqual(
      new Map([
        ['apple', 1],
        ['pear', 1],
      ]),
    );
    expect((await logic.read()).context).toEqual(second.snapshot.context);
  });

  it('stops, starts again, and shares its logic with others', async () => {
    const logic = logicOf();
    const [first, other] = [createActor(logic).start(), createActor(logic).start()];
    first.stop();
    expect(first.getSnapshot().status).toBe('stopped');
    other.send({ type: 'add', item: 'apple' });
    await waitFor(other, ({ context }) => context.lines?.size === 1);
    expect(first.getSnapshot().context).toEqual({});
    other.stop();
  });

  it('emits what the machine emits, once and in the order of the log', slow, async () => {
    const logic = logicOf();
    const actor = createActor(logic).start();
    const received: string[] = [];
    actor.on('added', ({ item }) => received.push(item));
    const items = Array.from({ length: 20 }, (_, n) => `item ${n}`);
    await Promise.all(items.map((item) => logic.execute({ type: 'add', item })));
    await waitFor(actor, ({ context }) => context.lines?.size === 20);
    expect(received).toEqual(items);
    actor.stop();
  });
});

describe('an actor on a cluster in this process', () => {
  it('emits @compacted if the server has dropped the changes', async () => {
    const client = remote(cluster);
    let dropsChanges = false;
    const watch: ActorConnection['watch'] = async (query, options) => {
      const response = await client.watch(query, options);
      return dropsChanges
        ? client.watch({ ...(query as object), after: undefined } as never)
        : response;
    };
    const logic = machines.actor({ ...client, watch }, 'order', 'forgotten');
    const actor = createActor(logic).start();
    const received: string[] = [];
    actor.on('*', ({ type }) => received.push(type));
    await logic.execute({ type: 'add', item: 'apple' });
    await waitFor(actor, ({ context }) => context.lines?.size === 1);
    dropsChanges = true;
    await logic.execute({ type: 'add', item: 'pear' });
    await waitFor(actor, ({ context }) => context.lines?.size === 2);
    expect(received).toEqual(['added', '@compacted']);
    actor.stop();
  });

  it('continues after the leader stops', slow, async () => {
    const ownCluster = await createCluster({ servers: 3, stateMachine: machines });
    try {
      const logic = machines.actor(ownCluster, 'order', 'lasting');
      const actor = createActor(logic).start();
      await logic.execute({ type: 'add', item: 'apple' });
      await ownCluster.leader()?.stop();
      await logic.execute({ type: 'hurry' });
      expect(await toPromise(actor)).toEqual({ lines: 1 });
    } finally {
      await ownCluster.stop();
    }
  });

  it('starts with the state of the local servers', async () => {
    const logic = machines.actor(cluster, 'order', 'known');
    await logic.execute({ type: 'add', item: 'apple' });
    expect(createActor(logic).getSnapshot().context.lines.size).toBe(1);
  });

  it('can be persisted as JSON and restored', async () => {
    const logic = machines.actor(cluster, 'order', 'kept');
    await logic.start();
    const persisted = JSON.parse(JSON.stringify(createActor(logic).getPersistedSnapshot()));
    const actor = createActor(logic, { snapshot: persisted });
    expect(actor.getSnapshot().context).toEqual({ id: 'kept', lines: new Map() });
    expect(actor.getSnapshot().matches('open')).toBe(true);
  });

  it('fails if the instance was removed before the actor saw its final state', async () => {
    const shortLived = replicate({ order }, { create, finalKeptMs: 0 });
    const ownCluster = await createCluster({ servers: 1, stateMachine: shortLived });
    try {
      const logic = shortLived.actor(ownCluster, 'order', 'gone');
      const client = remote(ownCluster);
      let isForgotten = false;
      let signalRemoved = () => {};
      const removed = new Promise<void>((resolve) => (signalRemoved = resolve));
      const watch: ActorConnection['watch'] = async (query, options) => {
        const response = await client.watch(query, options);
        if (!isForgotten) return response;
        await removed;
        return client.watch({ ...(query as object), after: undefined } as never);
      };
      const actor = createActor(shortLived.actor({ ...client, watch }, 'order', 'gone')).start();
      await logic.execute({ type: 'add', item: 'apple' });
      await waitFor(actor, ({ context }) => context.lines?.size === 1);
      const failed = new Promise<unknown>((resolve) => actor.subscribe({ error: resolve }));
      isForgotten = true;
      await logic.execute({ type: 'pay' });
      while ((await ownCluster.query({ machine: 'order', key: 'gone' })) !== undefined);
      signalRemoved();
      expect(await failed).toMatchObject({
        message: 'order/gone was removed before this actor saw its final state',
      });
      expect(actor.getPersistedSnapshot()).toMatchObject({ status: 'error' });
    } finally {
      await ownCluster.stop();
    }
  });

  it('restarts after a stop, as when React mounts twice', async () => {
    const logic = machines.actor(cluster, 'order', 'mounted twice');
    const actor = createActor(logic).start();
    const before = actor.getSnapshot();
    actor.stop();
    Object.assign(actor, { _processingStatus: 0, _snapshot: before });
    actor.start();
    await logic.execute({ type: 'add', item: 'apple' });
    await waitFor(actor, ({ context }) => context.lines?.size === 1);
    actor.stop();
  });

  it('cannot be created for an unknown machine or an invalid key', () => {
    expect(() => machines.actor(cluster, 'lamp' as never, '1')).toThrow('there is no machine lamp');
    expect(() => machines.actor(cluster, 'order', '')).toThrow('a key must be a string');
  });

  it('has the types of its machine', () => {
    const logic = () => machines.actor(cluster, 'order', 'k');
    type Logic = ReturnType<typeof logic>;
    expectTypeOf<EventFromLogic<Logic>['type']>().toEqualTypeOf<
      'add' | 'pay' | 'break' | 'hurry'
    >();
    expectTypeOf<SnapshotFrom<Logic>['context']['lines']>().toEqualTypeOf<Map<string, number>>();
  });
});

it.each([
  ['read', 'a', ['5', '6']],
  ['execute', 'a', ['5', '6']],
  ['read', 'other', ['5', '3', '4', '6']],
])('an actor that starts from %s of %s sees %j at a lagging server', async (call, key, ids) => {
  const { connection, respond } = scriptedConnection();
  const at = (version: number) => ({
    version,
    snapshot: { status: 'active', value: 'open', context: { id: String(version) } },
  });
  const logic = machines.actor(connection, 'order', key);
  const first =
    call === 'read' ? logic.read() : logic.execute({ type: 'hurry' }).then((it) => it.snapshot);
  await respond(call === 'read' ? 'query' : 'execute', at(5));
  const actor = createActor(machines.actor(connection, 'order', 'a'), { snapshot: await first });
  const seen: string[] = [];
  actor.subscribe(({ context }) => seen.push(context.id));
  actor.start();
  await respond('watch', { ...at(3), compacted: true });
  await respond('watch', { version: 6, changes: [at(4), at(6)] });
  expect(seen).toEqual(ids);
  actor.stop();
});
