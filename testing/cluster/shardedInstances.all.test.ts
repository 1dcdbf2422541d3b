import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, emit, setup } from 'xstate';
import { sharded } from '../../services/platform/sharding/shards/sharded.js';
import { ShardedClient } from '../../services/platform/sharding/shards/shardedClient.js';
import { type Replicated, replicate } from '../../services/replicated/replicate.js';
import { type ActivityCall, activity } from '../../services/replicated/step/activity.js';
import { sendToInstance } from '../../services/replicated/step/messages/sendToInstance.js';
import { createTestCluster, type TestCluster } from './createTestCluster.js';

const names = ['west', 'mid', 'east'];
const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
const rounds = 12;

interface PeerContext {
  key: string;
  sent: number;
  paid: number;
  asked: number;
  received: Record<string, number[]>;
}

/** In each round a timer fires, an activity runs, and every peer gets a numbered message. */
function createPeer(pay: (call: ActivityCall<string>) => Promise<void>) {
  return setup({
    types: {
      input: {} as { key: string },
      context: {} as PeerContext,
      events: {} as { type: 'note'; from: string; number: number } | { type: 'ask' },
    },
    actors: { pay: activity(pay) },
  }).createMachine({
    context: ({ input }) => ({ key: input.key, sent: 0, paid: 0, asked: 0, received: {} }),
    initial: 'waiting',
    on: {
      ask: {
        actions: [assign({ asked: ({ context }) => context.asked + 1 }), emit({ type: 'asked' })],
      },
      note: {
        actions: assign(({ context: { received }, event: { from, number } }) => ({
          received: { ...received, [from]: [...(received[from] ?? []), number] },
        })),
      },
    },
    states: {
      waiting: {
        always: { guard: ({ context }) => context.paid === rounds, target: 'resting' },
        after: { 150: 'paying' },
      },
      paying: {
        entry: [
          assign({ sent: ({ context }) => context.sent + 1 }),
          ...keys.map(
            (key) =>
              sendToInstance('peer', key, ({ context }: { context: PeerContext }) => ({
                type: 'note',
                from: context.key,
                number: context.sent,
              })) as never,
          ),
        ],
        invoke: {
          src: 'pay',
          input: ({ context }) => `${context.key} ${context.sent}`,
          onDone: {
            target: 'waiting',
            actions: assign({ paid: ({ context }) => context.paid + 1 }),
          },
        },
      },
      resting: {},
    },
  });
}

/** Three groups of three servers, whose virtual clocks advance in turn. */
function createGroups(seed: number, deployed?: Replicated<any>) {
  let state = seed;
  const below = (bound: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  const groups: Record<string, TestCluster<any, any, any, any>> = {};
  const sleep = (ms: number) =>
    new Promise<void>((wake) => void groups.west!.clock.schedule(ms, wake));
  const calls: ActivityCall<string>[] = [];
  const peer = createPeer((call) => (calls.push(call), sleep(below(120))));
  const machines = replicate({ peer });
  const hosted: Replicated<any> = deployed ?? machines;
  const neighbours = {
    async execute(group: string, command: unknown) {
      // Some commands arrive again much later, and some responses are lost.
      if (below(8) === 0)
        sleep(below(600))
          .then(() => groups[group]!.execute(command))
          .catch(() => {});
      const result = await groups[group]!.execute(command);
      if (below(8) === 0) throw new Error('the response was lost');
      return result;
    },
  };
  for (const [position, group] of names.entries()) {
    const stateMachine = sharded(hosted, { group, isFirst: position === 0, neighbours });
    groups[group] = createTestCluster({ seed: seed + position, stateMachine });
  }
  const advance = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 10) {
      for (const cluster of Object.values(groups)) await cluster.advance(10);
    }
  };
  const settled = async <T>(promise: Promise<T>): Promise<T> => {
    const progress = { isSettled: false };
    const mark = () => Object.assign(progress, { isSettled: true });
    promise.then(mark, mark);
    while (!progress.isSettled) await advance(10);
    return promise;
  };
  const client = new ShardedClient({ groups, machine: machines, clock: groups.west!.clock });
  return { below, groups, calls, machines, advance, settled, client };
}

describe('sharded instances', () => {
  it.for([1, 2, 4])('keep their guarantees through moves and crashes, seed %i', async (seed) => {
    const { below, groups, calls, machines, advance, settled, client } = createGroups(seed);
    const logics = keys.map((key) => machines.actor(client, 'peer', key));
    await settled(Promise.all(logics.map((logic) => logic.start())));
    const watcher = createActor(logics[0]!).start();
    // The owner of each quarter of the shards.
    const owners = ['west', 'west', 'west', 'west'];
    const moves = 10;
    for (let move = 0; move < moves; move++) {
      const quarter = move < 4 ? move : below(4);
      const to = names.filter((name) => name !== owners[quarter])[below(2)]!;
      const ask = () => logics[0]!.execute({ type: 'ask' }, { id: `ask ${move}` });
      await settled(ask());
      const moved = client.move({ first: quarter * 64, last: quarter * 64 + 63, to });
      const counted = machines.count(client);
      await advance(10 * below(4));
      const victim = groups[[to, owners[quarter]!][below(2)]!]!;
      const leader = move % 2 === 0 ? victim.leader() : undefined;
      if (leader !== undefined) victim.crash(leader);
      await settled(moved);
      expect((await settled(counted)).total).toBe(keys.length);
      if (leader !== undefined) victim.restart(leader);
      owners[quarter] = to;
      await settled(ask());
      await advance(100);
    }
    while ((await settled(machines.count(client))).byState.resting !== keys.length)
      await advance(200);
    await advance(1_000);

    const numbers = Array.from({ length: rounds }, (_, round) => round + 1);
    const received = Object.fromEntries(keys.map((key) => [key, numbers]));
    const { instances } = await settled(machines.list(client));
    expect(instances.map(({ snapshot }) => snapshot.context)).toEqual(
      keys.map((key) => ({
        key,
        sent: rounds,
        paid: rounds,
        asked: key === 'a' ? moves : 0,
        received,
      })),
    );
    expect(watcher.getSnapshot().context).toEqual(instances[0]!.snapshot.context);
    watcher.stop();
    // One id for each invocation, and rising tokens for each instance.
    expect(new Set(calls.map(({ id }) => id)).size).toBe(keys.length * rounds);
    expect(new Set(calls.map(({ id, input }) => `${id} ${input}`)).size).toBe(keys.length * rounds);
    expect(calls.some(({ attempt }) => attempt > 1)).toBe(true);
    for (const key of keys) {
      const tokens = calls.filter(({ input }) => input.startsWith(key)).map(({ token }) => token);
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    }
    for (const cluster of Object.values(groups)) cluster.check();
  });
});

describe('an upgrade of sharded instances', () => {
  const trialOf = (state: string, delayMs: number) =>
    createMachine({
      context: ({ input }: { readonly input: unknown }) => ({ input }),
      initial: state,
      states: {
        [state]: { after: { [delayMs]: 'over' }, on: { pause: 'paused' } },
        over: {},
        paused: {},
      },
    });
  const first = replicate({ trial: trialOf('running', 3_600_000) });
  const second = replicate(
    { trial: trialOf('active', 5_000) },
    {
      version: 2,
      before: first,
      migrate(old) {
        if (old.value === 'paused') throw new Error('a paused trial cannot be migrated');
        return old.value === 'running' ? { ...old, value: 'active' } : old;
      },
    },
  );
  const trials = Array.from({ length: 24 }, (_, number) => `t${number}`);

  /** Returns groups with version 2's code and version 1's log. `east` has half the shards. */
  async function deploy() {
    const withOldLog = Object.assign((...args: Parameters<typeof second>) => {
      const machine = second(...args);
      machine.apply({ duty: 'upgrade', release: 1 } as never, {
        index: 0,
        term: 0,
        at: 0,
        random: () => 0,
      });
      return machine;
    }, second);
    const deployment = createGroups(1, withOldLog);
    const { client, settled } = deployment;
    // With this much data, a move of half the shards takes several chunks.
    const input = 'x'.repeat(60_000);
    for (const key of trials) await settled(first.actor(client, 'trial', key).start({ input }));
    await settled(client.move({ first: 128, last: 255, to: 'east' }));
    return deployment;
  }

  it('reaches every group, also while shards move', async () => {
    const { client, settled, advance, groups } = await deploy();
    const moved = client.move({ first: 0, last: 127, to: 'mid' });
    await settled(Promise.all([second.upgrade(client), moved]));
    await advance(5_100);
    expect((await settled(second.count(client))).byState).toEqual({ over: trials.length });
    for (const cluster of Object.values(groups)) cluster.check();
  });

  it('changes no group if an instance of one group cannot follow', async () => {
    const { client, settled } = await deploy();
    const key = trials.find((one) => first.shardOf('trial', one) >= 128)!;
    await settled(first.actor(client, 'trial', key).execute({ type: 'pause' }));
    await expect(settled(second.upgrade(client))).rejects.toThrow(`"${key}"`);
    const { byState } = await settled(first.count(client));
    expect(byState).toEqual({ running: trials.length - 1, paused: 1 });
  });
});
