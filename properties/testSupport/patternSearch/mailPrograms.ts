/** Messages that cannot be delivered at once: those that return, and those that wait. */
import { assign, createMachine, enqueueActions, forwardTo } from 'xstate';
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import { sendToInstance } from '../../../services/replicated/messages/sendToInstance.js';
import { type Replicated, replicate } from '../../../services/replicated/replicate.js';
import { attachSearch } from '../../../services/replicated/searchHooks.js';
import { shardOf } from '../../../services/replicated/sharding/shardsOfRequest.js';
import {
  type ClientScenario,
  checkEqual,
  outcomeOf,
  postponed,
  until,
  type World,
} from '../actorSearch/clientWorld.js';
import { checkPrerequisites } from '../actorSearch/storeChecks.js';
import type { Dice } from '../runs/dice.js';

const [outboxLengthMax, inboxLengthMax] = [5_000, 20_000];

const note = (read: (event: any) => unknown) =>
  assign(({ context, event }: any) => ({ notes: [...context.notes, read(event)] }));

const post = enqueueActions(({ enqueue, event }: any) => {
  for (const { machine = 'box', to, options, padding = 0, ...letter } of event.letters)
    enqueue(sendToInstance(machine, to, { ...letter, text: 'x'.repeat(padding) }, options));
});

/** Returns `depth` + 1 nested senders. A letter lists the depths that handle its return. */
function senderOf(depth: number, on: object = {}): any {
  return createMachine({
    context: { notes: [] },
    invoke: depth > 0 ? { id: 'child', src: senderOf(depth - 1) } : [],
    on: {
      ...on,
      post: [
        { guard: ({ event }: any) => event.depth < depth, actions: forwardTo('child') },
        { actions: post },
      ],
      '@undelivered': {
        guard: ({ event }: any) => event.event.handlers.includes(depth),
        actions: note(({ reason }) => reason),
      },
    },
  } as never);
}

const notesOf = ({ context, children }: any): string[][] => [
  ...(children.child ? notesOf(children.child.getSnapshot()) : []),
  context.notes,
];

/** For each receiver: the reason with which its letter returns, and the letter. */
const undeliverable = {
  closed: ['final', { type: 'note' }],
  stillborn: ['final', { type: 'note', machine: 'ended' }],
  broken: ['failed', { type: 'note' }],
  throwing: ['threw', { type: 'throw' }],
  deaf: ['unhandled', { type: 'other', options: { returnUnhandled: true } }],
  absent: ['missing', { type: 'note', options: { create: false } }],
} as const;

class MailTest {
  /** Whether the event `throw` throws. */
  #isBroken = true;
  readonly machines: Replicated<any>;

  constructor() {
    const mayThrow = assign(() => {
      if (this.#isBroken) throw new Error('broken');
      return {};
    });
    const on = {
      throw: { actions: mayThrow },
      break: {
        actions: enqueueActions(({ enqueue }) => enqueue.raise({ type: 'throw' }, { delay: 1 })),
      },
    };
    this.machines = replicate({
      sender: senderOf(2, on),
      ended: createMachine({ initial: 'over', states: { over: { type: 'final' } } }),
      box: createMachine({
        context: { notes: [] },
        initial: 'open',
        states: { open: { on: { close: 'closed' } }, closed: { type: 'final' } },
        on: { ...on, note: { actions: note(({ n }) => n) } },
      } as never),
    });
  }

  /** A letter returns to the nearest actor, from its sender upwards, that handles it. */
  async returnLetters(world: World): Promise<void> {
    const { dice, connection } = world;
    const admin = actorAdmin(connection);
    const sender = this.machines.actor(connection, 'sender', 'returns');
    const box = (key: string) => this.machines.actor(connection, 'box', key);
    const breakDown = async (logic: typeof sender) => {
      await logic.execute({ type: 'break' });
      await until(world, async () => (await logic.read()).status === 'error', 'an instance fails');
    };
    const expected: string[][] = [[], [], []];
    const send = (to: keyof typeof undeliverable) => {
      const [[reason, letter], depth] = [undeliverable[to], dice.pick([0, 0, 1, 2])];
      const handlers = [...dice.subset(0, 2, [0, 1]), 2];
      expected[Math.min(...handlers.filter((it) => it >= depth))]!.push(reason);
      return sender.execute({
        type: 'post',
        depth,
        letters: [{ ...letter, to, handlers }],
      } as never);
    };
    const compare = async () => {
      const read = async () => notesOf(await sender.read());
      const { length } = expected.flat();
      await until(world, async () => (await read()).flat().length >= length, 'a letter returns');
      checkEqual('the returned letters', await read(), expected);
    };
    await box('closed').execute({ type: 'close' });
    await breakDown(box('broken'));
    for (const to of Object.keys(undeliverable)) await send(to as never).then(compare);

    // These letters return while their sender has failed.
    const deaf = { machine: 'box', key: 'deaf' };
    await admin.pause(deaf);
    await send('deaf');
    await send('deaf');
    await breakDown(sender);
    await admin.resume(deaf);
    await world.sleep(100);
    this.#isBroken = false;
    await sender.retry();
    await compare();
  }

  /** Letters for a full inbox wait in order, and hold up none from another shard. */
  async fillInbox(world: World): Promise<void> {
    const { dice, connection, servers } = world;
    const [admin, full] = [actorAdmin(connection), { machine: 'box', key: 'full' }];
    const { store } = servers.get('s1')![attachSearch]();
    const keyIn = (machine: string, shard: number): string => {
      for (let n = 0; ; n++) if (shardOf(machine, `k${n}`) === shard) return `k${n}`;
    };
    const neighbour = keyIn('box', shardOf('box', full.key));
    const [blocked, free, relay] = dice
      .subset(3, 3, [0, 1, 100, 255])
      .map((it) => keyIn('sender', it));
    const box = (key: string) => this.machines.actor(connection, 'box', key);
    const send = async (from: string, to: string, numbers: number[], fields: object = {}) => {
      const letters = numbers.map((n) => ({ type: 'note', to, n, ...fields }));
      await this.machines
        .actor(connection, 'sender', from)
        .execute({ type: 'post', letters } as never);
      const problem = checkPrerequisites(store);
      checkEqual('the problem', problem, undefined, 'Moves Carry All Data');
    };
    const expectNotes = async (key: string, numbers: number[]) => {
      const read = async () => (await box(key).read()).context.notes;
      await until(world, async () => (await read()).length >= numbers.length, `${key} gets all`);
      checkEqual(`the notes of ${key}`, await read(), numbers);
    };
    const options = { create: false };
    await box(full.key).start();
    await admin.pause(full);
    for (const [n, fields] of [{ options }, { padding: inboxLengthMax }].entries()) {
      await send(blocked!, full.key, [n + 1], fields);
      await until(world, () => store.outbox.length === 0, 'a letter reaches the inbox');
    }
    await send(blocked!, full.key, [3, 4, 5], { options });
    await send(free!, neighbour, [1, 2, 3, 4]);
    await expectNotes(neighbour, [1, 2, 3, 4]);

    // With the outbox full too, a client is told to wait, and a letter that causes another waits.
    await send(blocked!, full.key, [6], { padding: outboxLengthMax });
    checkEqual('a further letter', await outcomeOf(send(blocked!, full.key, [0])), postponed);
    const letters = [{ type: 'note', to: neighbour, n: 5 }];
    await send(free!, relay!, [0], { machine: 'sender', type: 'post', letters });
    await world.sleep(150);
    await expectNotes(neighbour, [1, 2, 3, 4]);
    await expectNotes(full.key, []);
    await admin.resume(full);
    await expectNotes(full.key, [1, 2, 3, 4, 5, 6]);
    await expectNotes(neighbour, [1, 2, 3, 4, 5]);
  }
}

export function mailScenario(dice: Dice): ClientScenario {
  const test = new MailTest();
  let returning: Promise<void>;
  return {
    stateMachine: test.machines,
    servers: 1,
    limits: {
      eventLengthMax: 2 * inboxLengthMax,
      inboxLengthMax,
      outboxLengthMax,
      outboxLengthForRepliesMax: outboxLengthMax,
      reservedLengthPerShard: 1,
      deliveredPerEntryMax: dice.between(1, 2),
      batchCountMax: dice.between(1, 3),
    },
    programs: {
      'Rejected Messages Return': (world) => (returning = test.returnLetters(world)),
      // The audit of a full inbox is slow, so this program runs by itself.
      'Messages Arrive Once and in Order': (world) => returning.then(() => test.fillInbox(world)),
    },
  };
}
