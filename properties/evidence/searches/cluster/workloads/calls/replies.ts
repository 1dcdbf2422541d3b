/** Concurrent callers compare replies, and the existence of their instances, with a model. */

import { assign, createMachine, forwardTo } from 'xstate';
import type { RaftError } from '../../../../../../actors/raftError.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import { reply } from '../../../../../../services/replicated/step/messages/reply.js';
import { observe } from '../../../../../../services/replicated/testSupport/virtualWeb.fixture.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import type { Workload, World } from '../../world.js';
import { awaitTeller, teller } from './laterReplies.js';

const creationLaw = 'Only Allowed Calls Create Instances';

const clerk = createMachine({ on: { ask: { actions: reply(({ event }) => event.token) } } });

const kiosk = createMachine({
  context: { count: 0 },
  entry: reply('of the start'),
  invoke: { id: 'clerk', src: clerk },
  after: { 40: { actions: reply('of a timer') } },
  on: {
    take: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context, event }) => new Map([[event.token, context.count]])),
        reply('a second one'),
      ],
    },
    peek: { actions: reply(({ context }) => context.count) },
    ask: { actions: forwardTo('clerk') },
    nod: {},
    shrug: { guard: () => false },
    echo: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ event }) => event.token),
      ],
    },
  },
});

type Kiosks = Replicated<{ kiosk: typeof kiosk; teller: typeof teller }>;

const callTypes = ['take', 'peek', 'ask', 'nod', 'shrug', 'start', 'forget'] as const;

interface Call {
  readonly type: (typeof callTypes)[number];
  readonly id: string | undefined;
  readonly create: boolean;
  readonly snapshot: boolean;
  readonly rejectUnhandled: boolean | undefined;
}

interface Receipt {
  readonly event: { readonly type: string; readonly token: string };
  readonly reply: unknown;
}

interface ReplyPlan {
  /** The machine's option `create`. */
  readonly creates: boolean;
  readonly calls: readonly Call[];
}

export function drawReplyPlan(dice: Dice): ReplyPlan {
  return {
    creates: dice.oneIn(2),
    calls: dice.list(30, 30, () => ({
      type: dice.pick(['take', 'take', 'start', ...callTypes] as const),
      id: dice.oneIn(2) ? undefined : `${dice.between(0, 5)}`,
      create: !dice.oneIn(3),
      snapshot: !dice.oneIn(3),
      rejectUnhandled: dice.pick([undefined, true, false, false]),
    })),
  };
}

async function callKiosks(world: World, machines: Kiosks, plan: ReplyPlan): Promise<void> {
  const callers = ['a', 'b', 'c', 'd'].map((key) => createCaller(world, machines, key, plan));
  for (const round of plan.calls.keys()) {
    await world.sleep(world.below(150));
    // The calls of a round share entries.
    await Promise.all(
      callers.map((call, n) => call(plan.calls.at(round - 7 * n)!, `€${round}.${n}`)),
    );
  }
  const logic = machines.actor(world.connection, 'kiosk', 'a');
  await logic.start();
  const { actor, emitted } = observe(logic);
  await world.sleep(20);
  await logic.execute({ type: 'take', token: 'secret' });
  await world.sleep(50);
  actor.stop();
  checkEqual(
    'what a watcher gets',
    emitted.filter(({ type }) => type !== '@compacted'),
    [],
  );
}

function createCaller(
  { connection, deploying, dice, reach }: World,
  machines: Kiosks,
  key: string,
  plan: ReplyPlan,
) {
  const logic = machines.actor(connection, 'kiosk', key);
  const receipts = new Map<string | undefined, Receipt>();
  let isDeploying = false;
  void deploying.then(() => (isDeploying = true));
  /** Whether the first `start` with each id has created the instance. */
  const creationsById = new Map<string | undefined, boolean>();
  /** Undefined while the instance does not exist. */
  let count: number | undefined;
  const start = async (id: string | undefined): Promise<void> => {
    if (id === undefined || !creationsById.has(id)) {
      creationsById.set(id, count === undefined);
      count ??= 0;
    }
    const result = await logic.start({ id }).then(
      ({ created }) => created,
      (error: RaftError) => {
        if (error.reason !== 'idReused') throw error;
        return error.reason;
      },
    );
    // Only a repetition after `forget` leaves the instance missing.
    const expected = count === undefined ? 'idReused' : creationsById.get(id);
    checkEqual('whether a start creates', result, expected, creationLaw);
  };
  return async ({ type, ...options }: Call, token: string): Promise<void> => {
    if (type === 'start') return start(options.id);
    if (type === 'forget') {
      count = undefined;
      return logic.forget();
    }
    const { id, create, snapshot } = options;
    const isStrict = options.rejectUnhandled !== false;
    const stored = receipts.get(id);
    // For a strict call, an ignored event has not used up its id.
    const first = isStrict && stored?.event.type === 'shrug' ? undefined : stored;
    const event = stored !== undefined && !dice.oneIn(3) ? stored.event : { type, token };
    const result = await logic.execute(event, options).catch((error: RaftError) => {
      if (!['missing', 'unhandled', 'idReused'].includes(error.reason!)) throw error;
      return error.reason!;
    });
    const isReused = first !== undefined && first.event !== event;
    // An id from another version of the machines matches any event.
    if (!(isReused && isDeploying))
      checkEqual('whether the id is reused', result === 'idReused', isReused);
    const isMissing = !first && count === undefined && !(create && plan.creates);
    checkEqual('whether the instance is missing', result === 'missing', isMissing, creationLaw);
    const isRejected = isStrict && event.type === 'shrug' && !first && !isMissing;
    checkEqual('whether the event is rejected', result === 'unhandled', isRejected);
    if (isRejected) reach('an unhandled event was rejected');
    if (typeof result === 'string')
      return checkEqual(
        'whether it exists',
        await logic.exists(),
        count !== undefined,
        creationLaw,
      );
    if (id !== undefined && creationsById.has(id)) reach('an id served a start and an event');
    let expected = first?.reply;
    if (first === undefined) {
      count = (count ?? 0) + Number(event.type === 'take');
      const replies = { take: new Map([[event.token, count]]), peek: count, ask: event.token };
      expected = Reflect.get(replies, event.type);
      if (id !== undefined) receipts.set(id, { event, reply: expected });
    }
    checkEqual(`the reply to ${event.type}`, result.reply, expected);
    checkEqual('the count', result.snapshot?.context.count, snapshot ? count : undefined);
  };
}

/** A reply beyond the limit rejects its step, and none of the others in its entry. */
async function echoAtLimit(world: World, machines: Kiosks, lengthMax: number): Promise<void> {
  const logic = machines.actor(world.connection, 'kiosk', 'echo');
  await logic.start();
  const excesses = world.dice.list(8, 8, () => world.dice.between(-1, 1));
  const calls = excesses.map(async (excess, n) => {
    await world.sleep(500 * world.below(4));
    const token = 'x'.repeat(lengthMax - '""'.length + excess);
    const outcome = await logic
      .execute({ type: 'echo', token }, { id: world.dice.pick([undefined, `${n}`]) })
      .then(
        (result) => result.reply,
        (error: RaftError) => error.reason,
      );
    checkEqual('a long reply', outcome, excess > 0 ? 'tooLarge' : token);
  });
  await Promise.all(calls);
  const { length } = excesses.filter((excess) => excess <= 0);
  checkEqual('the count of echoes', (await logic.read()).context.count, length);
}

export function replyWorkload(dice: Dice): Workload {
  const plan = drawReplyPlan(dice);
  const machines = replicate({ kiosk, teller }, { create: { kiosk: plan.creates } });
  const replyLengthMax = dice.pick([80, 1_000]);
  const run = async (world: World): Promise<void> => {
    await Promise.all([
      callKiosks(world, machines, plan),
      echoAtLimit(world, machines, replyLengthMax),
    ]);
  };
  return {
    code: () => machines,
    limits: { replyLengthMax },
    programs: {
      'Replies Reach Their Callers': run,
      'Waiting Calls Get Their Own Replies': (world) => awaitTeller(world, machines),
    },
  };
}
