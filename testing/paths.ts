/**
 * Generates test paths that send every event in every reachable state of a machine. Each path is
 * replayed on a fresh system, which is compared with the machine after each event.
 */
import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  EventFromLogic,
  InputFrom,
  SnapshotFrom,
} from 'xstate';
import { type ChildrenOptions, createModel } from './createModel.js';
import { type ExploreModelOptions, exploreModel, type ModelPath } from './explore.js';
import { eventsText, historyText, stateText } from './formatState.js';
import type { Model, ModelState } from './model.js';
import { pairPaths } from './pairPaths.js';
import { boundaryPaths, lateResultPaths } from './probePaths.js';
import { type LateResultOptions, replayPath } from './replay.js';
import { separatingPaths } from './separatingPaths.js';
import {
  type AnySut,
  type RunOptions,
  type Sut,
  type TestEvent,
  withWarningsOnce,
} from './systemUnderTest.js';
import { hasTimers, movesWithWaits, replayTimed, type TimingOptions } from './timedPaths.js';

export interface PathOptions<
  M extends AnyStateMachine,
  E extends readonly TestEvent<M>[] = readonly EventFromLogic<M>[],
> extends TimingOptions,
    ChildrenOptions,
    LateResultOptions,
    RunOptions {
  /** Returns the events to try in a state. The state's timers are tried automatically. */
  events(snapshot: SnapshotFrom<M>): E;
  /**
   * Maps a state to a key (default: its value and context as JSON). States with the same key count
   * as one. Use this to make the number of states finite if the context has an unbounded counter.
   */
  abstract?(snapshot: SnapshotFrom<M>): string;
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
  /** Maximum number of states to visit (default 500). */
  readonly limit?: number;
  /** The machine's input. */
  readonly input?: InputFrom<M>;
  /** The state in which the machine and the system start, if not the machine's initial state. */
  readonly from?: SnapshotFrom<M>;
}

export interface Path<M extends AnyStateMachine> {
  /** A unique title: the path's events and final state, as in `coin → push: locked`. */
  readonly description: string;
  /** Replays the path on `sut`. Rejects with {@link PathFailed}. */
  readonly test: (sut: Sut<M>) => Promise<void>;
}

const defaultStateLimit = 500;

/** The most characters that a title spends on events, and on the final state. */
const titleEventsMax = 90;
const titleStateMax = 40;

/**
 * Returns the paths of a machine, in a form that `it.each` accepts.
 *
 * @example
 * ```ts
 * import { paths } from 'raftchart/testing';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * for (const { description, test } of paths(order, { events: () => [{ type: 'pay' }] })) {
 *   console.log(description); // pay
 *   await test({ send() {}, check() {} }); // Pass a fresh system under test.
 * }
 * ```
 */
export function paths<M extends AnyStateMachine, const E extends readonly TestEvent<M>[]>(
  machine: M,
  options: PathOptions<NoInfer<M>, E>,
): readonly Path<M>[] {
  const plan = planTests(createModel(machine, options), withWarningsOnce(options).options as never);
  const titles = new Set<string>();
  return plan.cases.map((testCase) => {
    const title = describePath(testCase.path) + (testCase.isSlow ? ', slowly' : '');
    let description = title;
    for (let number = 2; titles.has(description); number++) description = `${title} (${number})`;
    titles.add(description);
    return { description, test: (sut) => plan.run(testCase, sut as unknown as AnySut) };
  });
}

export type AnyPathOptions = PathOptions<AnyStateMachine>;

/** A path, and whether time passes between its events. */
export interface TestCase {
  readonly path: ModelPath;
  readonly isSlow: boolean;
}

export interface TestPlan {
  readonly search: ExploreModelOptions;
  readonly states: number;
  readonly isTruncated: boolean;
  /** The shortest paths that `cover` asks for. */
  readonly shortest: readonly ModelPath[];
  /** The longer paths, which cover pairs of steps. */
  readonly pairs: ReturnType<typeof pairPaths>;
  /** All tests, with the short ones first, so that the first failure is easy to read. */
  readonly cases: readonly TestCase[];
  run(testCase: TestCase, sut: AnySut): Promise<void>;
}

/** Explores the model, generates its tests, and warns of what they leave out. */
export function planTests(model: Model, options: AnyPathOptions): TestPlan {
  const { limit = defaultStateLimit, cover = 'events', pairStepsMax } = options;
  if (!(Number.isSafeInteger(limit) && limit >= 1)) {
    throw new RangeError(`limit: ${limit} is not a positive integer`);
  }
  if (pairStepsMax !== undefined && !(pairStepsMax >= 0))
    throw new RangeError(`pairStepsMax: ${pairStepsMax} is not a number of steps`);
  const listedTypes = new Set<string>();
  const events = (snapshot: AnyMachineSnapshot) => {
    options.signal?.throwIfAborted();
    const listed = options.events(snapshot as never);
    for (const event of listed) listedTypes.add(nameOf(event));
    return listed;
  };
  const search = { model, events, keyOf: stateKeyFunction(options), limit };
  const { graph, paths: all, states, isTruncated } = exploreModel(search);
  for (const { steps } of all) for (const { event } of steps) listedTypes.delete(nameOf(event));
  for (const type of listedTypes)
    options.onWarning?.(`${type} was never sent, because no explored state can receive it`);
  if (isTruncated)
    options.onWarning?.(
      `the search stopped at ${limit} states; raise \`limit\`, or use \`abstract\``,
    );

  const shortest = cover === 'events' ? all : pathsCoveringTransitions(all);
  const selectedSteps = new Set(shortest.flatMap(({ steps }) => steps));
  const edges = [...graph.values()]
    .flat()
    .filter(({ path }) => selectedSteps.has(path.steps.at(-1)!));
  const stepsMax = pairStepsMax ?? Math.max(stepsIn(shortest), cover === 'events' ? 2_000 : 200);
  const pairs = pairPaths(search, graph, edges, stepsMax);
  const separating = separatingPaths(search, graph, edges, stepsMax - stepsIn(pairs.paths));
  const quick = (list: readonly ModelPath[]) => list.map((path) => ({ path, isSlow: false }));
  const slow = (list: readonly ModelPath[]) =>
    list
      .filter(({ initial, steps }) => options.timing !== false && hasTimers([initial, ...steps]))
      .map((path) => ({ path, isSlow: true }));
  const cases = [
    ...quick(shortest),
    ...quick(boundaryPaths(search, graph, new Set(edges))),
    ...quick(lateResultPaths(search, edges, options)),
    ...slow(shortest),
    ...quick(separating),
    ...quick(pairs.paths),
    ...slow(pairs.paths),
  ];
  const run = async ({ path, isSlow }: TestCase, sut: AnySut): Promise<void> => {
    if (isSlow) await replayTimed(model, movesWithWaits(path.steps, search.keyOf), sut, options);
    else await replayPath(path, sut, options);
  };
  return { search, states, isTruncated, shortest, pairs, cases, run };
}

const stepsIn = (list: readonly ModelPath[]): number =>
  list.reduce((sum, { steps }) => sum + steps.length, 0);

/** Names an event in a warning. The events of `toChild` share one type, so it adds the child. */
function nameOf({ type, child }: { readonly type: string; readonly child?: unknown }): string {
  return typeof child === 'string' ? `${type} (${child})` : type;
}

/** Returns the function that decides which states count as one. */
function stateKeyFunction(options: AnyPathOptions): (state: ModelState) => string {
  const childText = (child: AnyMachineSnapshot) =>
    options.abstract === undefined ? stateText(child) : JSON.stringify(child.value);
  return ({ snapshot, children = [] }) =>
    [
      options.abstract?.(snapshot as never) ?? stateText(snapshot),
      historyText(snapshot),
      ...children.map((child) => childText(child) + historyText(child)),
    ].join(' ');
}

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
