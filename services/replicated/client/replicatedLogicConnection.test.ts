/** Tests how an actor uses its connection: the order of its events, and how it ends. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createActor, createMachine, setup, toPromise, waitFor } from 'xstate';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { eventually } from '../../../testSupport/eventually.js';
import { slow } from '../../../testSupport/sampling.js';
import { replicate } from '../replicate.js';
import { scriptedConnection } from '../testSupport/scriptedConnection.fixture.js';
import { observe } from '../testSupport/virtualWeb.fixture.js';
import type { ActorConnection } from './followChanges.js';

const order = setup({
  types: {
    context: {} as { lines: string[] },
    events: {} as { type: 'add'; item: string } | { type: 'pay' },
  },
}).createMachine({
  context: { lines: [] },
  initial: 'open',
  states: {
    open: {
      on: {
        add: {
          actions: assign({ lines: ({ context, event }) => [...context.lines, event.item] }),
        },
        pay: 'paid',
      },
    },
    paid: { type: 'final' },
  },
});
const machines = replicate({ order }, { create: { order: true } });

type AnyCluster = Cluster<any, any, any, any>;

/** A connection without local servers. */
function remoteClient(cluster: AnyCluster): ActorConnection {
  return {
    execute: (command) => cluster.execute(command),
    query: (query) => cluster.query(query),
    watch: (query, options) => cluster.watch(query, options),
  };
}

describe('an actor', () => {
  it('batches the events behind one in flight, as they were when sent', async () => {
    const requests: { events: unknown[]; answer: (error?: Error) => void }[] = [];
    const execute = ({ event, events = [event] }: { event: unknown; events?: unknown[] }) =>
      new Promise<never>((resolve, reject) => {
        const answer = (error?: Error) =>
          error === undefined ? resolve({ outcomes: [] } as never) : reject(error);
        requests.push({ events, answer });
      });
    const never = () => new Promise<never>(() => {});
    const logic = machines.actor({ execute, query: never, watch: never }, 'order', 'in turn');
    const [actor, other] = [createActor(logic).start(), createActor(logic).start()];
    const event = { type: 'add', item: 'apple' };
    actor.send(event as never);
    actor.send(event as never);
    event.item = 'pear';
    actor.send(event as never);
    expect(requests).toHaveLength(1);
    other.send({ type: 'pay' });
    expect(requests).toHaveLength(2);
    const rejected = new Promise((resolve) => actor.on('@rejected', resolve));
    requests[0]!.answer(new Error('broken'));
    expect(await rejected).toMatchObject({
      event: { item: 'apple' },
      error: { message: 'broken' },
    });
    await eventually(() => expect(requests.length === 3).toBe(true));
    const items = requests.map(({ events }) => events.map((sent) => Object(sent).item));
    expect(items).toEqual([['apple'], [undefined], ['apple', 'pear']]);
    for (const started of [actor, other]) started.stop();
  });

  it('starts from a snapshot that was read, instead of an empty one', async () => {
    const cluster = await createCluster({ servers: 1, stateMachine: machines });
    const logic = machines.actor(remoteClient(cluster), 'order', 'there');
    await logic.execute({ type: 'add', item: 'apple' });
    expect(createActor(logic).getSnapshot().context).toEqual({});
    const snapshot = await logic.read();
    const actor = createActor(logic, { snapshot }).start();
    expect(actor.getSnapshot()).toBe(snapshot);
    expect(snapshot.context.lines).toEqual(['apple']);
    actor.send({ type: 'add', item: 'pear' });
    await waitFor(actor, ({ context }) => context.lines.length === 2);
    actor.stop();
    await cluster.stop();
  });

  it.each([
    ['cluster', (cluster: AnyCluster) => cluster],
    ['server', (cluster: AnyCluster) => cluster.servers.get('s1')!],
    ['client', remoteClient],
  ])('fails once its %s has stopped, without an unhandled error', async (_, connectionTo) => {
    const cluster = await createCluster({ servers: 1, stateMachine: machines });
    const logic = machines.actor(connectionTo(cluster), 'order', 'left');
    const [silent, actor] = [createActor(logic).start(), createActor(logic).start()];
    const sizes: number[] = [];
    actor.subscribe(({ context }) => sizes.push(context.lines.length));
    const stopped = { code: 'RAFT_STOPPED' };
    const ends = [toPromise(actor), waitFor(actor, (snapshot) => snapshot.matches('paid'))];
    const failures = ends.map((end) => expect(end).rejects.toMatchObject(stopped));
    await logic.execute({ type: 'add', item: 'apple' });
    await waitFor(silent, ({ context }) => context.lines?.length === 1);
    await cluster.stop();
    await Promise.all(failures);
    // The initial state comes first if the actor has found the order missing.
    expect(sizes.filter((size) => size > 0)).toEqual([1]);
    await eventually(() => expect(silent.getSnapshot().status === 'error').toBe(true));
    expect(silent.getSnapshot()).toMatchObject({ error: stopped });
  });
});

const song = setup({
  types: {
    context: {} as { heard: ReadonlySet<string> },
    events: {} as { type: 'next' | 'off' | 'on' },
  },
  actions: {
    hear: assign({ heard: ({ context, event }) => new Set([...context.heard, event.type]) }),
  },
}).createMachine({
  context: { heard: new Set<string>() },
  initial: 'playing',
  states: {
    playing: {
      initial: 'intro',
      states: {
        intro: { on: { next: { target: 'chorus', actions: 'hear' } } },
        chorus: {},
        last: { type: 'history' },
      },
      on: { off: 'paused' },
    },
    paused: { on: { on: 'playing.last' } },
  },
});

it('a persisted snapshot restores with the replicated logic and the plain machine', async () => {
  const machines = replicate({ song });
  await using cluster = await createCluster({ servers: 1, stateMachine: machines });
  const logic = machines.actor(cluster, 'song', 'k');
  for (const type of ['next', 'off'] as const) await logic.execute({ type });
  const snapshot = await logic.read();
  const persisted = createActor(logic, { snapshot }).getPersistedSnapshot();
  const plainActor = createActor(song, { snapshot: persisted as never }).start();
  expect(plainActor.getSnapshot()).toMatchObject({ status: 'active', value: 'paused' });
  plainActor.send({ type: 'on' });
  expect(plainActor.getSnapshot().value).toEqual({ playing: 'chorus' });
  expect(plainActor.getSnapshot().context.heard).toEqual(new Set(['next']));
  for (const snapshot of [persisted, JSON.parse(JSON.stringify(persisted))]) {
    const restored = createActor(logic, { snapshot }).getSnapshot();
    expect(restored).toMatchObject({ status: 'active', value: 'paused' });
    expect(restored.context.heard).toEqual(new Set(['next']));
  }
});

it('an actor whose input cannot be encoded fails, and creates no instance', async () => {
  await using cluster = await createCluster({ servers: 1, stateMachine: machines });
  const logic = machines.actor(cluster, 'order', 'k');
  const actor = createActor(logic, { input: { run() {} } as never }).start();
  await expect(toPromise(actor)).rejects.toThrow('cannot be replicated');
  expect(await logic.find()).toBeUndefined();
});

describe('without a response from the cluster', () => {
  const pending = () => new Promise<never>(() => {});
  const silent = { execute: pending, query: pending, watch: pending };
  const state = { status: 'active', value: 'open', context: { lines: ['tea'] } };
  const logic: any = machines.actor(silent, 'order', 'k');

  it('a failed snapshot in the format of release 0.1.0 is restored as active', () => {
    expect(logic.restoreSnapshot({ ...state, status: 'error', error: 'no' })).toMatchObject({
      ...state,
      error: undefined,
    });
  });

  it('a persisted snapshot keeps its output through JSON', () => {
    const ended = logic.resolve({ ...state, status: 'done', value: 'paid', output: { $set: [1] } });
    const json = JSON.stringify(logic.getPersistedSnapshot(ended));
    expect(logic.restoreSnapshot(JSON.parse(json)).output).toEqual(new Set([1]));
  });

  it('an actor has an empty context, whatever its input', () => {
    const strict = createMachine({ context: ({ input }: any) => ({ name: input.user.name }) });
    const proxy: any = replicate({ strict }).actor(silent, 'strict', 'k');
    for (const input of [undefined, {}, { user: { name: 'ann' } }])
      expect(proxy.getInitialSnapshot(undefined, input).context).toEqual({});
  });

  it('a migration that throws gives an error snapshot only to a tolerant client', () => {
    const migrate = () => {
      throw new Error('no plan');
    };
    const newer = replicate(
      { order },
      { version: 2, migrate, stepTimeoutMs: Number.POSITIVE_INFINITY },
    );
    const resolve = (isTolerant: boolean) =>
      Object(newer.actor({ ...silent, isTolerant }, 'order', 'k')).resolve(state);
    expect(() => resolve(false)).toThrow('no plan');
    expect(resolve(true)).toMatchObject({ status: 'error', context: state.context });
  });
});

it('an actor whose instance ends rejects its queued events before it ends', slow, async () => {
  const cluster = createTestCluster({ stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const execute = async (command: never) => {
    const result = await cluster.execute(command);
    await new Promise<void>((resolve) => cluster.clock.schedule(500, resolve));
    return result;
  };
  await cluster.settled(machines.actor(cluster, 'order', 'k').start());
  const { actor, emitted } = observe(
    machines.actor({ ...remoteClient(cluster as never), execute }, 'order', 'k'),
  );
  actor.send({ type: 'pay' });
  actor.send({ type: 'add', item: 'late' });
  await cluster.eventually(() => actor.getSnapshot().status === 'done');
  expect(emitted).toMatchObject([{ type: '@rejected', event: { item: 'late' } }]);
});

it('a stopped actor gets no preview when the migration that it has requested fails', async () => {
  const { connection, respond } = scriptedConnection();
  const actor = createActor(machines.actor(connection, 'order', 'k')).start();
  const snapshot = { status: 'active', value: 'open', context: {} };
  await respond('watch', {
    version: 1,
    compacted: true,
    snapshot,
    release: 1,
    awaitsMigration: true,
  });
  const send = vi.spyOn(actor.stop(), 'send');
  await respond('execute', new Error('no leader'));
  expect(send).not.toHaveBeenCalled();
});
