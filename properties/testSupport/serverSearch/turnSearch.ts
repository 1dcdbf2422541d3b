/**
 * The invariant Work Takes Turns: beside a backlog of timers, messages or starts of children, calls
 * and repairs are quick, and busy clients do not stop that backlog. All servers of one or two
 * groups share a virtual clock, which each step stalls.
 */
import { assign, createMachine, enqueueActions } from 'xstate';
import { bootstrapServer, createServer, type Server } from '../../../actors/server.js';
import { memoryStore } from '../../../actors/store/memoryStore.js';
import { sleep } from '../../../actors/time/retry.js';
import { shardedConnection } from '../../../services/replicated/client/shardedConnection.js';
import { instance } from '../../../services/replicated/messages/instanceLogic.js';
import { sendToInstance } from '../../../services/replicated/messages/sendToInstance.js';
import {
  interrupterOption,
  type Replicated,
  replicate,
} from '../../../services/replicated/replicate.js';
import { jsonShardCodec } from '../../../services/sharding/shards/shardCodec.js';
import { sharded } from '../../../services/sharding/shards/sharded.js';
import { serverRandom } from '../../../sim/random.js';
import { nextEventLoopTick } from '../../../testing/nodeTick.js';
import { SimulatedInterrupter } from '../actorSearch/simulatedInterrupter.js';
import { ManualClock } from '../manualClock.js';
import { Dice } from '../runs/dice.js';
import { clusterName, inMemory } from './networks.js';

export interface TurnOptions {
  readonly work: 'timers' | 'messages' | 'children';
  readonly groupCount: number;
  readonly stepMs: number;
  /** Whether clients alone would keep the leaders busy. */
  readonly isBusy: boolean;
  /** Whether the work of a call is in a message that it sends. */
  readonly forwards?: boolean;
}

type AnyServer = Server<any, any, any, any>;

const ids = ['s1', 's2', 's3'];
const backlogMs = 3_000;
const callMsMax = 600;
/** Beside busy clients, the backlog may take this many times as long as alone. */
const slowdownMax = 5;

function drawTurns(dice: Dice): TurnOptions {
  return {
    work: dice.pick(['timers', 'messages', 'children'] as const),
    groupCount: dice.between(1, 2),
    stepMs: dice.between(8, 20),
    isBusy: dice.oneIn(3),
    forwards: dice.oneIn(3),
  };
}

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playTurns(
  seed: number,
  options = drawTurns(new Dice(seed)),
): Promise<string | undefined> {
  const clock = new ManualClock();
  let end: { readonly violation?: string } | undefined;
  play(new Dice(seed + 1), clock, options).then(
    () => (end = {}),
    (error: Error) => (end = { violation: `Work Takes Turns: ${error.message}` }),
  );
  while (clock.monotonicMs() < 60_000) {
    await nextEventLoopTick();
    if (end !== undefined) return end.violation;
    if (clock.deferred === 0) clock.stall(5);
    clock.wake();
    clock.turn();
  }
  return 'Progress: a call hangs';
}

function createMachines(
  clock: ManualClock,
  { work, stepMs, groupCount, forwards }: TurnOptions,
  keys: readonly string[],
): Replicated<any> {
  const count = assign(({ context }: any) => {
    clock.stall(stepMs);
    return { count: context.count + 1 };
  });
  const waiting = {
    timers: { after: { 1_000: 'served' } },
    messages: { on: { serve: 'served' } },
    children: { always: 'served' },
  }[work];
  const job = createMachine({
    context: { count: 0 },
    initial: 'waiting',
    states: { waiting, served: { entry: count } },
  } as never);
  const entry = enqueueActions(({ enqueue }: any) => {
    for (const key of keys) {
      if (work === 'children') enqueue.spawnChild('job', { id: key });
      else enqueue(sendToInstance('job', key, { type: 'serve' }));
    }
  });
  const batch = createMachine({ entry } as never, { actors: { job: instance('job') } });
  // With two groups, nothing would slow the callers whose messages leave their group.
  const add =
    forwards && groupCount === 1 ? sendToInstance('cart', 'total', { type: 'count' }) : count;
  const on = { add: { actions: add }, count: { actions: count } };
  const cart = createMachine({ context: { count: 0 }, on } as never);
  const interrupter = (): SimulatedInterrupter =>
    Object.assign(new SimulatedInterrupter(), { nowMs: () => clock.monotonicMs() });
  return replicate({ job, batch, cart }, { [interrupterOption]: interrupter } as never);
}

async function startGroups(
  dice: Dice,
  clock: ManualClock,
  machines: Replicated<any>,
  names: readonly string[],
): Promise<Record<string, AnyServer[]>> {
  const groups: Record<string, AnyServer[]> = {};
  const neighbours = {
    execute: (to: string, command: unknown) => groups[to]![0]!.execute(command),
  };
  for (const group of names) {
    const network = inMemory(clock, undefined);
    const stateMachine = sharded<any, any, any, any>(machines, {
      group,
      isFirst: group === names[0],
      neighbours,
    });
    for (const id of ids) {
      const member = {
        id,
        cluster: clusterName,
        servers: Object.fromEntries(ids.map((other) => [other, other])),
        store: memoryStore({ defer: (run) => clock.defer(run) }),
        random: serverRandom(dice.between(0, 2 ** 30), 0),
      };
      await bootstrapServer(member);
      const server: AnyServer = createServer({
        ...member,
        clock,
        transport: network.transport(id),
        stateMachine,
      });
      (groups[group] ??= []).push(server);
      await server.start();
    }
  }
  await sleep(clock, 1_000);
  if (names.length > 1) {
    const move = { order: 'begin', first: 128, last: 255, to: names[1]! } as const;
    await groups[names[0]!]![0]!.execute(jsonShardCodec.order(move));
    await sleep(clock, 500);
  }
  return groups;
}

async function play(dice: Dice, clock: ManualClock, options: TurnOptions): Promise<void> {
  const { work, groupCount, stepMs, isBusy } = options;
  const keys = Array.from({ length: backlogMs / stepMs }, (_, n) => `${n}`);
  const [machines, names] = [
    createMachines(clock, options, keys),
    ['west', 'east'].slice(0, groupCount),
  ];
  const groups = await startGroups(dice, clock, machines, names);
  const connection = shardedConnection(
    { names: () => names, connectionTo: (name: string) => groups[name]![0]! },
    clock,
  );
  const timed = async (name: string, call: Promise<unknown>): Promise<void> => {
    const sinceMs = clock.monotonicMs();
    await call;
    const ms = clock.monotonicMs() - sinceMs;
    if (!isBusy && ms > callMsMax) throw new Error(`${name} took ${ms} ms beside ${work}`);
  };
  await timed('a start', machines.actor(connection, 'batch', 'june').start());
  if (work === 'timers') await sleep(clock, 1_100);
  const run = { endMs: clock.monotonicMs() + slowdownMax * backlogMs, isOver: false };
  const repeat = async (
    name: string,
    pauseMs: number,
    call: () => Promise<unknown>,
  ): Promise<void> => {
    for (; !run.isOver; await sleep(clock, pauseMs)) await timed(name, call());
  };
  const checkBacklog = async (): Promise<void> => {
    const { total } = await machines.count(connection, { machine: 'job', state: 'served' });
    run.isOver = total === keys.length;
    if (!run.isOver && clock.monotonicMs() > run.endMs)
      throw new Error(`only ${total} of ${keys.length} ${work} had a turn`);
  };
  const overtakeTimer = async (): Promise<void> => {
    const { snapshot } = await machines
      .actor(connection, 'job', dice.pick(keys))
      .execute({ type: 'look' });
    if (snapshot.context.count !== 1)
      throw new Error('an event has overtaken a timer of its instance');
  };
  const repair = {
    duty: 'repair',
    operation: 'resume',
    machine: 'cart',
    key: keys.find((key) => machines.shardOf('cart', key) < 128),
  };
  await Promise.all([
    repeat('a read', 100, checkBacklog),
    repeat('a repair', 200, () => dice.pick(groups.west!).execute(repair)),
    ...(work === 'timers' ? [repeat('an event', 500, overtakeTimer)] : []),
    ...keys
      .slice(0, isBusy ? 30 : 1)
      .map((key) =>
        repeat('a call', isBusy ? 0 : 100, () =>
          machines.actor(connection, 'cart', key).execute({ type: 'add' }),
        ),
      ),
  ]);
  await Promise.all(
    Object.values(groups)
      .flat()
      .map((server) => server.stop()),
  );
}
