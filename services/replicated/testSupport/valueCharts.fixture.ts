/**
 * Random charts whose results depend on more than the JSON of their values: on shared objects,
 * changes in place, the classes of errors, and outputs that are read in a later step.
 */
import { type AnyStateMachine, assign, createMachine, enqueueActions, sendTo } from 'xstate';
import type { Dice } from '../../../testSupport/runs/dice.js';
import { Declined, effectLogics, eventTypes, Refused, type World } from './randomCharts.fixture.js';

class Unrelated extends Error {}

/** Returns the objects in a value, each once, and a text that shows which of them are the same. */
function inspect(root: unknown): { objects: any[]; text: string } {
  const objects: object[] = [];
  const textOf = (value: any): string => {
    if (Object(value) !== value) return String(value);
    if (objects.includes(value)) return `#${objects.indexOf(value)}`;
    objects.push(value);
    if (value instanceof Date) return `date ${value.getTime()}`;
    const parts =
      value instanceof Map || value instanceof Set ? [...value.values()] : Object.values(value);
    return `(${parts.map(textOf).join()})`;
  };
  return { text: textOf(root), objects };
}

function pick({ slots }: any, n: number): any {
  const { objects } = inspect(slots);
  return objects[1 + (n % (objects.length - 1))];
}

function change(value: any, n: number): void {
  if (value instanceof Date) value.setTime(value.getTime() + 1);
  else if (value instanceof Map) value.set(n, n);
  else if (value instanceof Set) value.add(n);
  else if (Array.isArray(value)) value.push(n);
  else value.count = (value.count ?? 0) + 1;
}

const store = (make: (picked: unknown, context: any) => unknown) => (n: number) =>
  assign(({ context }: any) => ({
    slots: context.slots.with(n % 4, make(pick(context, n >> 2), context)),
  }));

const note = (text: (args: any) => unknown): unknown =>
  assign((args: any) => ({ log: [...args.context.log, text(args)] }));

const classesOf = (error: unknown): boolean[] =>
  [Declined, Refused, RangeError, Error, Unrelated, TypeError].map((type) => error instanceof type);

const spawnAs = (src: string) => () =>
  assign(({ context: { refs }, spawn }: any) => ({
    refs: [...refs, spawn(src, { id: `w${refs.length}`, input: { path: `${refs.length}${src}` } })],
  }));

const actions: readonly ((n: number) => unknown)[] = [
  store((it) => it),
  store((it) => ({ it, missing: undefined })),
  store((it) => new Map([['it', it]])),
  store((it) => new Set([it])),
  store((it) => Object.assign(Object.create(null), { it })),
  store((it, { slots }) => [0, ...slots.filter((other: unknown) => other !== it).slice(0, 1)]),
  store(() => new Date(0)),
  (n) => enqueueActions(({ context }) => change(pick(context, n), n)),
  (n) => enqueueActions(({ context }) => change(pick(context, n), n)),
  (n) => sendTo('child', ({ context }: any) => ({ type: 'keep', value: pick(context, n) })),
  (n) => sendTo('child', { type: 'change', n }),
  () => note(({ context }) => inspect(context.slots).text),
  () => note(({ context }) => classesOf(context.error)),
  () => assign({ error: () => new Refused('in a step') }),
  spawnAs('activity'),
  spawnAs('promise'),
  () =>
    note(({ context }) =>
      context.refs.map((ref: any) => {
        const { status, output, error } = ref.getSnapshot();
        return [status, output, classesOf(error)];
      }),
    ),
];

const child = createMachine({
  context: () => ({ kept: {} }),
  on: {
    keep: { actions: assign({ kept: ({ event }: any) => event.value }) },
    change: {
      actions: enqueueActions(({ context, event }: any) => change(context.kept, event.n)),
    },
  },
});

export function drawValueChart(dice: Dice): (world: World) => AnyStateMachine {
  const transition = (): object => ({
    actions: dice.list(1, 3, () => dice.pick(actions)(dice.between(0, 99))),
  });
  const keepError = assign(({ event: { error } }: any) => ({ error }));
  const on = {
    ...Object.fromEntries(eventTypes.map((type) => [type, transition()])),
    'xstate.error.actor.*': { actions: [keepError, note(({ event }) => classesOf(event.error))] },
  };
  const context = (): object => {
    const job = { tags: [1] };
    return { slots: [job, [job], job.tags, {}], refs: [], log: [] };
  };
  return (world) =>
    createMachine(
      { context, on, invoke: { id: 'child', src: 'child' } } as never,
      { actors: { ...effectLogics(world), child } } as never,
    );
}
