import { describe, expect, inject, it } from 'vitest';
import { assign, createActor, emit, setup } from 'xstate';
import { type ActivityCall, activity } from '../services/replicated/activities/activity.js';
import { sendToInstance } from '../services/replicated/messages/sendToInstance.js';
import { replicate } from '../services/replicated/replicate.js';
import { sharded } from '../services/shards/sharded.js';
import { ShardedClient } from '../services/shards/shardedClient.js';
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
function createGroups(seed: number) {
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
  const machines = replicate({ peer }, { compareEveryMs: 100 });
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
    const stateMachine = sharded(machines, { group, isFirst: position === 0, neighbours });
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
  const seeds = inject('triesAll') ? [1, 2, 3] : [];
  if (seeds.length === 0) it.skip('are tested by test:all only', () => {});

  it.for(seeds)('keep their guarantees through moves and crashes, seed %i', async (seed) => {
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
