/**
 * Programs that use `actor`: `execute`, `send`, change feeds, callbacks, failure, `retry`,
 * `forget`, expiry and lists.
 */

import {
  type AnyActor,
  type AnyEventObject,
  assign,
  createActor,
  emit,
  fromCallback,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { supports } from '../../../../../../actors/capabilities.js';
import type { RaftError } from '../../../../../../actors/raftError.js';
import type { ActorConnection } from '../../../../../../services/replicated/client/followChanges.js';
import { copyJson } from '../../../../../../services/replicated/model/packing/pack.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { now } from '../../../../../../services/replicated/sandbox/stepContext.js';
import { observe } from '../../../../../../services/replicated/testSupport/virtualWeb.fixture.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import {
  check,
  checkEqual,
  isRejected,
  outcomeOf,
  patient,
} from '../../../../../../testSupport/runs/programChecks.js';
import { faultPhaseMs, isIncreasing, until, type Workload, type World } from '../../world.js';

const finalKeptMs = 400;

interface LedgerContext {
  readonly items: readonly number[];
  readonly echoes: readonly number[];
  /** Until this log time, the timer of the state `fragile` throws. */
  readonly brokenUntilMs: number;
}

type LedgerEvent =
  | { readonly type: 'add' | 'shout' | 'echo'; readonly item: number }
  | { readonly type: 'break' | 'close' };

const ledger = setup({
  types: { context: {} as LedgerContext, events: {} as LedgerEvent },
  actors: {
    echo: fromCallback<LedgerEvent>(({ receive, sendBack }) =>
      receive((event) => sendBack({ ...event, type: 'echo' })),
    ),
  },
}).createMachine({
  context: { items: [], echoes: [], brokenUntilMs: 0 },
  invoke: {
    id: 'echo',
    src: 'echo',
    // The callback ends with ACTIVITY_INTERRUPTED if the faults take five leaders.
    onError: { actions: [stopChild('echo'), spawnChild('echo', { id: 'echo' })] },
  },
  initial: 'open',
  on: {
    add: {
      actions: [
        assign({ items: ({ context, event }) => [...context.items, event.item] }),
        emit(({ event }) => ({ type: 'added', item: event.item })),
      ],
    },
    shout: { actions: sendTo('echo', ({ event }) => event) },
    echo: { actions: assign({ echoes: ({ context, event }) => [...context.echoes, event.item] }) },
  },
  states: {
    open: { on: { break: 'fragile', close: 'closed' } },
    fragile: {
      entry: assign({ brokenUntilMs: () => now() + 4_000 }),
      after: {
        20: {
          target: 'mending',
          actions: assign(({ context }) => {
            if (now() < context.brokenUntilMs) throw new Error('broken');
            return {};
          }),
        },
      },
    },
    mending: { after: { 50: 'open' } },
    closed: { type: 'final' },
  },
});

const machines = replicate(
  { ledger },
  {
    create: { ledger: true },
    effects: 'leader',
    finalKeptMs: { ledger: finalKeptMs },
  },
);

/** Events apply once and in order, and an actor sees each change in order, or a reported gap. */
async function sendAndWatch(world: World): Promise<void> {
  const { connection, below, sleep } = world;
  const logic = machines.actor(connection, 'ledger', 'steady');
  const actor = createActor(logic);
  const [states, emitted]: [(readonly number[])[], (number | 'gap')[]] = [[], []];
  const rejected: unknown[] = [];
  const onError = (error: unknown): number => rejected.push(error);
  actor.subscribe({
    next: ({ context }) => states.push(context.items ?? []),
    error: onError,
  });
  (actor as AnyActor).on('*', (event) => {
    if (event.type === '@rejected') rejected.push(event);
    else emitted.push(event.type === 'added' ? (event as AnyEventObject).item : 'gap');
  });
  actor.start();
  // Even items go through `send`, and odd ones through `execute`, some of them twice with one id.
  const count = 10 + below(30);
  const calls: Promise<unknown>[] = [];
  for (let item = 0; item < count; item++) {
    const event = { type: 'add', item } as const;
    const options = { ...(item % 4 === 1 && { id: `item ${item}` }) };
    if (item % 2 === 0) actor.send(event);
    else calls.push(logic.execute(event, options).catch(onError));
    if (item % 4 === 1)
      calls.push(
        sleep(below(400))
          .then(() => logic.execute(event, options))
          .catch(onError),
      );
    if (below(3) === 0) actor.send({ type: 'shout', item });
    if (below(2) === 0) await sleep(below(250));
  }
  await Promise.all(calls);
  await until(world, () => states.at(-1)!.length >= count || rejected.length > 0, 'all are seen');
  const { items, echoes } = (await logic.read()).context;
  actor.stop();
  check(rejected.length === 0, 'events were rejected:', rejected.map(String), rejected);
  check(new Set(items).size === count && items.length === count, 'not applied once:', items);
  check(isIncreasing(items.filter((item) => item % 2 === 0)), 'send reordered:', items);
  check(isIncreasing(echoes), 'a callback repeated or reordered events:', echoes);
  states.forEach((state, n) => {
    const isPrefix = state.every((item, position) => item === items[position]);
    check(isPrefix && state.length >= (states[n - 1]?.length ?? 0), 'an actor saw', state, items);
  });
  const positions = emitted.flatMap((item) => (item === 'gap' ? [] : items.indexOf(item)));
  check(isIncreasing(positions), 'emitted events are repeated or reordered:', emitted, items);
  emitted.forEach((item, n) => {
    const previous = emitted[n - 1] ?? 'gap';
    if (item === 'gap' || previous === 'gap') return;
    check(items.indexOf(item) === items.indexOf(previous) + 1, 'a silent gap:', emitted, items);
  });
}

/** A failed instance keeps its state, rejects events, and resumes with its timers and callback. */
async function failAndRetry(world: World): Promise<void> {
  const { connection, below, sleep } = world;
  const logic = machines.actor(connection, 'ledger', 'fragile');
  await sleep(below(faultPhaseMs));
  check((await logic.start()).created, 'start did not create the instance');
  await logic.execute({ type: 'add', item: 1 });
  const watch = () => observe(machines.actor(anyConnection(world), 'ledger', 'fragile'));
  const early = watch();
  await sleep(100);
  await logic.execute({ type: 'break' });
  const read = () => logic.read();
  await until(world, async () => (await read()).status === 'error', 'the instance fails');
  check(await isRejected(logic.execute({ type: 'add', item: 2 })), 'a failed one applied');
  await until(world, () => early.errors.length > 0, 'an actor learns of the failure');
  const rejections = early.emitted.flatMap(({ type, error }) =>
    type === '@rejected' ? error.message : [],
  );
  if (!world.hasFaults && early.emitted.every(({ type }) => type !== '@compacted'))
    checkEqual(
      'the errors of an actor',
      [String(early.errors), rejections],
      ['Error: broken', ['broken']],
    );
  const { instances } = await machines.list(connection, {
    machine: 'ledger',
    status: 'error',
    ...patient,
  });
  check(instances.map(({ key }) => key).join() === 'fragile', 'the failed ones are', instances);
  if (below(3) > 0) {
    await sleep(below(4_000));
    await until(world, async () => !(await isRejected(logic.retry())), 'retry succeeds');
    await until(world, async () => (await read()).matches('open'), 'the next timer fires');
    const isEchoed = async () =>
      (await logic.execute({ type: 'shout', item: 0 })).snapshot.context.echoes.length > 0;
    await until(world, isEchoed, 'the callback runs again');
    check((await read()).context.items.join() === '1', 'retry changed the items');
  }
  const late = watch();
  await sleep(100);
  await logic.forget();
  if (!world.hasFaults)
    await until(world, () => late.errors.length > 0, 'an actor learns of the removal');
  check(!(await logic.exists()), 'a forgotten instance exists');
}

/** A final instance is kept for `finalKeptMs`. From feature level 10 on, its key stays used. */
async function closeAndExpire(world: World): Promise<void> {
  const { cluster, connection, below, sleep } = world;
  const logic = machines.actor(connection, 'ledger', 'brief');
  const keepsKeys = (group: string) => supports(cluster.storeOf(group).semanticsLevel, 'safeCalls');
  let mustBeUsed = false;
  for (const item of [1, 2]) {
    await sleep(below(1_000));
    const add = () => logic.execute({ type: 'add', item });
    const { snapshot } = await add().then(
      (result) => (check(!mustBeUsed, 'a used key has started afresh'), result),
      async (error: RaftError) => {
        if (error.reason !== 'ended' || item === 1) throw error;
        await until(world, () => cluster.groups.some(keepsKeys), 'a used key has a cause');
        return logic.forget().then(add);
      },
    );
    check(snapshot.context.items.join() === `${item}`, 'an expired instance has', snapshot.context);
    mustBeUsed = cluster.groups.every(keepsKeys);
    const closedMs = cluster.clock.monotonicMs();
    await logic.execute({ type: 'close' });
    await until(world, async () => !(await logic.exists()), 'a final instance expires');
    const keptMs = cluster.clock.monotonicMs() - closedMs;
    check(keptMs >= finalKeptMs - 1, 'a final instance expired after', keptMs);
  }
  const { total } = await machines.count(connection, { prefix: 'brief', ...patient });
  check(total === 0, 'expired instances are counted:', total);
}

/** Returns a client, or in some runs without faults an embedded server, which pushes changes. */
function anyConnection({ connection, cluster, dice, hasFaults }: World): ActorConnection {
  if (hasFaults || cluster.groups.length > 1 || dice.oneIn(3)) return connection;
  const server = dice.pick(cluster.started).servers[0]!;
  const query: ActorConnection['query'] = async (request, options) =>
    options?.consistency === 'local' ? server.query(request) : connection.query(request, options);
  return Object.assign({ propose: true }, connection, { query });
}

/** Listeners send, call, stop their actor and start another one, all in the middle of an update. */
async function callFromListeners(world: World): Promise<void> {
  const [{ dice }, connection] = [world, anyConnection(world)];
  const logic = machines.actor(connection, 'ledger', 'chain');
  const items = dice.list(4, 10, (n) => n);
  const calls: Promise<unknown>[] = [];
  let [sentCount, lateCount] = [0, 0];
  const follow = (snapshot: unknown): void => {
    const actor = createActor(logic, { snapshot: snapshot as never });
    let isStopped = false;
    actor.subscribe(({ context, status }) => {
      if (isStopped && status === 'active') lateCount++;
      if (isStopped || context.items.length !== sentCount) return;
      const event = { type: 'add', item: sentCount++ } as const;
      const isLast = sentCount > items.length;
      if (!isLast && dice.oneIn(2)) return actor.send(event);
      const persisted = actor.getPersistedSnapshot();
      isStopped = true;
      actor.stop();
      if (isLast) return;
      calls.push(outcomeOf(logic.execute(event)), outcomeOf(logic.read()));
      follow(dice.oneIn(2) ? persisted : copyJson(persisted));
    });
    actor.start();
  };
  follow((await logic.start()).snapshot);
  await until(world, () => sentCount > items.length, 'each listener has sent its event');
  for (const call of calls) checkEqual('a call of a listener', await call, 'applied');
  checkEqual('the items', (await logic.read()).context.items, items);
  checkEqual('the number of updates after a stop', lateCount, 0);
}

export const ledgerWorkload = (dice: Dice, isAlone: boolean): Workload => ({
  code: () => machines,
  limits: isAlone
    ? dice.pick([{ changesMax: 3 }, { changesLengthMax: 2_000 }, { eventsMax: 2 }])
    : {},
  programs: {
    'Actors Send and See in Order': sendAndWatch,
    'Failed Instances Wait for Repair': failAndRetry,
    'Final Instances Expire': closeAndExpire,
    'Listeners May Call Back': callFromListeners,
  },
});
