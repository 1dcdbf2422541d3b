/** Random steps of many kinds must give the same results lazily as eagerly. */
import { inspect, isDeepStrictEqual } from 'node:util';
import { assign, createMachine, emit, enqueueActions, fromPromise, raise, sendTo } from 'xstate';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import { checkEqual, demand } from '../../../../testSupport/runs/programChecks.js';
import { pack } from '../../model/packing/pack.js';
import { createPatch } from '../../model/packing/textPatch.js';
import { patchText, textIn, withText } from '../../model/state/patchedText.js';
import type { Draft, DraftBase } from '../../model/stepResult.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { LazyComparison, lazyLaw } from '../../testSupport/lazyEqualsEager.fixture.js';
import { reply } from '../messages/reply.js';
import { sendToInstance } from '../messages/sendToInstance.js';
import { stepDraft } from './instanceDraft.js';
import { type LazySettings, LazySteps } from './lazySteps.js';

const notes = ['x', 'Müller 漢字 😀', '"\\', '\\', '\ud800', '],[{', '},{"$date":1}', '$actor":'];

export const lineOf = (id: number) => ({
  id,
  // One note makes the whole list eager, so it is rare.
  note: notes[id % (id > 190 ? 8 : 7)]!.repeat(1 + (id % 5)),
  tags: [id % 2],
  ...(id % 3 === 0 && { at: new Date(id) }),
});

const linesOf = (length: number) => Array.from({ length }, (_, id) => lineOf(id));
const bare = (fields: object): object => Object.assign(Object.create(null), fields);
const at = ({ lines }: any, n: number) => lines[n % lines.length];

function nested(value: unknown, depth: number): unknown {
  return depth === 0 ? value : [nested(value, depth - 1)];
}

function quietly(run: () => unknown): unknown {
  try {
    return run();
  } catch {
    return 'caught';
  }
}

class Declined extends Error {}

const oddValues = (n: number): unknown[] => [
  undefined,
  null,
  -0,
  Number.NaN,
  7n,
  'text',
  [],
  {},
  [[]],
  new Date(n),
  Uint8Array.of(n),
  bare({ a: [n] }),
  { $date: [n] },
  { $a: [1], b: [2] },
  { 2: [n], a: [n], 1: [n] },
  new Set([[n]]),
  new Map([[{}, [n]]]),
  { 'a"\\,]': [n] },
];

/** Changes of a context, in the styles that programs use. */
export const changes: Record<string, (context: any, n: number) => object | undefined> = {
  count: (_, n) => ({ seen: n }),
  replace: (c, n) => ({ lines: c.lines.with(n % c.lines.length, { ...at(c, n), id: -n }) }),
  map: (c, n) => ({ lines: c.lines.map((it: any) => (it.id === n % 9 ? { ...it, n } : it)) }),
  append: (c, n) => ({ lines: [...c.lines, lineOf(n)] }),
  prepend: (c, n) => ({ lines: [lineOf(n)].concat(c.lines) }),
  remove: (c, n) => ({ lines: c.lines.filter((it: unknown) => it !== at(c, n)) }),
  removeSelected: (c) => ({ lines: c.lines.filter((it: unknown) => it !== c.selected) }),
  reverse: (c) => ({ lines: c.lines.toReversed() }),
  renew: (_, n) => ({ lines: linesOf(n % 30), selected: [], mixed: oddValues(n) }),
  swap: (c) => ({ lines: c.cart.lines, cart: { ...c.cart, lines: c.lines } }),
  join: (c) => ({ lines: [c.lines.slice(-4), c.cart.lines.splice(0, 2)].flat() }),
  duplicate: (c, n) => ({ lines: [...c.lines, at(c, n)] }),
  copy: (c, n) => ({ lines: [...c.lines, { ...at(c, n) }] }),
  select: (c, n) => ({ selected: at(c, n) }),
  unselect: () => ({ selected: [] }),
  alias: (c) => ({ selected: c.lines }),
  selectPart: (c, n) => ({ selected: at(c, n).tags }),
  selectDate: (c) => ({ selected: c.lines[0].at }),
  wrap: (c, n) => ({ selected: { a: { line: at(c, n), tags: at(c, n + (n % 2)).tags } } }),
  moveOut: (c) => ({ selected: [[c.lines.pop()]] }),
  inTags: (c, n) => ({ selected: [new Map([[at(c, n), c.cart]]), bare({ a: c.byId })][n % 2] }),
  inError: (c, n) => ({ selected: [Object.assign(new Declined('no'), { line: at(c, n) })] }),
  mix: (c, n) => ({ mixed: [...c.mixed.slice(1), c.mixed[0], oddValues(n)[n % 18]] }),
  byId: (c, n) => ({ byId: { ...c.byId, [n % 2 === 0 ? n % 9 : `k${n % 9}`]: lineOf(n) } }),
  deepest: (c, n) => ({ selected: nested(n % 2 === 0 ? c.lines : at(c, n), 95 + (n % 5)) }),
  tooLarge: (c) => ({ selected: Array(5_000).fill(c.lines) }),
  cycle: (c, n) => void (at(c, n).all = c.lines),

  push: (c, n) => void c.lines.push(lineOf(n)),
  splice: (c, n) => void c.lines.splice(n % 9, 1, lineOf(n)),
  sort: (c, n) => void c.lines.sort((a: any, b: any) => (a.id - b.id) * ((n % 2) - 0.5)),
  truncate: (c) => void (c.lines.length = 3),
  hole: (c) => {
    delete c.lines[1];
  },
  write: (c, n) => void (at(c, n).id = n),
  writeDeep: (c, n) => void c.cart.lines[n % 3].tags.push(n),
  writeSelected: (c, n) => void (c.selected[0] = n),
  writeDate: (c, n) => void c.lines[0].at.setTime(n),
  writeInLoop(c) {
    for (const line of c.lines) if (line.id % 4 === 0) line.id++;
  },
  deleteField: (c, n) => {
    delete at(c, n).note;
  },
  define: (c, n) => void Object.defineProperty(at(c, n), 'id', { enumerable: false }),
  freeze: (c, n) => ({ seen: quietly(() => ((Object.freeze(at(c, n)) as any).id = 1)) }),
  dropPrototype: (c, n) => void Object.setPrototypeOf(at(c, n), null),
  inherit: (c, n) => ({ seen: Object.assign(Object.create(at(c, n)), { id: 1 }).note }),
  ownProxy: (c, n) => ({ seen: { ...new Proxy(at(c, n), {}) } }),
  getter: (c) => ({
    last: {
      get id() {
        return (c.cart.lines[0].id = 5);
      },
    },
  }),

  compare: (c) => ({
    seen: [new Set([c.selected, ...c.lines]).size, c.lines.indexOf(c.selected)],
  }),
  sum: (c) => ({ seen: c.lines.reduce((sum: number, it: any) => sum + it.id, 0) }),
  classes: (c) => ({
    seen: [
      Array.isArray(c.lines),
      Object.getPrototypeOf(c.mixed ?? {}) === Array.prototype,
      c.cart.constructor === Object,
      c.lines[0].at?.constructor === Date,
      c.selected?.[0] instanceof Declined,
      Object.prototype.toString.call(c.cart.lines),
      Object.isFrozen(c.byId),
      c.lines[Symbol.iterator] === c.lines.values,
      c.lines.values.call([7]).next().value,
    ],
  }),
  keys: (c, n) => ({
    seen: [Reflect.ownKeys(at(c, n)).map(String), Object.keys(c.byId), 'lines' in c.cart],
  }),
  json: (c) => ({ seen: JSON.stringify([c.lines, c.cart]) }),
  // Node prints the same contents, but wraps each proxy in `Proxy(…)`.
  print: (c) => ({
    seen: inspect([c.lines, c.cart, c.mixed], { depth: 4 }).replaceAll(/Proxy|[()\s]/gu, ''),
  }),
  equal: (c, n) => ({ seen: isDeepStrictEqual(c.cart.lines[n % 3], lineOf(n % 3)) }),
  clone: (c) => ({ lines: structuredClone(c.lines) }),
  cloneQuietly: (c, n) => ({ seen: quietly(() => structuredClone({ line: at(c, n) })) }),
  throws: (c) => c.lines.pop().missing.field,
};

const change = ({ context, event }: any) => changes[event.name]!(context, event.n) ?? {};
const parts = ({ context, event }: any) => ({
  type: 'parts',
  parts: [at(context, event.n), context.cart, context.mixed],
});

const child = createMachine({
  context: ({ input }: any) => ({ input }),
  on: { parts: { actions: assign(({ event }: any) => ({ input: event.parts })) } },
} as any);

const ledger = createMachine(
  {
    context: () => ({
      seen: 0,
      lines: linesOf(24),
      selected: [],
      cart: { owner: 'a', lines: linesOf(20) },
      byId: Object.fromEntries(linesOf(4).map((line) => [`k${line.id}`, line])),
      mixed: oddValues(1),
    }),
    initial: 'open',
    states: { open: {}, closed: { type: 'final' } },
    output: ({ context }: any) => context.cart,
    on: {
      change: { actions: assign(change) },
      inPlace: { actions: enqueueActions((args) => void change(args)) },
      inGuard: { guard: (args: any) => !change(args) },
      tell: {
        actions: [
          emit(parts),
          raise(parts, { delay: 5 }),
          reply(parts),
          sendToInstance('m', 'other', parts),
          assign(change),
        ],
      },
      spawn: {
        actions: assign((args: any) => {
          const { context, event, spawn } = args;
          const input = [context, at(context, event.n), parts(args)][event.n % 3];
          return { refs: [spawn(event.n % 2 === 0 ? 'work' : 'child', { input })] };
        }),
      },
      forward: { actions: [sendTo(({ context }: any) => context.refs[0], parts), assign(change)] },
      act: { actions: ({ context }: any) => structuredClone(context.lines) },
      close: '.closed',
    },
  } as any,
  { actors: { child, work: fromPromise(async () => {}) } },
);

export const otherTypes = ['inPlace', 'inGuard', 'tell', 'spawn', 'forward', 'act', 'unknown'];
const versionCode = versionCodeOf(ledger);

export interface LedgerEvent {
  readonly type: string;
  readonly name: string;
  readonly n: number;
}

function outcomeOf(step: () => Draft): { draft?: Draft; seen: unknown } {
  try {
    const draft = step();
    const { state: _, effects, emitted, ...fields } = draft;
    for (const effect of effects) effect(() => {});
    return { draft, seen: JSON.stringify([fields, effects.length, pack(emitted, 'events')]) };
  } catch (error) {
    return { seen: String(error) };
  }
}

/** Keeps a long text as a server does: as a patch against a base, which remembers positions. */
function storedAfter(base: DraftBase, { text, ...fields }: Draft): DraftBase {
  return withText(fields, patchText(textIn(base), createPatch(base.text, text)));
}

/** Steps one instance through the events both ways. Returns how many steps were lazy. */
export function compareSteps(
  events: readonly LedgerEvent[],
  settings?: Partial<LazySettings>,
  level?: number,
): number {
  const [start, lazySteps] = [new DraftedInstance(versionCode, level), new LazySteps()];
  const comparison = new LazyComparison(settings);
  let base: DraftBase = start.stored;
  try {
    for (const event of events) {
      const [options, delivery] = [
        start.options(),
        { event: { ...event }, call: 'plain' as const },
      ];
      const eager = outcomeOf(() => stepDraft(versionCode, base, delivery, options));
      const lazy = outcomeOf(() =>
        stepDraft(versionCode, base, delivery, { ...options, lazySteps }),
      );
      demand(lazyLaw.law, comparison.difference === undefined, () => comparison.difference!);
      checkEqual(`the result of ${event.type} ${event.name}`, lazy.seen, eager.seen, lazyLaw.law);
      base = lazy.draft === undefined ? base : storedAfter(base, lazy.draft);
    }
  } finally {
    comparison.stop();
  }
  return comparison.count;
}

export function playLazySteps(dice: Dice): void {
  const events = dice.list(3, 10, () => ({
    type: dice.oneIn(3) ? dice.pick(otherTypes) : 'change',
    name: dice.pick(Object.keys(changes)),
    n: dice.between(0, 200),
  }));
  const settings = { fieldLengthMin: dice.pick([2, 2, 100]), itemLengthMin: dice.pick([0, 30]) };
  const last = { type: 'close', name: 'count', n: 0 };
  compareSteps([...events, last], settings, dice.oneIn(8) ? 9 : undefined);
}
