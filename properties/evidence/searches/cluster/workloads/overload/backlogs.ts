/**
 * The invariant Work Takes Turns: beside a backlog of timers, messages or starts of children, calls
 * and repairs are quick, and busy clients do not stop that backlog.
 */

import { assign, createMachine, enqueueActions } from 'xstate';
import { messageLimits } from '../../../../../../services/replicated/model/state/outbox.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import { instance } from '../../../../../../services/replicated/step/messages/instanceLogic.js';
import { sendToInstance } from '../../../../../../services/replicated/step/messages/sendToInstance.js';
import { burn } from '../../../../../../testSupport/actorProbes/simulatedInterrupter.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { patient } from '../../../../../../testSupport/runs/programChecks.js';
import type { Workload, World } from '../../world.js';

interface TurnOptions {
  readonly work: 'timers' | 'messages' | 'children';

  readonly stepMs: number;
  /** Whether clients alone would keep the leaders busy. */
  readonly isBusy: boolean;
  /** Whether the work of a call is in a message that it sends. */
  readonly forwards?: boolean;
}

const backlogMs = 3_000;
const callMsMax = 600;
/** Beside busy clients, the backlog may take this many times as long as alone. */
const slowdownMax = 5;

function drawTurns(dice: Dice): TurnOptions {
  return {
    work: dice.pick(['timers', 'messages', 'children'] as const),

    stepMs: dice.between(8, 20),
    isBusy: dice.oneIn(3),
    forwards: dice.oneIn(3),
  };
}

function createMachines({ work, stepMs }: TurnOptions, keys: readonly string[]): Replicated<any> {
  const count = assign(({ context }: any) => {
    burn(stepMs);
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
  const on = {
    forward: { actions: sendToInstance('cart', 'total', { type: 'add' }) },
    add: { actions: count },
  };
  const cart = createMachine({ context: { count: 0 }, on } as never);
  return replicate({ job, batch, cart });
}

export function backlogWorkload(dice: Dice, _isAlone: boolean, given?: object): Workload {
  const options = { ...drawTurns(dice), ...given };
  const keys = Array.from({ length: backlogMs / options.stepMs }, (_, n) => `${n}`);
  const machines = createMachines(options, keys);
  return {
    code: () => machines,
    // The simulator's port gives up on a slow server and retries, which would add to the waits.
    usesShippedClient: true,
    programs: { 'Work Takes Turns': (world) => takeTurns(world, machines, keys, options) },
    describe: () => [JSON.stringify(options)],
  };
}

async function takeTurns(
  { cluster, connection, dice, faults, healed, sleep }: World,
  machines: Replicated<any>,
  keys: readonly string[],
  { work, stepMs, isBusy, forwards }: TurnOptions,
): Promise<void> {
  const { clock } = cluster;
  // With two groups, nothing would slow the callers whose messages leave their group.
  const type = forwards && cluster.groups.length === 1 ? 'forward' : 'add';
  const timed = async (name: string, call: Promise<unknown>, ownMs = 0): Promise<void> => {
    const sinceMs = clock.monotonicMs();
    await call;
    const ms = clock.monotonicMs() - sinceMs;
    if (!isBusy && ms > callMsMax + ownMs && !faults.explain(sinceMs))
      throw new Error(`${name} took ${ms} ms beside ${work}`);
  };
  // A call returns only after the first of its own messages.
  const ownMs = work === 'timers' ? 0 : messageLimits.ownMessagesMax * stepMs;
  await timed('a start', machines.actor(connection, 'batch', 'june').start(), ownMs);
  if (work === 'timers') {
    const countJobs = async () =>
      (await machines.count(connection, { machine: 'job', ...patient })).total;
    while ((await countJobs()) < keys.length) await sleep(100);
    await sleep(1_100);
  }
  const run = { endMs: Number.POSITIVE_INFINITY, isOver: false };
  void healed.then(() => (run.endMs = clock.monotonicMs() + slowdownMax * backlogMs));
  const repeat = async (
    name: string,
    pauseMs: number,
    call: () => Promise<unknown>,
  ): Promise<void> => {
    for (; !run.isOver; await sleep(pauseMs)) await timed(name, call());
  };
  const checkBacklog = async (): Promise<void> => {
    const { total } = await machines.count(connection, {
      machine: 'job',
      state: 'served',
      ...patient,
    });
    run.isOver = total === keys.length;
    if (!run.isOver && clock.monotonicMs() > run.endMs)
      throw new Error(`only ${total} of ${keys.length} ${work} had a turn`);
  };
  const overtakeTimer = async (): Promise<void> => {
    const { snapshot } = await machines
      .actor(connection, 'job', dice.pick(keys))
      .execute({ type: 'look' }, { rejectUnhandled: false });
    if (snapshot.context.count !== 1)
      throw new Error('an event has overtaken a timer of its instance');
  };
  const repair = { duty: 'repair', operation: 'resume', machine: 'cart', key: '0' };
  await Promise.all([
    repeat('a read', 100, checkBacklog),
    repeat('a repair', 200, () => connection.execute(repair as never)),
    ...(work === 'timers' ? [repeat('an event', 500, overtakeTimer)] : []),
    ...keys
      .slice(0, isBusy ? 30 : 1)
      .map((key) =>
        repeat('a call', isBusy ? 0 : 100, () =>
          machines.actor(connection, 'cart', key).execute({ type }),
        ),
      ),
  ]);
}
