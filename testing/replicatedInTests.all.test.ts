import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, type EventObject, setup } from 'xstate';
import { replicate } from '../services/replicated/replicate.js';
import { activity } from '../services/replicated/step/activity.js';
import { testEvents } from './charts/replay.js';
import type { Sut } from './charts/systemUnderTest.js';
import { testPaths } from './charts/testPaths.js';
import { createTestCluster } from './cluster/createTestCluster.js';

describe('replicated machines in a test cluster', () => {
  const parcel = setup({
    types: { context: {} as { place: string }, events: {} as { type: 'send' } },
    actors: {
      deliver: activity<string, string>(async ({ input }) => {
        await Promise.resolve();
        return `${input}, second floor`;
      }),
    },
    actions: {
      keep: assign({ place: ({ event }) => (event as unknown as { output: string }).output }),
    },
  }).createMachine({
    context: { place: 'depot' },
    initial: 'packed',
    states: {
      packed: { on: { send: 'waiting' } },
      waiting: { after: { 20_000: 'underWay' } },
      underWay: {
        invoke: {
          src: 'deliver',
          input: 'Main Street',
          onDone: { target: 'there', actions: 'keep' },
        },
      },
      there: {},
    },
  });
  const machines = replicate({ parcel });

  it('run timers and activities in virtual time', async () => {
    const cluster = createTestCluster({ stateMachine: machines });
    const logic = machines.actor(cluster, 'parcel', 'one');
    const view = createActor(logic).start();
    await cluster.settled(logic.execute({ type: 'send' }));
    await cluster.advance(19_000);
    expect(view.getSnapshot().value).toBe('waiting');
    cluster.crash(cluster.leader()!);
    await cluster.eventually(() => view.getSnapshot().matches('there'), 60_000);
    expect(view.getSnapshot().context.place).toBe('Main Street, second floor');
    view.stop();
    await cluster.stop();
  });

  it('stay observable after every server has restarted', async () => {
    const cluster = createTestCluster({ stateMachine: machines });
    const logic = machines.actor(cluster, 'parcel', 'two');
    const view = createActor(logic).start();
    for (const id of ['s1', 's2', 's3']) {
      cluster.crash(id);
      await cluster.advance(1_000);
      cluster.restart(id);
      await cluster.advance(1_000);
    }
    await cluster.settled(logic.execute({ type: 'send' }));
    await cluster.eventually(() => view.getSnapshot().matches('waiting'));
    view.stop();
    await cluster.stop();
  });

  it('fail a test if an activity waits for real time', async () => {
    let timer: NodeJS.Timeout | undefined;
    const sleeper = setup({
      actors: {
        sleep: activity(() => new Promise((resolve) => (timer = setTimeout(resolve, 60_000)))),
      },
    }).createMachine({
      initial: 'awake',
      states: { awake: { on: { lie: 'asleep' } }, asleep: { invoke: { src: 'sleep' } } },
    });
    const sleepers = replicate({ sleeper });
    const cluster = createTestCluster({ stateMachine: sleepers });
    const fallingAsleep = cluster.execute({
      machine: 'sleeper',
      key: 'one',
      event: { type: 'lie' },
    });
    await cluster.settled(fallingAsleep);
    await expect(cluster.advance(1_000)).rejects.toThrow(/setTimeout at \S*replicatedInTests/u);
    clearTimeout(timer);
    await cluster.stop();
  });

  it('match their own charts on every path', async () => {
    const gate = setup({ types: { events: {} as { type: 'coin' } | { type: 'push' } } });
    const turnstile = gate.createMachine({
      initial: 'locked',
      states: {
        locked: { on: { coin: 'unlocked' } },
        unlocked: { on: { push: 'locked' }, after: { 500: 'locked' } },
      },
    });
    const turnstiles = replicate({ turnstile });
    const sut = (): Sut<typeof turnstile> => {
      const cluster = createTestCluster({ stateMachine: turnstiles });
      const logic = turnstiles.actor(cluster, 'turnstile', 'north');
      const isTimer = (type: string) => type.startsWith('xstate.after.');
      return {
        send: (event) =>
          isTimer(event.type) ? cluster.advance(600) : cluster.settled(logic.execute(event)),
        check: async ({ value }) => {
          expect((await cluster.settled(logic.read())).value).toBe(value);
        },
        stop: () => cluster.stop(),
      };
    };
    const events = () => [{ type: 'coin' }, { type: 'push' }] as const;
    const { untaken, paths } = await testPaths(turnstile, { events, sut, waive: ['deadlines'] });
    expect([untaken, paths]).toEqual([[], 6]);
  });

  it('differ from a chart that takes an event which they reject', async () => {
    const deaf = replicate({ bell: createMachine({}) });
    const sut = () => {
      const cluster = createTestCluster({ stateMachine: deaf });
      const logic = deaf.actor(cluster, 'bell', 'front');
      const send = (event: EventObject) => cluster.settled(logic.execute(event));
      return { send, check: () => {}, stop: () => cluster.stop() };
    };
    const bell = createMachine({ on: { ring: {} } });
    const ringing = testEvents(bell, { events: [{ type: 'ring' }], sut });
    await expect(ringing).rejects.toThrow('no transition of bell/front takes the event');
  });
});
