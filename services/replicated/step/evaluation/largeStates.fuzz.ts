/** Random changes of a large state must give the same results with its cache as without it. */
import { assign, createMachine, emit, enqueueActions, raise } from 'xstate';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { type Draft } from '../../model/stepResult.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { stepDraft } from './instanceDraft.js';
import { LargeStates } from './largeStates.js';

const lineOf = (id: number) => ({ id, note: 'x'.repeat(100), tags: [id % 2] });
export const lines = Array.from({ length: 260 }, (_, id) => lineOf(id));

function nested(value: unknown, depth: number): unknown {
  return depth === 0 ? value : [nested(value, depth - 1)];
}

/** Changes of a context, in the styles that programs use. `n` is a position in `lines`. */
export const changes: Record<string, (context: any, n: number) => object> = {
  count: (c) => ({ count: c.count + 1 }),
  replace: (c, n) => ({ lines: c.lines.with(n, { ...c.lines[n], id: -n }) }),
  append: (c, n) => ({ lines: [...c.lines, lineOf(n)] }),
  shorten: (c) => ({ lines: c.lines.slice(0, -3) }),
  remove: (c, n) => ({ lines: c.lines.toSpliced(n, 1) }),
  duplicate: (c, n) => ({ lines: c.lines.with(n + 1, c.lines[n]) }),
  select: (c, n) => ({ selected: c.lines[n] }),
  alias: (c) => ({ selected: c.lines }),
  selectPart: (c, n) => ({ selected: c.lines[n].tags }),
  wrap: (c, n) => ({ selected: { line: c.lines[n], tags: c.lines[n + (n % 2)].tags } }),
  moveOut: (c, n) => ({ selected: [c.lines[n], c.lines[n].tags], lines: c.lines.toSpliced(n, 1) }),
  copy: (c, n) => ({ lines: [...c.lines, { ...c.lines[n] }] }),
  appendLast: (c, n) => ((line) => ({ lines: [...c.lines, line], selected: line }))(lineOf(n)),
  compare: (c) => ({
    count: new Set([c.selected, ...c.lines]).size + c.lines.indexOf(c.selected[0]),
  }),
  tag: (c, n) => ({ lines: c.lines.with(n, { ...c.lines[n], at: new Date(n), $x: undefined }) }),
  byId: (c, n) => ({ selected: Object.fromEntries(c.lines.slice(n).map((l: any) => [l.id, l])) }),
  numbers: (c, n) => ({ numbers: c.numbers.with(n, n % 2 === 0 ? -0 : n) }),
  push: (c, n) => ({ count: c.lines.push(lineOf(n)) }),
  mutate: (c, n) => ({ count: c.lines[n].tags.push(n) }),
  mutateQuietly: (c, n) => {
    try {
      c.lines[n].id++;
    } catch {
      // A machine may catch errors.
    }
    return {};
  },
  clone: (c, n) => {
    try {
      return { selected: structuredClone(c.lines[n]) };
    } catch {
      return {};
    }
  },
  freeze: (c, n) => ({ selected: Object.freeze(c.lines[n]) }),
  tooDeep: (c) => ({ selected: nested(c.lines, 97) }),
  deepest: (c, n) => ({ selected: nested(n % 2 === 0 ? c.lines : c.lines[n], 96 + (n % 3)) }),
  inMap: (c, n) => ({ selected: new Map(c.lines.slice(n, n + 30).entries()) }),
  cut: (c, n) => ({ numbers: c.numbers.slice(0, 1_023 + (n % 3)) }),
  throws: (c) => c.lines.pop().missing.field,
};

const ledger = createMachine({
  context: () => ({
    count: 0,
    lines: structuredClone(lines),
    selected: [],
    numbers: Array(1_100).fill(0),
  }),
  on: {
    change: {
      actions: assign(({ context, event }: any) => changes[event.name]!(context, event.n)),
    },
    inPlace: {
      actions: enqueueActions(
        ({ context, event }: any) => void changes[event.name]!(context, event.n),
      ),
    },
    tell: {
      actions: [
        emit(({ context }: any) => ({ type: 'line', line: context.lines[0] })),
        raise(({ context }: any) => ({ type: 'later', line: context.lines[1] }), { delay: 5 }),
      ],
    },
  },
} as any);
export const versionCode = versionCodeOf(ledger);

function outcomeOf(step: () => Draft): { draft: Draft | undefined; seen: unknown } {
  try {
    const draft = step();
    const { text, state, emitted, timers, isChanged } = draft;
    // Cloning fails for a shared value.
    return { draft, seen: structuredClone({ text, state, emitted, timers, isChanged }) };
  } catch (error) {
    return { draft: undefined, seen: String(error) };
  }
}

export function compareWithCache(
  events: readonly { type: string; name: string; n: number }[],
): void {
  const [start, largeStates] = [new DraftedInstance(versionCode), new LargeStates()];
  let base = start.stored;
  for (const event of [{ type: 'change', name: 'count', n: 0 }, ...events]) {
    const options = start.options();
    const plain = outcomeOf(() => stepDraft(versionCode, base, { event }, options));
    const cached = outcomeOf(() =>
      stepDraft(versionCode, base, { event }, { ...options, largeStates }),
    );
    checkEqual(
      `the result of ${event.name}`,
      JSON.stringify(cached.seen),
      JSON.stringify(plain.seen),
    );
    if (base === start.stored) checkEqual('the success of the first step', !!cached.draft, true);
    // The cache may have a state whose speculation was discarded.
    if (event.n % 7 !== 1) base = cached.draft ?? base;
  }
}

export function playLargeStates(dice: Dice): void {
  compareWithCache(
    dice.list(3, 5, (position) => ({
      type: dice.oneIn(4) ? dice.pick(['tell', 'unknown', 'inPlace', 'inPlace']) : 'change',
      name: position === 2 ? 'compare' : dice.pick(Object.keys(changes)),
      n: dice.between(0, 200),
    })),
  );
}
