/**
 * Random charts as data, and single edits of them. Each part has a tag that no edit changes, so a
 * model knows which timer or child of the new chart continues which of the old one.
 */
import {
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  createMachine,
  raise,
  sendTo,
  spawnChild,
} from 'xstate';
import { type Dice } from '../../../testSupport/runs/dice.js';
import { now } from '../sandbox/stepContext.js';
import { activity } from '../step/activity.js';

export interface AfterPlan {
  readonly tag: string;
  /** `picky` cannot be computed for the context `n: 0`, and `ofEvent` needs the event. */
  delay: number | 'fixed' | 'computed' | 'picky' | 'ofEvent';
  effect: 'reminds' | 'leaves' | 'isGuarded' | 'reenters';
}

export interface JobPlan {
  readonly tag: string;
  /** Undefined for inline logic. */
  readonly src: string | undefined;
  readonly isSpawned: boolean;
  readonly input?: 'picky' | 'ofEvent' | undefined;
  id: string | undefined;
}

export interface StatePlan {
  readonly tag: string;
  /** The names of the region, of the parents and of the state. */
  path: string[];
  afters: AfterPlan[];
  jobs: JobPlan[];
}

export interface ChartPlan {
  readonly role: 'root' | 'invoked' | 'spawned';
  readonly hasHistory: boolean;
  states: StatePlan[];
  fixedMs: number;
  factor: number;
  /** The key of the transition for the delayed event `ping.now`. */
  pingKey: string;
}

function drawJob(dice: Dice, state: string, tag: string, like?: JobPlan): JobPlan {
  if (like !== undefined && dice.oneIn(2)) return { ...like, tag, id: like.id && tag };
  const isSpawned = dice.oneIn(4);
  const src = dice.pick([undefined, undefined, tag, isSpawned ? tag : `${state}Shared`]);
  return { tag, src, isSpawned, id: dice.oneIn(3) ? tag : undefined };
}

export function drawChart(dice: Dice): ChartPlan {
  const drawState = (tag: string): StatePlan => {
    const like = drawJob(dice, tag, `${tag}Like`);
    const afters = dice.subset(0, 3, [10, 20, 50, 'fixed', 'computed', 'ofEvent']).map((delay) => ({
      tag: `${delay}`,
      delay,
      effect: dice.pick(['reminds', 'reminds', 'leaves', 'isGuarded']),
    }));
    const jobs = dice.list(0, tag === 'pa' ? 4 : 1, (n) => drawJob(dice, tag, `${tag}${n}`, like));
    return { tag, path: [tag[0]!, 'work', tag[1]!], afters, jobs };
  };
  const states = ['pa', 'pb', ...dice.subset(0, 1, ['qa', 'qc'])].map(drawState);
  const role = dice.pick(['root', 'root', 'invoked', 'spawned']);
  return { role, hasHistory: dice.oneIn(3), states, fixedMs: 40, factor: 20, pingKey: 'ping.now' };
}

type Edit = (dice: Dice, state: StatePlan, chart: ChartPlan) => unknown;

const drawDelay = (dice: Dice): AfterPlan['delay'] => dice.pick([5, 30, 70, 'picky', 'picky']);

function rename({ states }: ChartPlan, depth: number, regions: string): void {
  for (const { path, tag } of states) if (regions.includes(tag[0]!)) path[depth] += 'New';
}

/** Each edit changes a copy of the chart, mostly in its first state. */
export const chartEdits = {
  addAfter: (dice, { afters }) =>
    afters.push({ tag: 'new', delay: drawDelay(dice), effect: dice.pick(['reminds', 'leaves']) }),
  removeAfter: (_, { afters }) => afters.pop(),
  changeDelay: (dice, { afters: [it] }) =>
    it && it.effect !== 'isGuarded' && (it.delay = drawDelay(dice)),
  changeEffect: (dice, { afters: [it] }, chart) => {
    if (it !== undefined) it.effect = dice.pick(['leaves', 'reenters', 'isGuarded']);
    chart.fixedMs++;
  },
  changeNamedDelays: (dice, _, chart) =>
    Object.assign(chart, { fixedMs: dice.pick([30, 90]), factor: 30 }),
  changeHandler: (dice, _, chart) => (chart.pingKey = dice.pick(['other', 'ping.*'])),
  addJob: (dice, { jobs, tag }) => {
    const input = dice.pick([undefined, undefined, 'picky', 'ofEvent']);
    jobs.splice(dice.between(0, jobs.length), 0, { ...drawJob(dice, tag, 'new', jobs[0]), input });
  },
  removeJob: (_, { jobs }) => jobs.shift(),
  replaceJob: (_, { jobs }) =>
    jobs.splice(0, 1, { tag: 'new', src: 'new', id: jobs[0]?.id, isSpawned: false }),
  reorderJobs: (_, state) => (state.jobs = state.jobs.toReversed()),
  nameJob: (_, { jobs: [it] }) => it && (it.id = it.src === it.tag ? 'named' : it.tag),
  addRegion: (_, __, { states }) =>
    states.push({ tag: 'ra', path: ['r', 'work', 'a'], afters: [], jobs: [] }),
  removeState: (_, __, { states }) => states.shift(),
  renameState: (_, { path }) => (path[2] = 'renamed'),
  nestState: (_, { path }) => path.splice(2, 0, 'nest'),
  renameParent: (_, __, chart) => rename(chart, 1, 'p'),
  renameRegion: (_, __, chart) => rename(chart, 0, 'p'),
  renameStateAndOtherRegion: (_, { path }, chart) => {
    path[2] = 'renamed';
    rename(chart, 0, 'q');
  },
  renameRegions: (_, __, chart) => rename(chart, 0, 'pq'),
} satisfies Record<string, Edit>;

/** The `src` of each named logic, and the tag of each inline one. */
export const logicLabels = new WeakMap<object, string>();

function labelledLogic(label: string): AnyActorLogic {
  const logic = activity(() => new Promise(() => {}));
  logicLabels.set(logic, label);
  return logic;
}

function unlessZero<T>({ n }: { readonly n: number }, value: T): T {
  if (n === 0) throw new Error('n is 0');
  return value;
}

function stateConfigOf(
  { tag, path, afters, jobs }: StatePlan,
  actors: Record<string, AnyActorLogic>,
): object {
  const target = `#c.${path[0]}.idle`;
  const effects = {
    reminds: {},
    leaves: { target },
    isGuarded: { target, guard: () => false },
    reenters: { target: path.at(-1), reenter: true },
  };
  const children = jobs.map((job) => {
    if (job.src !== undefined) actors[job.src] ??= labelledLogic(job.src);
    const compute = ({ context, event }: any): string =>
      job.input === 'picky' ? unlessZero(context, job.tag) : event.type && job.tag;
    const src = job.src ?? labelledLogic(job.tag);
    return { src, ...(job.id && { id: job.id }), input: job.input ? compute : job.tag };
  });
  const spawns = children.filter((_, n) => jobs[n]!.isSpawned);
  return {
    entry: [
      assign({ [tag]: () => now() }),
      ...spawns.map(({ src, ...rest }) => spawnChild(src, rest)),
    ],
    after: Object.fromEntries(afters.map(({ delay, effect }) => [delay, effects[effect]])),
    invoke: children.filter((it) => !spawns.includes(it)),
  };
}

/** The event with a state's tag enters it, and the context then has the time under that tag. */
export function machineFrom(chart: ChartPlan): AnyStateMachine {
  const [regions, actors]: Record<string, any>[] = [{}, {}];
  for (const state of chart.states) {
    const [region, ...names] = state.path;
    let node = (regions![region!] ??= { initial: 'idle', states: { idle: { on: {} } } });
    node.states.idle.on[state.tag] = names.join('.');
    for (const name of names) {
      node.initial ??= name;
      node.states ??= chart.hasHistory ? { past: { type: 'history' } } : {};
      node = node.states[name] ??= {};
    }
    Object.assign(node, stateConfigOf(state, actors!));
  }
  const delays = {
    fixed: chart.fixedMs,
    computed: ({ context }: any) => (context.n + 1) * chart.factor,
    picky: ({ context }: any) => unlessZero(context, 60),
    ofEvent: ({ event }: any) => event.type && 45,
  };
  const on = { arm: { actions: raise({ type: 'ping.now' }, { delay: 500 }) }, [chart.pingKey]: {} };
  const context = ({ input }: any): object => ({ n: Number(input.key) % 2 });
  const config = { id: 'c', type: 'parallel', context, states: regions, on };
  const inner = createMachine(config as never, { actors, delays });
  if (chart.role === 'root') return inner;
  const options = { id: 'inner', input: (args: any) => args.context };
  const parent = {
    context: ({ input }: any) => input,
    ...(chart.role === 'invoked'
      ? { invoke: { src: 'inner', ...options } }
      : { entry: spawnChild('inner', options) }),
    on: { '*': { actions: sendTo('inner', ({ event }) => event) } },
  };
  return createMachine(parent as never, { actors: { inner } });
}
