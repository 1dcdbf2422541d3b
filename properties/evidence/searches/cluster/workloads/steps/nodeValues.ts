/** Programs that store odd and large values, pass them along every route, and read the time. */

import { Buffer } from 'node:buffer';
import {
  type AnyActor,
  assign,
  createActor,
  createMachine,
  emit,
  enqueueActions,
  fromCallback,
  raise,
  sendParent,
  sendTo,
} from 'xstate';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { type MachinesByName, replicate } from '../../../../../../services/replicated/replicate.js';
import { now, random } from '../../../../../../services/replicated/sandbox/stepContext.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import { sendToInstance } from '../../../../../../services/replicated/step/messages/sendToInstance.js';
import { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual, outcomeOf } from '../../../../../../testSupport/runs/programChecks.js';
import { refused, until, type Workload, type World } from '../../world.js';

const jsonLeaves = [
  0,
  -1.5,
  1e21,
  true,
  false,
  null,
  '',
  'é"\\\n',
  '😀',
  '😁',
  '\ud800',
  ',"context":',
  'x'.repeat(900),
];
const fieldNames = ['a', 'b', '7', '', '$map', '$object', 'context', 'toJSON', 'constructor'];

/** Returns a new value. Equal dice give equal values. */
function drawValue(dice: Dice, isJson: boolean, depth = 2): any {
  const parts = () => dice.list(0, depth && 3, () => drawValue(dice, isJson, depth - 1));
  const bytes = () => dice.list(0, 5, () => dice.between(0, 255));
  const kinds: (() => unknown)[] = [
    () => dice.pick(jsonLeaves),
    () => dice.pick(['😀'.repeat(120), '😁😀'.repeat(60), '🈀']),
    parts,
    () => Object.fromEntries(parts().map((part) => [dice.pick(fieldNames), part])),
  ];
  const oddKinds = [
    () => dice.pick([undefined, -0, Number.NaN, Infinity, -Infinity, 0n, -(10n ** 30n)]),
    () => dice.pick([new Date(dice.between(-9, 9)), new Uint8Array(bytes()), Buffer.from(bytes())]),
    () => dice.pick([new Set(parts()), new Map(parts().map((part, n) => [BigInt(n), part]))]),
  ];
  return dice.pick(isJson ? kinds : [...kinds, ...oddKinds])();
}

interface Edit {
  readonly seed: number;
  readonly isJson: boolean;
  readonly isInPlace: boolean;
}

/** Changes a random part of a value, either in place or in copies of the parts that lead to it. */
function edited(data: any, { seed, isJson, isInPlace }: Edit): any {
  const dice = new Dice(seed);

  const edit = (part: any, depth: number): unknown => {
    const isRecord = Object(part) === part && Object.getPrototypeOf(part) === Object.prototype;
    if (!isRecord && !Array.isArray(part)) return drawValue(dice, isJson);
    const next = isInPlace ? part : Object.assign(isRecord ? {} : [], part);
    const names = Object.keys(part);
    const name = dice.pick([names[0], names.at(-1), dice.pick([...names, names[0]])]);
    if (name !== undefined && (depth === 0 || dice.oneIn(2)))
      next[name] = edit(part[name], depth + 1);
    else if (isRecord && dice.oneIn(2)) delete next[name!];
    else if (isRecord) next[dice.pick(fieldNames)] = drawValue(dice, isJson);
    else if (dice.oneIn(6)) next.reverse();
    else if (dice.oneIn(2)) next.splice(Number(name), dice.between(1, 3));
    else next.splice(Number(name) + dice.between(0, 1), 0, drawValue(dice, isJson));
    return next;
  };
  return dice.oneIn(3) ? edit(edit(data, 0), 0) : edit(data, 0);
}

function createTable(rowCount: number): object {
  const rowOf = (id: number) => ({ id, text: `row ${id} `.repeat(20), tags: [id, { id }] });
  const rows = Array.from({ length: rowCount }, (_, id) => rowOf(id));
  const byId = Object.fromEntries(rows.map(({ id }) => [`k${id}`, { id }]));
  return { rows, count: 0, nested: { byId, numbers: rows.map(({ id }) => id) } };
}

const notData: readonly (() => unknown)[] = [
  () => () => {},
  () => Symbol('odd'),
  () => ({ [Symbol('odd')]: 1 }),
  () => /x/u,
  () => new (class extends Map {})(),
  () => new (class extends Array {})(),
  () => Object.assign([], { 1: 1 }),
  () => JSON.parse('{"__proto__":1}'),
  () => Array.from({ length: 101 }).reduce((inner) => [inner], 0),
];

function createError(value: unknown): Error {
  return Object.assign(new RangeError('odd', { cause: new Error('deep') }), { value });
}

/** Reads the clocks and formats a date. In a step, the defaults are UTC and `en-US`. */
function readTime(date: Date, locale?: string, zone?: { readonly timeZone: string }): unknown[] {
  return [
    date.getTime(),
    date.toLocaleString(locale, zone),
    date.toLocaleDateString('de', { timeZone: 'Asia/Tokyo' }),
    new Intl.DateTimeFormat(locale, zone).format(zone && date),
    (1234.5).toLocaleString(locale),
    zone ? date.getUTCHours() : date.getHours(),
    zone ? Date.UTC(2030, 1, 2, 3) : new Date(2030, 1, 2, 3).getTime(),
    zone ? Date.UTC(2030, 1, 2, 3) : Date.parse('2030-02-02T03:00'),
    zone ? new Date(date).setUTCHours(5) : new Date(date).setHours(5),
    new Date('2030-02-02T03:00+02:00').toISOString(),
    date instanceof Date,
    zone ? 0 : date.getTimezoneOffset(),
    zone ? Date.UTC(2030, 1, 2) : new Date('Feb 2 2030').getTime(),
    zone ? 'Thu Jan 01 1970' : new Date(0).toDateString(),
    zone ? '00:00:00 GMT+0000' : new Date(0).toTimeString().slice(0, 17),
  ];
}

/** Makes a fault of the sandbox visible on a machine whose own zone is UTC. */
function inTimeZone<T>(zone: string, run: () => T): T {
  const { TZ } = process.env;
  process.env['TZ'] = zone;
  try {
    return run();
  } finally {
    if (TZ === undefined) delete process.env['TZ'];
    else process.env['TZ'] = TZ;
  }
}

const keep = ({ event }: any) => ({ type: 'keep', value: event.value });
const routes = [
  'keep',
  'viaTimer',
  'viaChild',
  'viaMessage',
  'viaActivity',
  'viaInput',
  'viaAction',
  'viaCallback',
];

const box = createMachine(
  {
    context: { count: 0 },
    invoke: [
      { id: 'mirror', src: 'mirror' },
      { id: 'relay', src: 'relay', input: ({ self }: any) => self, onError: {} },
    ],
    initial: 'idle',
    output: ({ context }: any) => [context.value],
    on: {
      keep: {
        actions: [
          assign(({ context, event }: any) => ({ count: context.count + 1, value: event.value })),
          emit(keep),
        ],
      },
      viaTimer: { actions: raise(keep, { delay: 5 }) },
      viaChild: { actions: sendTo('mirror', keep) },
      viaMessage: { actions: sendToInstance('box', 'k', keep) },
      viaAction: { actions: (args: any) => args.self.send(keep(args)) },
      viaCallback: { actions: sendTo('relay', keep) },
      viaActivity: '.echo',
      viaInput: '.brief',
      keepError: { actions: assign(({ event }: any) => ({ error: createError(event.value) })) },
      spoil: {
        actions: enqueueActions(({ enqueue, event }: any) => {
          const value = notData[event.kind]!();
          if (event.way === 0) enqueue.assign({ value: () => value });
          else if (event.way === 1) enqueue.emit({ type: 'odd', value });
          else enqueue.raise({ type: 'odd', value }, { delay: 1 });
        }),
      },
      readTime: {
        actions: assign(() => ({
          times: [Date.now(), now()],
          formats: inTimeZone('Asia/Kathmandu', () => readTime(new Date())),
          draws: [random(), random(), Math.random(), Math.random()],
          ids: [crypto.randomUUID(), crypto.getRandomValues(new Uint32Array(2)).join()],
        })),
      },
      close: '.closed',
    },
    states: {
      idle: {},
      ...Object.fromEntries(
        ['echo', 'brief'].map((src) => {
          const onDone = { target: 'idle', actions: raise(({ event }: any) => event.output) };
          return [src, { invoke: { src, input: keep, onDone } }];
        }),
      ),
      closed: { type: 'final' },
    },
  } as never,
  {
    actors: {
      mirror: createMachine({ on: { keep: { actions: sendParent(keep) } } }),
      relay: fromCallback(({ input, receive }: any) => receive((event: any) => input.send(event))),
      echo: activity(async ({ input }) => input, { interruptionsMax: Infinity }),
      brief: createMachine({
        context: ({ input }: any) => input,
        initial: 'waiting',
        states: { waiting: { after: { 1: 'over' } }, over: { type: 'final' } },
        output: ({ context }: any) => context,
      }),
    },
  } as never,
);

const table = createMachine({
  context: ({ input }: any) => createTable(input),
  on: {
    edit: {
      actions: assign(({ context, event }: any) => {
        const next = edited(context, event);
        if (event.throws) throw new Error('after the edit');
        return next;
      }),
    },
  },
} as never);

const charts: MachinesByName = { box, table };
const machines = replicate(charts, { effects: 'leader' });

async function passValues(world: World): Promise<void> {
  const { connection, dice, below, hasFaults } = world;
  const logic = machines.actor(connection, 'box', 'k');
  const actor: AnyActor = createActor(logic).start();
  let [emitted, value]: unknown[] = [];
  actor.on('keep', (event: any) => void (emitted = event.value));
  // Another workload may shorten the buffer of changes.
  let mayMissEvents = hasFaults;
  actor.on('@compacted', () => void (mayMissEvents = true));
  await logic.start();
  await world.sleep(50);
  for (let count = 1; count <= 8; count++) {
    // A fault may lose a plain action, an event for a callback, or an emitted event.
    const [type, seed] = [dice.pick(hasFaults ? routes.slice(0, -2) : routes), below(2 ** 30)];
    value = drawValue(new Dice(seed), false);
    await logic.execute({ type, value: drawValue(new Dice(seed), false) });
    await until(world, () => actor.getSnapshot().context.count === count, `${type} delivers`);
    checkEqual(`the value of ${type}`, actor.getSnapshot().context.value, value);
    if (!mayMissEvents) checkEqual('the emitted value', emitted, value);
  }
  actor.stop();
  const spoil = { type: 'spoil', kind: below(notData.length), way: below(3) };
  checkEqual(JSON.stringify(spoil), await outcomeOf(logic.execute(spoil)), refused);
  await logic.execute({ type: 'keepError', value });
  const { output, context } = (await logic.execute({ type: 'close' })).snapshot;
  const fieldsOf = (it: any) => [
    it instanceof Error,
    it.name,
    it.message,
    it.cause.message,
    it.value,
  ];
  checkEqual('the error', fieldsOf(context.error), fieldsOf(createError(value)));
  checkEqual('the output', output, [value]);
}

async function editTable({ connection, dice, below }: World): Promise<void> {
  const logic = machines.actor(connection, 'table', 'k');
  const [input, isJson] = [dice.pick([2, 10, 80, 100, 100, 160]), !dice.oneIn(3)];
  let expected = createTable(input);
  await logic.start({ input });
  for (let round = 0; round < 18; round++) {
    // After an error, the next steps of a large state are not lazy, so errors come last.
    const isInPlace = round > 11 && dice.oneIn(2);
    const event = {
      type: 'edit',
      seed: below(2 ** 30),
      isJson,
      isInPlace,
      throws: round > 11 && dice.oneIn(3),
    };
    if (!event.throws) expected = edited(expected, event);
    checkEqual(
      'an edit',
      await outcomeOf(logic.execute(event)),
      event.throws ? refused : 'applied',
    );
    checkEqual('the table', (await logic.read()).context, expected);
  }
}

async function readTimes({ connection }: World): Promise<void> {
  const name = { machine: 'box', key: 'clock' };
  const logic = machines.actor(connection, name.machine, name.key);
  const drawn = new Set<unknown>();
  await logic.start();
  for (const round of [1, 2]) {
    const { context } = (await logic.execute({ type: 'readTime' })).snapshot;
    const { atMs } = (await actorAdmin(connection).history(name))!.entries.at(-1)!;
    checkEqual('the times', context.times, [atMs, atMs]);
    checkEqual(
      'the formats',
      context.formats,
      readTime(new Date(atMs), 'en-US', { timeZone: 'UTC' }),
    );
    check(Date.now() !== atMs && performance.now() !== atMs, 'log time outlasts its step');
    for (const item of [...context.draws, ...context.ids]) drawn.add(item);
    const isInRange = context.draws.every((number: number) => number >= 0 && number < 1);
    check(isInRange && drawn.size === 6 * round, 'the random values are', [...drawn]);
  }
}

export function valueWorkload(dice: Dice): Workload {
  // These options matter at feature level 5, where every server runs the steps.
  const options = { traps: dice.oneIn(2) };
  return {
    code: () => replicate(charts, { effects: 'leader', ...options }),
    programs: {
      'Values Keep Their Meaning': passValues,
      'Edits Apply Wholly or Not at All': editTable,
      'Steps See Log Time': readTimes,
    },
  };
}
