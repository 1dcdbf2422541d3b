/**
 * Generates test paths that send every event in every reachable state of a machine. Each path is
 * replayed on a fresh system, which is compared with the machine after each event.
 */
import type { AnyStateMachine, EventFromLogic } from 'xstate';
import { withVirtualGlobals } from '../../properties/protocols/virtualGlobals.js';
import { assertTestOptions, Doubts, type OptionNames } from '../../properties/search/doubts.js';
import { type System, type SystemFactory, startSystem } from './adaptSystem.js';
import { costOf, type PathKind, type TestCase, withinBudget } from './budget.js';
import { type Coverage, CoverageCounter } from './coverage.js';
import type { ModelPath } from './explore.js';
import { eventsText } from './formatState.js';
import {
  type ModelSearch,
  type SearchOptions,
  searchModel,
  searchOptionNames,
} from './modelSearch.js';
import { pairPaths } from './pairPaths.js';
import { PathFailed } from './pathFailedError.js';
import { boundaryPaths, lateResultPaths } from './probePaths.js';
import { type LateResultOptions, replayPath } from './replay.js';
import { separatingPaths } from './separatingPaths.js';
import { shrinkFailure, withShrinkingHint } from './shrink.js';
import type { TestEvent } from './systemUnderTest.js';
import { hasTimers, movesWithWaits, replayTimed, type TimingOptions } from './timedPaths.js';

export interface PathOptions<
  M extends AnyStateMachine,
  E extends readonly TestEvent<M>[] = readonly EventFromLogic<M>[],
> extends TimingOptions,
    SearchOptions<M, E>,
    LateResultOptions {
  /**
   * The budget of all paths together (default: none). Starting a system and each call of `send`
   * count as one step. The most valuable paths are kept, and the coverage reports the rest.
   */
  readonly stepsMax?: number;
  /**
   * Selects which paths are generated. With `events` (the default), every event is sent in every
   * state. With `transitions` (alias: `lines`), only enough paths are kept to take each transition
   * once. That finds fewer faults, so use it only for machines with many states.
   */
  readonly cover?: 'events' | 'transitions' | 'lines';
  /**
   * The number of steps after which no further path is added for pairs of steps, or to verify a
   * state. The default is the number of steps in the shortest paths, and at least 2,000 (200 with
   * `cover: 'transitions'`).
   */
  readonly pairStepsMax?: number;
  /** The transitions that no path can take, as a map from transition name to the reason. */
  readonly unreachable?: Readonly<Record<string, string>>;
}

export interface Path<M extends AnyStateMachine> {
  /** A unique title: the path's events and final state, as in `coin → push: locked`. */
  readonly description: string;
  /**
   * Replays the path on a system. Rejects with {@link PathFailed}. Pass a function that creates
   * or resets the system, so that a failure can be shrunk.
   */
  readonly test: (sut: System<M> | SystemFactory<M>) => Promise<void>;
}

export const pathOptionNames: OptionNames<AnyPathOptions> = {
  ...searchOptionNames,
  timing: true,
  toleranceMs: true,
  lateResults: true,
  stepsMax: true,
  cover: true,
  pairStepsMax: true,
  unreachable: true,
};

/** The most characters that a title spends on events, and on the final state. */
const titleEventsMax = 90;
const titleStateMax = 40;

/**
 * Returns the paths of a machine, in a form that `it.each` accepts. The list's `coverage` says what
 * they cover.
 *
 * @example
 * ```ts
 * import { paths } from 'raftchart/testing/charts';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * for (const { description, test } of paths(order)) {
 *   console.log(description); // pay
 *   await test(() => ({ send() {}, check() {} })); // Create a fresh system under test.
 * }
 * ```
 */
export function paths<M extends AnyStateMachine, const E extends readonly TestEvent<M>[]>(
  machine: M,
  options: PathOptions<NoInfer<M>, E> = {},
): readonly Path<M>[] & { readonly coverage: Coverage } {
  assertTestOptions('paths', options, pathOptionNames);
  const doubts = new Doubts(options);
  const plan = planTests(machine, options as never, doubts);
  doubts.assertNone();
  const titleCounts = new Map<string, number>();
  const list = plan.cases.map((testCase): Path<M> => {
    const title = describePath(testCase.path) + (testCase.kind === 'slow' ? ', slowly' : '');
    const number = (titleCounts.get(title) ?? 0) + 1;
    titleCounts.set(title, number);
    const test = async (sut: unknown): Promise<void> => {
      const own = new Doubts(options);
      await plan.test(testCase, sut, own);
      own.assertNone();
    };
    return { description: number === 1 ? title : `${title} (${number})`, test };
  });
  return Object.defineProperty(list, 'coverage', { value: plan.coverage }) as never;
}

export type AnyPathOptions = PathOptions<AnyStateMachine>;

export interface TestPlan {
  readonly explored: ModelSearch;
  /** The selected tests, with the short ones first, so that the first failure is easy to read. */
  readonly cases: readonly TestCase[];
  /** What the selected tests cover. */
  readonly coverage: Coverage;
  /** Runs a test. If `sut` is a function that creates systems, a failure is shrunk. */
  test(testCase: TestCase, sut: unknown, doubts: Doubts): Promise<void>;
}

/** Explores the machine, generates its tests, and adds doubts for what they leave out. */
export function planTests(
  machine: AnyStateMachine,
  options: AnyPathOptions,
  doubts: Doubts,
): TestPlan {
  const { cover = 'events', pairStepsMax = 0, stepsMax = Number.POSITIVE_INFINITY } = options;
  for (const [name, steps] of Object.entries({ pairStepsMax, stepsMax }))
    if (!(steps >= 0)) throw new RangeError(`${name}: ${steps} is not a number of steps`);
  if (!['events', 'transitions', 'lines'].includes(cover))
    throw new RangeError(`cover: '${cover}' is neither 'events' nor 'transitions'`);
  const explored = searchModel(machine, options, doubts);
  const { search, states, isTruncated } = explored;
  const { all, pairs } = withVirtualGlobals(undefined, () => generateCases(explored, options));
  const cases = withinBudget(all, stepsMax);
  if (cases.length === 0 && all.length > 0)
    throw new RangeError(`stepsMax: no path fits into ${stepsMax} steps`);
  if (cases.length === 0)
    doubts.add('unchecked', 'no path takes a transition, so nothing is tested', 'paths');

  const coverageOf = (counted: readonly TestCase[]): Coverage => {
    const counter = new CoverageCounter();
    for (const { path, kind } of counted)
      if (kind !== 'slow') counter.addPath([path.initial, ...path.steps]);
    return counter.result(search.model.lines, states, !isTruncated);
  };
  const searchCoverage = coverageOf(all.filter(({ kind }) => kind === 'shortest'));
  const coverage = {
    ...coverageOf(cases),
    ...(cases === all ? { pairs } : { omitted: omittedOf(all, cases) }),
  };
  const cut = coverage.untaken.filter((name) => !searchCoverage.untaken.includes(name));
  for (const name of cut)
    doubts.add('unreached', `stepsMax leaves out the transition ${name}`, name);
  doubts.addUnreached('transition', searchCoverage.untaken, options.unreachable);
  auditUnreachable(searchCoverage.transitions, options.unreachable, doubts);

  const test: TestPlan['test'] = async (testCase, sut, own) => {
    const run = async ({ path, kind }: TestCase): Promise<void> => {
      if (typeof sut === 'function') options.signal?.throwIfAborted();
      const system = await startSystem(machine, sut, own);
      if (kind !== 'slow') await replayPath(path, system, options);
      else
        await replayTimed(search.model, movesWithWaits(path.steps, search.keyOf), system, options);
    };
    try {
      await run(testCase);
    } catch (error) {
      if (!(error instanceof PathFailed)) throw error;
      if (typeof sut !== 'function') throw withShrinkingHint(error);
      throw await shrinkFailure(testCase, error, {
        search,
        mayWait: options.timing !== false,
        run,
        signal: options.signal,
      });
    }
  };
  return { explored, cases, coverage, test };
}

function generateCases({ search, graph, paths: all }: ModelSearch, options: AnyPathOptions) {
  const { cover = 'events', pairStepsMax } = options;
  const shortest = cover === 'events' ? all : pathsCoveringTransitions(all);
  const selectedSteps = new Set(shortest.flatMap(({ steps }) => steps));
  const edges = [...graph.values()]
    .flat()
    .filter(({ path }) => selectedSteps.has(path.steps.at(-1)!));
  const stepsMax = pairStepsMax ?? Math.max(stepsIn(shortest), cover === 'events' ? 2_000 : 200);
  const pairs = pairPaths(search, graph, edges, stepsMax);
  const separating = separatingPaths(search, graph, edges, stepsMax - stepsIn(pairs.paths));
  const casesOf = (kind: PathKind, list: readonly ModelPath[]): TestCase[] =>
    list.map((path) => ({ path, kind }));
  const isTimed = ({ initial, steps }: ModelPath) =>
    options.timing !== false && hasTimers([initial, ...steps]);
  const cases = [
    ...casesOf('shortest', shortest),
    ...casesOf('boundary', boundaryPaths(search, graph, new Set(edges))),
    ...casesOf('late result', lateResultPaths(search, edges, options)),
    ...casesOf('slow', shortest.filter(isTimed)),
    ...casesOf('separating', separating),
    ...casesOf('pair', pairs.paths),
    ...casesOf('slow', pairs.paths.filter(isTimed)),
  ];
  return { all: cases, pairs: { taken: pairs.taken, total: pairs.total } };
}

function omittedOf(all: readonly TestCase[], selected: readonly TestCase[]): Coverage['omitted'] {
  const kept = new Set(selected);
  const omitted = { steps: 0, paths: {} as Record<string, number> };
  for (const testCase of all.filter((item) => !kept.has(item))) {
    omitted.steps += costOf(testCase);
    omitted.paths[testCase.kind] = (omitted.paths[testCase.kind] ?? 0) + 1;
  }
  return omitted;
}

/** Adds a doubt for each entry of `unreachable` that is wrong. */
function auditUnreachable(
  counts: Coverage['transitions'],
  unreachable: AnyPathOptions['unreachable'],
  doubts: Doubts,
): void {
  for (const [name, reason] of Object.entries(unreachable ?? {}))
    if (counts[name] === undefined)
      doubts.add('unknown-name', `${name} is listed as unreachable but does not exist`, name);
    else if (counts[name] > 0)
      doubts.add('reached', `${name} was taken but is listed as unreachable: ${reason}`, name);
}

const stepsIn = (list: readonly ModelPath[]): number =>
  list.reduce((sum, { steps }) => sum + steps.length, 0);

/** Keeps a path only if it takes a transition that no earlier path takes. */
function pathsCoveringTransitions(candidates: readonly ModelPath[]): readonly ModelPath[] {
  const takenTransitions = new Set<string>();
  return candidates.filter(({ initial, steps }) => {
    const countBefore = takenTransitions.size;
    for (const { lines } of [initial, ...steps])
      for (const transition of lines) takenTransitions.add(transition);
    return takenTransitions.size > countBefore;
  });
}

function describePath({ initial, steps }: ModelPath): string {
  const { value } = (steps.at(-1) ?? initial).snapshot;
  const finalState = elide(
    typeof value === 'string' ? value : JSON.stringify(value),
    titleStateMax,
  );
  return steps.length === 0
    ? finalState
    : `${elide(eventsText(steps.map(({ event }) => event)), titleEventsMax)}: ${finalState}`;
}

/** Shortens a text in its middle. The end of a path says most, so more of it is kept. */
function elide(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  const head = Math.floor(lengthMax / 3);
  return `${text.slice(0, head)}…${text.slice(head + 1 - lengthMax)}`;
}
