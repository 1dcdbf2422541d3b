/** What passes between a step and its side effects: inputs, actor references, and reports. */
import {
  assign,
  createActor,
  createMachine,
  forwardTo,
  fromCallback,
  sendTo,
  spawnChild,
} from 'xstate';
import { activity } from '../../../services/replicated/activities/activity.js';
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import { type Replicated, replicate } from '../../../services/replicated/replicate.js';
import {
  type ClientScenario,
  checkEqual,
  restart,
  until,
  type World,
} from '../actorSearch/clientWorld.js';

const values = [0, 'text', null, 7n, new Date(5), new Map([['a', new Set([1])]]), { $map: [1] }];
const checkpointBytesMax = 40;
const [interruptionsMax, stableAttemptMs] = [2, 200];

const note = (read: (args: any) => unknown) => ({
  actions: assign((args: any) => ({ notes: [...args.context.notes, read(args)] })),
});

/** Sends each of an event's items back, by the route that the event names. */
const echo = fromCallback(({ input, receive, sendBack }: any) =>
  receive(({ route, items, sender }: any) => {
    const target = { sendBack: { send: sendBack }, input: input.owner, event: sender };
    for (const item of items) target[route as keyof typeof target].send({ type: 'note', item });
  }),
);

/** Returns a machine with `depth` nested copies of itself. Plain actions leave work in `later`. */
function talkerOf(depth: number, later: (() => void)[]): any {
  const plainAction = ({ self, event }: any) =>
    later.push(() => event.items.forEach((item: unknown) => self.send({ type: 'note', item })));
  const inputOf = ({ self, event }: any) =>
    self.getSnapshot().children[event.id].getSnapshot().input;
  const handlers = {
    ask: { actions: sendTo('echo', ({ event, self }: any) => ({ ...event, sender: self })) },
    act: { actions: plainAction },
    spawn: {
      actions: spawnChild('idle', {
        id: ({ event }: any) => event.id,
        input: ({ event }: any) => event.items[0],
      }),
    },
    inspect: note(inputOf),
    note: note(({ event }) => event.item),
  };
  const passDown = { guard: ({ event }: any) => event.depth < depth, actions: forwardTo('child') };
  return createMachine(
    {
      context: { notes: [] },
      invoke: [
        { id: 'echo', src: echo, input: ({ self }: any) => ({ owner: self }) },
        ...(depth > 0 ? [{ id: 'child', src: talkerOf(depth - 1, later) }] : []),
      ],
      initial: 'open',
      // This event is sent before any server runs the callback.
      states: {
        open: { entry: sendTo('echo', { type: 'ask', route: 'input', items: ['early'] }) },
      },
      on: Object.fromEntries(Object.entries(handlers).map(([type, it]) => [type, [passDown, it]])),
    } as never,
    { actors: { idle: fromCallback(() => {}) } } as never,
  );
}

const notesOf = ({ context, children }: any): unknown[][] => [
  context.notes,
  ...(children.child ? notesOf(children.child.getSnapshot()) : []),
];

/** Without a change of leader nothing is lost, so the instance must equal a plain actor. */
async function talk(world: World, machines: Replicated<any>, later: (() => void)[]): Promise<void> {
  const { dice, connection } = world;
  const [admin, name] = [actorAdmin(connection), { machine: 'talker', key: 'k' }];
  const logic = machines.actor(connection, name.machine, name.key);
  const twin = createActor(talkerOf(1, later)).start();
  const compare = async (what: string) => {
    const expected = notesOf(twin.getSnapshot());
    let actual: unknown[][] = [];
    const hasAll = async () =>
      (actual = notesOf(await logic.read())).flat().length >= expected.flat().length;
    await until(world, hasAll, `the events of ${what} arrive`);
    checkEqual(`the notes after ${what}`, actual, expected);
  };
  const send = (event: any) => {
    twin.send(event);
    return logic.execute(event);
  };
  await logic.start();
  await compare('the start');
  const routes = ['sendBack', 'input', 'event', 'action', 'pausedAction', 'spawn', 'spawn'];
  const turns = routes.flatMap((route) => [0, 1].map((depth) => ({ route, depth })));
  for (const [n, { route, depth }] of dice.subset(turns.length, turns.length, turns).entries()) {
    const fields = { route, depth, id: `c${n}`, items: dice.subset(1, 3, values) };
    if (route === 'spawn') {
      await send({ type: 'spawn', ...fields });
      await send({ type: 'inspect', ...fields });
    } else if (route === 'action' || route === 'pausedAction') {
      await send({ type: 'act', ...fields });
      await until(world, () => later.length === 2, 'each side runs a plain action once');
      if (route === 'pausedAction') await admin.pause(name);
      for (const run of later.splice(0)) run();
      if (route === 'pausedAction') await world.sleep(50).then(() => admin.resume(name));
    } else await send({ type: 'ask', ...fields });
    await compare(`${route} at depth ${depth}`);
  }
  twin.stop();
}

/** Calls that fail their attempt. The JSON of the checkpoint is one byte too long. */
const misuses: readonly ((call: any) => unknown)[] = [
  ({ sendBack }) => sendBack({}),
  ({ sendBack }) => sendBack({ type: 'xstate.stop' }),
  ({ sendBack }) => sendBack({ type: 'note' }, { other: 1 }),
  ({ sendBack }) => sendBack({ type: 'note', item: () => {} }),
  ({ saveCheckpoint }) => saveCheckpoint('x'.repeat(checkpointBytesMax - 1)),
];

const checkpointOf = (item: number) => `${item}`.padStart(checkpointBytesMax - 2);

/** The first attempt reports without waiting, and fails. The second returns its checkpoint. */
const report = activity(
  async (call: any) => {
    const { input, attempt, checkpoint, sendBack, saveCheckpoint } = call;
    if (attempt > 1) return checkpoint ?? 'none';
    for (const [item, kind] of input.reports.entries()) {
      const saved = { checkpoint: checkpointOf(item) };
      if (kind === 'checkpoint') saveCheckpoint(saved.checkpoint);
      else sendBack({ type: 'note', item }, kind === 'both' ? saved : {});
    }
    misuses[input.misuse]!(call);
    sendBack({ type: 'note', item: 'too late' });
    return 'the first attempt';
  },
  { retry: { attempts: 2, delayMs: 0 } },
);

const reporter = createMachine({
  context: ({ input }: any) => ({ input, notes: [] }),
  initial: 'working',
  on: { note: note(({ event }) => event.item) },
  states: {
    working: {
      invoke: {
        src: report,
        input: ({ context }: any) => context.input,
        onDone: { target: 'over', ...note(({ event }) => event.output) },
      },
    },
    over: {},
  },
} as never);

async function reportInBursts(world: World, machines: Replicated<any>): Promise<void> {
  const { dice, connection } = world;
  for (const misuse of misuses.keys()) {
    // One burst is longer than a command can carry.
    const reports = [
      ...Array.from({ length: misuse === 0 ? 62 : 0 }, () => 'checkpoint'),
      ...dice.list(misuse === 0 ? 12 : 0, misuse === 0 ? 16 : 3, () =>
        dice.pick(['checkpoint', 'checkpoint', 'event', 'both']),
      ),
    ];
    const logic = machines.actor(connection, 'reporter', `r${misuse}`);
    await logic.start({ input: { reports, misuse } });
    await until(world, async () => (await logic.read()).value === 'over', 'a second attempt ends');
    const saved = reports.findLastIndex((kind) => kind !== 'event');
    checkEqual(`the notes with misuse ${misuse}`, (await logic.read()).context.notes, [
      ...reports.flatMap((kind, item) => (kind === 'checkpoint' ? [] : item)),
      saved < 0 ? 'none' : checkpointOf(saved),
    ]);
  }
}

/** Each leader starts a callback again. One that has run for a while is not blamed for a crash. */
async function outliveLeaders(world: World, machines: Replicated<any>): Promise<void> {
  const logic = machines.actor(world.connection, 'listener', 'k');
  const { snapshot } = await logic.start();
  checkEqual('the children', Object.keys(snapshot.children), ['feed'], 'Steps Match Plain XState');
  for (let crashes = 0; crashes <= interruptionsMax; crashes++) {
    if (crashes > 0) await world.sleep(2 * stableAttemptMs).then(() => restart(world, ['s1']));
    const hasStarted = async () => (await logic.read()).context.notes.length === crashes + 1;
    await until(world, hasStarted, `a callback starts after ${crashes} crashes`);
  }
}

const listener = createMachine({
  context: { notes: [] },
  initial: 'listening',
  states: {
    listening: {
      // XState accepts a function as an id, although its types do not.
      invoke: {
        id: () => 'feed',
        src: fromCallback(({ sendBack }) => sendBack({ type: 'started' })),
      },
    },
  },
  on: { started: note(({ event }) => event.type) },
} as never);

export function effectScenario(): ClientScenario {
  const later: (() => void)[] = [];
  const machines: Replicated<any> = replicate(
    { talker: talkerOf(1, later), reporter, listener },
    { effects: 'leader' },
  );
  // The other programs begin after the crashes, which could lose their events.
  let crashing: Promise<void>;
  return {
    stateMachine: machines,
    servers: 1,
    limits: { checkpointBytesMax, interruptionsMax, stableAttemptMs },
    programs: {
      'Only Lost Attempts Count': (world) => (crashing = outliveLeaders(world, machines)),
      'Steps Match Plain XState': (world) => crashing.then(() => talk(world, machines, later)),
      'Streams Resume Exactly': (world) => crashing.then(() => reportInBursts(world, machines)),
    },
  };
}
