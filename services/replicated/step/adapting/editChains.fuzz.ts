/**
 * Deploys a chain of edits and rollbacks over a chart with parallel regions, history, `always`,
 * `onDone` and work that finishes while its state stays active.
 *
 * Plain XState is the oracle: started in an instance's states, it must come to rest where the
 * deploy leaves the instance. No work is done twice in one visit of its state, no state waits for
 * work that is not pending, and a held instance resumes where it was.
 */
import { type AnyStateMachine, assign, createMachine, initialTransition } from 'xstate';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import { toStored } from '../../model/state/commandCodec.js';
import { replicate } from '../../replicate.js';
import { InstantGroup, viaJson } from '../../testSupport/instantGroup.fixture.js';
import { activity } from '../activity.js';

/** What a transition does. The guard of `movesIfOdd` depends on the instance. */
type Effect = 'absent' | 'stays' | 'movesIfOdd' | 'moves';

interface Step {
  job: Effect;
  after: Effect;
  always: Effect;
  src: string;
  delay: number | 'named';
  readonly hasId: boolean;
}

interface Chart {
  id: string;
  /** Each region goes through the states `0` and `1` to the final state `2`. */
  regions: Record<string, Step[]>;
  onDone: Effect;
  history: { key: string; id?: string };
}

type Positions = Record<string, string>;

/** Deploys take much less time than this, so timers fire only where the workload lets them. */
const delayMs = 10_000;
const keys = ['0', '1', '2', '3'];
const hang = activity(() => new Promise(() => {}), { interruptionsMax: Infinity });

const drawEffect = (dice: Dice): Effect =>
  dice.pick(['absent', 'stays', 'stays', 'movesIfOdd', 'moves']);

const drawRegion = (dice: Dice): Step[] =>
  dice.list(2, 2, () => ({
    job: drawEffect(dice),
    after: drawEffect(dice),
    always: dice.oneIn(6) ? 'movesIfOdd' : 'absent',
    src: dice.pick(['inline', 'bill']),
    delay: delayMs,
    hasId: dice.oneIn(2),
  }));

type Edit = (dice: Dice, step: Step, chart: Chart) => unknown;

/** Every instance fits after one of these. */
const freeEdits: Record<string, Edit> = {
  setAlways: (dice, step) => (step.always = dice.pick(['absent', 'movesIfOdd', 'moves'])),
  replaceJobByAlways: (_, step) => Object.assign(step, { job: 'absent', always: 'moves' }),
  toggleJob: (_, step) => (step.job = step.job === 'absent' ? 'stays' : 'absent'),
  toggleAfter: (_, step) => (step.after = step.after === 'absent' ? 'stays' : 'absent'),
  changeDelay: (dice, step) =>
    step.after === 'absent' || (step.delay = dice.pick(['named', 2 * delayMs])),
  removeRegion: (_, __, { regions }) => delete regions['q'],
  renameHistory: (_, __, { history }) => (history.key += 'New'),
  nameHistory: (_, __, { history }) => (history.id = 'last'),
  renameMachine: (_, __, chart) => (chart.id += 'New'),
};

const edits: Record<string, Edit> = {
  ...freeEdits,
  renameJob: (_, step) => step.job === 'absent' || (step.src = 'invoice'),
  changeJob: (dice, step) => (step.job = drawEffect(dice)),
  changeAfter: (dice, step) => (step.after = drawEffect(dice)),
  changeOnDone: (dice, _, chart) => (chart.onDone = drawEffect(dice)),
};

/** The context counts the visits of each state, and lists the work that each visit has done. */
function machineOf(chart: Chart, positions: Positions = {}): AnyStateMachine {
  const transitionOf = (effect: Effect, target: string, state: string, kind: string) => ({
    ...(effect !== 'stays' && { target }),
    ...(effect === 'movesIfOdd' && { guard: ({ context }: any) => context.isOdd }),
    actions: assign(({ context }: any) => ({
      done: [...context.done, `${kind} ${state} ${context[state]}`],
    })),
  });
  const visit = (name: string) =>
    assign(({ context }: any) => ({ [name]: (context[name] ?? 0) + 1 }));
  const stateOf = (region: string, step: Step, n: number): object => {
    const [name, target] = [`${region}${n}`, `${n + 1}`];
    const to = (kind: 'job' | 'after' | 'always') => transitionOf(step[kind], target, name, kind);
    const src = step.src === 'inline' ? hang : step.src;
    return {
      entry: visit(name),
      on: { [region]: target, again: { target: `${n}`, reenter: true } },
      ...(step.job !== 'absent' && {
        invoke: { src, input: name, onDone: to('job'), ...(step.hasId && { id: name }) },
      }),
      ...(step.after !== 'absent' && { after: { [step.delay]: to('after') } }),
      ...(step.always !== 'absent' && { always: to('always') }),
    };
  };
  const regions = Object.entries(chart.regions).map(([name, [a, b]]) => {
    const states = { 0: stateOf(name, a!, 0), 1: stateOf(name, b!, 1), 2: { type: 'final' } };
    return [name, { initial: positions[name] ?? '0', states }];
  });
  const { key, ...historyId } = chart.history;
  const review = {
    type: 'parallel',
    entry: visit('review'),
    states: Object.fromEntries(regions),
    ...(chart.onDone !== 'absent' && {
      onDone: transitionOf(chart.onDone, '#approved', 'review', 'onDone'),
    }),
  };
  const inner = { review, [key]: { type: 'history', history: 'deep', ...historyId } };
  const states = {
    open: { initial: 'review', on: { hold: 'held' }, states: inner },
    held: { on: { resume: `open.${key}` } },
    approved: { id: 'approved' },
  };
  const context = ({ input }: any): object => ({ isOdd: input.key % 2 === 1, done: [] });
  return createMachine({ id: chart.id, context, initial: 'open', states } as never, {
    actors: { bill: hang, invoice: hang },
    delays: { named: delayMs },
  });
}

function restingValueOf(chart: Chart, key: string, positions: Positions): unknown {
  return initialTransition(machineOf(chart, positions), { key })[0].value;
}

function withoutRegion({ value, history = {}, ...old }: any): any {
  const entries = Object.entries<string[]>(history).map(([id, ids]) => [
    id,
    ids.filter((it) => !it.includes('.q.')),
  ]);
  delete value.open?.review.q;
  return { ...old, value, history: Object.fromEntries(entries) };
}

/** Such a job continues in the other region, whereas `checkWork` knows it by its first state. */
function movesJob(before: Chart, after: Chart): boolean {
  const has = ({ regions }: Chart, region: string, n: number, src: string): boolean =>
    regions[region]?.[n]!.src === src && regions[region][n]!.job !== 'absent';
  const loses = (from: Chart, to: Chart, region: string, src: string): boolean =>
    [0, 1].some((n) => has(from, region, n, src) && !has(to, region, n, src));
  const moves = (from: string, to: string, src: string): boolean =>
    loses(before, after, from, src) && loses(after, before, to, src);
  return ['bill', 'invoice'].some((src) => moves('p', 'q', src) || moves('q', 'p', src));
}

function checkWork(group: InstantGroup, chart: Chart, key: string): void {
  const [{ value, context }, instance] = [group.stateOf(key), group.store.get(`m/${key}`)!];
  checkEqual('the failure', instance.reason, undefined);
  checkEqual('the work that was done', context.done, [...new Set(context.done)]);
  for (const [region, n] of Object.entries<string>(value.open?.review ?? {})) {
    const [name, step] = [region + n, chart.regions[region]![Number(n)]];
    const pending = {
      job: instance.activities.some(({ input }) => input === name),
      after: instance.timers.some(({ id }) => id!.endsWith(`.${region}.${n}`)),
    };
    for (const kind of ['job', 'after'] as const) {
      const isDone = context.done.includes(`${kind} ${name} ${context[name]}`);
      check(!(isDone && pending[kind]), `the ${kind} of ${name} is done again`, instance);
      // For an odd instance, all work that finishes is listed.
      const isAwaited =
        step?.[kind] === 'moves' ||
        (context.isOdd && (step?.[kind] === 'movesIfOdd' || (step?.[kind] === 'stays' && !isDone)));
      check(pending[kind] || !isAwaited, `${name} waits for its ${kind} in vain`, instance);
    }
  }
}

function run(dice: Dice, group: InstantGroup, chart: Chart, held: Map<string, Positions>): void {
  for (const key of keys) {
    for (const type of dice.list(1, 3, () =>
      dice.pick(['p', 'p', 'q', 'again', 'hold', 'resume', 'none']),
    )) {
      const value = group.stateOf(key)?.value;
      group.send(key, value === undefined ? 'none' : type);
      if (value?.open) held.set(key, value.open.review);
      if (value === 'held' && type === 'resume')
        checkEqual(
          'a resumed instance',
          group.stateOf(key).value,
          restingValueOf(chart, key, held.get(key)!),
        );
    }
    for (const { number, claim } of group.store.get(`m/${key}`)!.activities)
      if (claim && dice.oneIn(2))
        group.append(toStored({ kind: 'settle', number, token: claim.token }));
  }
  group.clock.advance(dice.pick([0, 5 * delayMs]));
}

export async function playEditChains(dice: Dice): Promise<void> {
  const regions = { p: drawRegion(dice), q: drawRegion(dice) };
  let chart: Chart = { id: 'c', regions, onDone: drawEffect(dice), history: { key: 'past' } };
  // Instances rest in a state whose work does not move them on.
  if (dice.oneIn(2))
    for (const step of regions.p) Object.assign(step, { job: 'stays', after: 'stays' });
  let previous = chart;
  const machinesOf = (it: Chart) =>
    replicate({ m: machineOf(it) }, it.regions['q'] ? {} : { version: 2, migrate: withoutRegion });
  const [group, held] = [new InstantGroup(machinesOf(chart)), new Map<string, Positions>()];
  for (let round = 0; round < 4; round++) {
    if (round === 0 || dice.oneIn(2)) run(dice, group, chart, held);
    const edit = previous !== chart && dice.oneIn(2) ? 'rollback' : dice.pick(Object.keys(edits));
    const next = viaJson(edit === 'rollback' ? previous : chart);
    for (const step of dice.subset(2, 2, Object.values(next.regions).flat()))
      edits[edit]?.(dice, step, next);
    // A server does not notice an edit of guards alone.
    const structureOf = (it: Chart): string => JSON.stringify(it).replaceAll('IfOdd', '');
    if (structureOf(next) === structureOf(chart) || movesJob(chart, next)) continue;
    const [machines, values] = [machinesOf(next), keys.map((key) => group.stateOf(key).value)];
    const { unfit } = await findUnfitInstances(machines, actorAdmin(group.connection));
    for (const { reason } of unfit)
      check(
        !(edit in freeEdits) && /is past|has finished|invokes .* while/u.test(reason),
        `${edit} is refused:`,
        reason,
      );
    group.restart(machines);
    await group.clock.pass();
    const found = group.instances.deployment()!.unfit ?? [];
    checkEqual(`the number of unfit instances after ${edit}`, found.length, unfit.length);
    if (unfit.length > 0) group.restart(machinesOf(chart));
    else [previous, chart] = [edit === 'removeRegion' ? next : chart, next];
    await group.clock.pass(100);
    for (const [n, key] of keys.entries()) {
      const expected = values[n].open
        ? restingValueOf(chart, key, values[n].open.review)
        : values[n];
      checkEqual(`the state of ${key} after ${edit}`, group.stateOf(key).value, expected);
      checkWork(group, chart, key);
    }
  }
}
