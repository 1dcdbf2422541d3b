/**
 * A deploy that reorders, inserts and moves running logic. There is one machine for each way in
 * which siblings can differ, and one for each other edit that the manual calls ambiguous. Siblings
 * without ids must be refused exactly if their order or number changes.
 *
 * A job's function, input and `onDone` each know the job's name, so a wrong match mixes two names.
 */

import { assign, createMachine, spawnChild } from 'xstate';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { findUnfitInstances } from '../../../../../../services/replicated/admin/findUnfitInstances.js';
import {
  type Replicated,
  replicate,
  unnamedSiblingsOption,
} from '../../../../../../services/replicated/replicate.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

/** Job `a` ends before the deploy, `b` and `c` end after it, and only new charts have `d`. */
type Job = 'a' | 'b' | 'c' | 'd';
type Body = (job: Job, args: any) => any;

/** Binds a job in a function whose text is the same for all jobs. */
const closure = (job: Job, body: Body) => (args: any) => body(job, args);

/** Binds a job in a function whose text is its own. */
const distinct = (job: Job, body: Body) =>
  ({
    a: (args: any) => body('a', args),
    b: (args: any) => body('b', args),
    c: (args: any) => body('c', args),
    d: (args: any) => body('d', args),
  })[job];

const record: Body = (job, { context, event }) => ({ log: [...context.log, job + event.output] });

const styles = [
  ...['id', 'text', 'input', 'onDone'].map((mark) => ({ start: 'invoke', mark })),
  ...['id', 'input', 'onDone'].map((mark) => ({ start: 'named', mark })),
  ...['id', 'text', 'input'].map((mark) => ({ start: 'spawn', mark })),
];

/** The new values of the state `working`. */
const places = ['working', 'renamed', { outer: 'working' }] as const;

interface Layout {
  readonly start: string;
  /** The only part in which the jobs differ visibly. */
  readonly mark: string;
  readonly jobs: readonly Job[];
  readonly place: (typeof places)[number];
}

function chartOf({ start, mark, jobs, place }: Layout, work: Body): object {
  const bind = (part: string) => (part === mark ? distinct : closure);
  const invoke = jobs.map((job) => ({
    ...(mark === 'id' && { id: job }),
    src: start === 'named' ? 'work' : activity(bind('text')(job, work)),
    input: bind('input')(job, (it) => it),
    onDone: { actions: assign(bind('onDone')(job, record)) },
  }));
  const spawning = {
    entry: invoke.map(({ src, id, input }) => spawnChild(src, { id, input } as never)),
    on: { 'xstate.done.actor.*': { actions: assign((it: any) => record(it.event.output[0], it)) } },
  };
  const working = start === 'spawn' ? spawning : { invoke };
  return typeof place === 'string'
    ? { initial: place, states: { [place]: working } }
    : { initial: 'outer', states: { outer: { initial: 'working', states: { working } } } };
}

function ambiguousCharts(isNew: boolean, work: Body): Record<string, object> {
  const job = (input: Job) => ({ src: activity(distinct(input, work)), input });
  const regions = (invoke: (name: Job) => object) => ({
    type: 'parallel',
    states: {
      [isNew ? 'x' : 'left']: { invoke: invoke('b') },
      [isNew ? 'y' : 'right']: { invoke: invoke('c') },
    },
  });
  const shared = job('b').src;
  return {
    besideFinished: { invoke: isNew ? [job('d'), job('a')] : job('a') },
    besideRunning: { invoke: isNew ? [job('d'), job('b')] : job('b') },
    otherId: { invoke: { ...job('b'), id: isNew ? 'new' : 'old' } },
    otherSpawnId: { entry: spawnChild(shared, { id: isNew ? 'new' : 'old' }) },
    regionsInline: regions(job),
    regionsNamed: regions((input) => ({ src: 'work', input })),
    sharedLogic: {
      entry: spawnChild(shared),
      on: { again: { actions: spawnChild(isNew ? job('c').src : shared) } },
    },
  };
}

export function refactoringWorkload(dice: Dice): Workload {
  const layouts = new Map<string, Layout>();
  for (const style of styles) {
    const mayMove = style.start !== 'spawn' || style.mark === 'id';
    const edited = dice.oneIn(2)
      ? dice.subset(3, 3, ['a', 'b', 'c'])
      : dice.subset(4, 4, ['a', 'b', 'c', 'd']);
    const jobs: readonly Job[] = style.mark !== 'id' && dice.oneIn(2) ? ['a', 'b', 'c'] : edited;
    const place = mayMove ? dice.pick(places) : 'working';
    layouts.set(`${style.start}-${style.mark}`, { ...style, jobs, place });
  }
  const machinesOf = (isNew: boolean) => {
    const work: Body = async (job, { input }) =>
      isNew || job === 'a' ? job + input : new Promise(() => {});
    const actors = { work: activity((call: any) => work(call.input, call)) };
    const charts = ambiguousCharts(isNew, work);
    for (const [name, it] of layouts)
      charts[name] = chartOf(isNew ? it : { ...it, jobs: ['a', 'b', 'c'], place: 'working' }, work);
    return Object.fromEntries(
      Object.entries(charts).map(([name, chart]) => [
        name,
        createMachine({ context: { log: [] }, ...chart }, { actors }),
      ]),
    );
  };
  const common: object = { [unnamedSiblingsOption]: true };
  const first: Replicated<any> = replicate(machinesOf(false), common);
  const second: Replicated<any> = replicate(machinesOf(true), {
    ...common,
    version: 2,
    migrate: (old: any) => ({
      ...old,
      value: layouts.get(old.key)?.place ?? (old.value.left ? { x: {}, y: {} } : old.value),
    }),
  });
  let code = first;

  async function deploy(world: World): Promise<void> {
    const admin = actorAdmin(world.connection);
    const logicOf = (name: string) => code.actor(world.connection, name, name);
    const logOf = async (name: string): Promise<string[]> =>
      (await logicOf(name).read()).context.log;
    const ambiguous = Object.keys(ambiguousCharts(false, () => {}));
    await Promise.all([...ambiguous, ...layouts.keys()].map((name) => logicOf(name).start()));
    for (const name of layouts.keys())
      await until(world, async () => (await logOf(name)).length > 0, 'the first job ends');
    for (const [name, { mark, jobs }] of layouts)
      if (mark !== 'id' && jobs.join('') !== 'abc') ambiguous.push(name);
    ambiguous.sort();
    const { unfit } = await findUnfitInstances(world.codeOf(1), admin);
    checkEqual('the unfit instances', unfit.map(({ key }) => key).join(), ambiguous.join());
    await Promise.all(ambiguous.map((name) => logicOf(name).forget()));
    code = second;
    await world.install(1, [0]);
    await until(world, async () => (await admin.deploy!()).isComplete, 'the deploy is complete');
    for (const [name, { start, jobs }] of layouts) {
      if (ambiguous.includes(name)) continue;
      const isIdle = async () =>
        (await admin.describe({ machine: name, key: name }))!.activities.length === 0;
      await until(world, isIdle, `the jobs of ${name} end`);
      // A deploy starts an added invocation, but runs no entry action.
      const ended = jobs.filter((job) => job !== 'd' || start !== 'spawn');
      checkEqual(name, (await logOf(name)).toSorted(), ended.map((job) => job.repeat(3)).sort());
    }
  }

  return {
    code: (edition) => (edition === 0 ? first : second),
    programs: { 'Work Reaches Its Function': deploy },
  };
}
