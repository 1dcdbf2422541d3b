/**
 * Explicit-state model checking of a chart with its context, without a program. An invariant must
 * hold in every reachable state (AG p in CTL), and a goal must stay reachable from each (AG EF p).
 *
 * Invariant: without `abstract`, a counterexample is real, even if the search is incomplete. A
 * state that was not explored therefore counts as able to reach every goal, and a path that a real
 * actor may not follow needs a confirmation (confirmation.ts). audit/auditedModel.ts defines
 * "complete".
 */

import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  EventFromLogic,
  EventObject,
  SnapshotFrom,
} from 'xstate';
import { activeStateNodes } from '../machines/xstateInternals.js';
import { namesText, type OptionNames, Warnings } from '../properties/warnings.js';
import { AuditedModel } from './audit/auditedModel.js';
import {
  type Condition,
  Confirmation,
  type Failure,
  replayOf,
  saveContents,
} from './confirmation.js';
import { CoverageCounter } from './coverage.js';
import type { SearchPath } from './explore.js';
import { eventsText, messageOf, stateKeyText } from './formatState.js';
import { transitionsOf } from './model/chartFunctions.js';
import { isMachine } from './model/childActors.js';
import { statesIn } from './model/model.js';
import {
  type ModelSearch,
  type SearchOptions,
  searchModel,
  searchOptionNames,
} from './modelSearch.js';
import type { TestEvent } from './systemUnderTest.js';

type Conditions<M extends AnyStateMachine> = Readonly<
  Record<string, (snapshot: SnapshotFrom<M>) => boolean>
>;

/** The options of {@link checkChart}. */
export interface CheckChartOptions<
  M extends AnyStateMachine,
  E extends readonly TestEvent<M>[] = readonly EventFromLogic<M>[],
> extends SearchOptions<M, E> {
  /** Conditions by name. Each must be true in every reachable state. */
  readonly invariants?: Conditions<M>;
  /** Goals by name. From every reachable state, some events must lead to each of them. */
  readonly canReach?: Conditions<M>;
  /** Maximum number of states to visit (default 10,000, or 500 with `children`). */
  readonly limit?: number;
  /** The transitions that cannot be taken, as a map from transition name to the reason. */
  readonly unreachable?: Readonly<Record<string, string>>;
}

export interface Counterexample<M extends AnyStateMachine> {
  /** The name of the invariant that is false, or of the goal that is out of reach. */
  readonly property: string;
  readonly message: string;
  /** The events from the initial state, in the form that `testEvents` replays. */
  readonly events: readonly EventObject[];
  readonly snapshot: SnapshotFrom<M>;
  /** How often the events take each transition, for `withCoverage`. */
  readonly transitions: Readonly<Record<string, number>>;
  /** The ids of the states in which the events end, for `withActive`. */
  readonly active: readonly string[];
}

export interface ChartVerdict<M extends AnyStateMachine> {
  /** True if the search was complete and found no counterexample. */
  readonly ok: boolean;
  /** Whether the search visited every state that the events can reach. `warnings` says why not. */
  readonly isComplete: boolean;
  readonly states: number;
  /** The shortest counterexample of any property. */
  readonly counterexample: Counterexample<M> | undefined;
  readonly warnings: readonly string[];
  /**
   * What the verdict takes for granted, such as `bus.emit causes no error` or `the machine has a
   * parent`. Absent if there is nothing. If an invariant forbids the status `error`, a side effect
   * that needs an assumption makes the search incomplete instead.
   */
  readonly assumptions?: readonly string[];
}

const optionNames: OptionNames<CheckChartOptions<AnyStateMachine>> = {
  ...searchOptionNames,
  invariants: true,
  canReach: true,
  unreachable: true,
};

/**
 * Checks invariants, and goals that must always stay reachable, in every state of a machine.
 * Returns a counterexample instead of throwing, so assert on `ok`.
 *
 * @example
 * ```ts
 * import { checkChart } from 'raftchart/testing/charts';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid', hold: 'held' } }, held: {}, paid: {} },
 * });
 * const { counterexample } = checkChart(order, {
 *   canReach: { Paid: (snapshot) => snapshot.matches('paid') },
 *   strict: true,
 * });
 * console.log(counterexample?.message); // Paid is out of reach after hold
 * ```
 */
export function checkChart<M extends AnyStateMachine, const E extends readonly TestEvent<M>[]>(
  machine: M,
  options: CheckChartOptions<NoInfer<M>, E>,
): ChartVerdict<M> {
  const warnings = new Warnings(options, optionNames);
  const {
    invariants = {},
    canReach = {},
    unreachable = {},
    limit = options.children === true ? 500 : 10_000,
  } = options;
  if (
    typeof invariants !== 'object' ||
    typeof canReach !== 'object' ||
    Object.keys({ ...invariants, ...canReach }).length === 0
  )
    throw new TypeError('name a condition, as in { invariants: { Name: (snapshot) => … } }');
  const restore = saveContents([machine.config.context, options.input]);
  const model = new AuditedModel(machine, options);
  const explored = searchModel(machine, { ...options, limit } as never, warnings, model);
  const { graph, shortestPaths, isTruncated, inferred, search, states } = explored;
  // Under an abstraction, an edge can end in another state than the one that stands for its key.
  const arrivals = [...shortestPaths]
    .map(([target, path]) => ({ target, path }))
    .concat([...graph.values()].flat());
  const racing = arrivals.filter(({ path }) => startsRace(path)).map(({ target }) => target);
  if (racing.length > 0)
    warnings.add(
      'a timer can start while another runs, and not every order of their expiry was tried',
    );
  for (const { state } of shortestPaths.values()) {
    model.checkUnchanged(state);
    for (const gap of model.childGaps(state, inferred.listedIds)) model.gaps.add(gap);
  }
  model.checkOutside(
    Array.from(shortestPaths.values(), ({ state }) => state),
    [invariants, canReach].flatMap(Object.values),
    () =>
      Object.values(invariants).some((condition) =>
        forbidsErrors(condition, shortestPaths.values()),
      ),
  );
  const arrivalsWhere = (property: string, condition: Condition, result: boolean) =>
    model.platform.runStep(0, () =>
      arrivals.filter(({ path }) => holds(property, condition, path) === result),
    );
  const violations = Object.entries(invariants).flatMap(([property, condition]) =>
    arrivalsWhere(property, condition, false).map(({ path }) => ({
      property,
      condition,
      path,
      problem: 'does not hold' as const,
    })),
  );
  const goals = Object.entries(canReach).map(([property, condition]) => ({
    property,
    condition,
    keys: arrivalsWhere(property, condition, true).map(({ target }) => target),
  }));
  for (const gap of [...model.gaps, ...model.proofGaps]) warnings.add(gap);
  const hasGaps = model.gaps.size + inferred.gaps.size > 0;
  const unexplored = arrivals.map(({ target }) => target).filter((key) => !graph.has(key));
  const deadEndsIf = (mayLackEdges: boolean) =>
    goals.flatMap(({ property, condition, keys }) => {
      const uncertain = (mayLackEdges ? [...graph.keys()] : racing).filter(
        (key) => graph.has(key) && mayLackSuccessor(shortestPaths.get(key)!),
      );
      const hopeful = statesThatReach(graph, [...keys, ...unexplored, ...uncertain]);
      return [...shortestPaths]
        .filter(([key]) => !hopeful.has(key))
        .map(([key, path]) => ({
          key,
          property,
          condition,
          path,
          problem: 'is out of reach' as const,
        }));
    });
  const certain = new Set(deadEndsIf(hasGaps).map(({ property, key }) => `${property} ${key}`));
  const deadEnds = deadEndsIf(inferred.gaps.size > 0).map((it) => ({
    ...it,
    doubtfulKey: certain.has(`${it.property} ${it.key}`) ? undefined : it.key,
  }));
  const candidates: Failure[] = [...violations, ...deadEnds].sort(
    (a, b) => a.path.length - b.path.length,
  );
  if (model.isUntrusted) restore();
  const confirmation = new Confirmation(machine, options as never, model, explored);
  let counterexample: Counterexample<M> | undefined;
  let stepCount = 0;
  const tried = candidates.filter(
    ({ path }) => (stepCount += path.length + 1) <= candidateStepsMax + path.length,
  );
  const deadEnd = deadEnds.find(({ doubtfulKey }) => doubtfulKey === undefined);
  if (deadEnd !== undefined) tried.push(deadEnd);
  for (const failure of tried) {
    const snapshot = confirmation.snapshotOf(failure);
    if (snapshot === undefined) continue;
    const events = failure.path.steps.map((step) => model.withNeededPayload(step));
    if (events.every((it) => it !== undefined)) {
      counterexample = counterexampleOf(failure, events, model.lines, snapshot);
      break;
    }
    const { type } = failure.path.steps[events.indexOf(undefined)]!.event;
    const gap = `an action needs a payload of ${type}; list examples in \`events\``;
    model.proofGaps.add(gap);
    warnings.add(gap);
  }
  counterexample ??= confirmedByChildren(machine, options as never, tried);
  if (counterexample === undefined && candidates.length > 0)
    warnings.add(`in the model, but perhaps not in a real actor, ${failureText(candidates[0]!)}`);
  const taken = new Set(arrivals.flatMap(({ path }) => path.state.lines));
  const untaken = search.model.lines.filter(
    (name) => !taken.has(name) && !Object.hasOwn(unreachable, name),
  );
  if (untaken.length > 0) warnings.add(`these transitions were never taken: ${namesText(untaken)}`);
  if (counterexample === undefined) warnings.assertNone();
  const isComplete = !isTruncated && !hasGaps && model.proofGaps.size === 0 && racing.length === 0;
  return {
    ok: isComplete && counterexample === undefined,
    isComplete,
    states,
    counterexample,
    warnings: warnings.messages,
    ...(model.assumptions.size > 0 && { assumptions: [...model.assumptions] }),
  };
}

/** The failures of an incomplete search are replayed until their paths have this many steps. */
const candidateStepsMax = 5_000;

/** Whether an invariant that holds would fail if an action threw. */
function forbidsErrors(condition: Condition, paths: Iterable<SearchPath>): boolean {
  const error = new Error('an action has thrown');
  try {
    return [...paths].some(
      ({ state: { snapshot } }) =>
        !condition({ ...snapshot, status: 'error', error }) && condition(snapshot),
    );
  } catch {
    return true;
  }
}

/** Returns the path to one of `failures` with the steps of the child machines, if there is one. */
function confirmedByChildren(
  machine: AnyStateMachine,
  options: CheckChartOptions<AnyStateMachine>,
  failures: readonly Failure[],
): Counterexample<any> | undefined {
  const withChild = failures.filter(({ path }) =>
    [path.initial, ...path.steps].some(({ pending }) =>
      pending.some(({ logic }) => isMachine(logic)),
    ),
  );
  if (withChild.length === 0) return undefined;
  try {
    const { counterexample: real } = checkChart(machine, {
      ...options,
      children: true,
      limit: Math.min(options.limit ?? 500, 500),
      strict: false,
      onWarning() {},
    });
    const isSame = ({ property, path }: Failure) =>
      property === real?.property &&
      stateKeyText(path.state.snapshot) === stateKeyText(real.snapshot);
    return withChild.some(isSame) ? real : undefined;
  } catch {
    options.signal?.throwIfAborted();
    return undefined; // The child machine cannot run in a model.
  }
}

/** Whether a state may have a successor that the search lacks, because code or a timer decides. */
function mayLackSuccessor({
  state: { snapshot, children = [], pending, clock },
}: SearchPath): boolean {
  if (snapshot.status !== 'active') return false;
  if (children.length + pending.length > 0) return true;
  const reachable = new Set<AnyStateNode>(activeStateNodes(snapshot));
  for (const node of reachable)
    for (const { guard, actions, target = [] } of transitionsOf(node)) {
      if (guard !== undefined || actions.length + clock.timers.length > 0) return true;
      for (const next of target.flatMap(statesAround)) {
        if (next.entry.length + next.invoke.length > 0) return true;
        reachable.add(next);
      }
    }
  const nodes = [...reachable];
  return nodes.flatMap(transitionsOf).length > 0 && nodes.some(({ exit }) => exit.length > 0);
}

/** Returns the states that a transition to `target` may enter. */
function statesAround(target: AnyStateNode): AnyStateNode[] {
  const found = [statesIn(target.type === 'history' ? target.parent! : target)];
  for (let node = target.parent; node !== undefined; node = node.parent)
    found.push(node.type === 'parallel' ? statesIn(node) : [node]);
  return found.flat();
}

function failureText({ property, problem, path }: Failure): string {
  return `${property} ${problem} ${whenText(path)}`;
}

function whenText({ steps }: SearchPath): string {
  return steps.length === 0
    ? 'at the beginning'
    : `after ${eventsText(steps.map(({ event }) => event))}`;
}

function holds(name: string, condition: Condition, path: SearchPath): boolean {
  let result: unknown;
  try {
    result = condition(path.state.snapshot);
  } catch (cause) {
    throw new Error(`${name} threw ${whenText(path)}: ${messageOf(cause)}`, { cause });
  }
  if (typeof result === 'boolean') return result;
  throw new TypeError(
    `${name} must return a boolean, but returned ${String(result)} ${whenText(path)}`,
  );
}

/** Whether the last step starts a timer beside an older one. Their order then depends on time. */
function startsRace({ state, previous }: SearchPath): boolean {
  const { timers } = state.clock;
  const kept = timers.filter((timer) => previous?.state.clock.timers.includes(timer));
  return kept.length > 0 && kept.length < timers.length;
}

/** Returns the keys of the states from which one of `goals` can be reached. */
function statesThatReach(
  graph: ModelSearch['graph'],
  goals: readonly string[],
): ReadonlySet<string> {
  const sources = new Map<string, string[]>();
  for (const [key, edges] of graph) {
    for (const { target } of edges) {
      if (!sources.has(target)) sources.set(target, []);
      sources.get(target)!.push(key);
    }
  }
  const reaching = new Set(goals);
  for (const key of reaching) for (const source of sources.get(key) ?? []) reaching.add(source);
  return reaching;
}

function counterexampleOf(
  failure: Failure,
  events: readonly EventObject[],
  transitionNames: readonly string[],
  snapshot: AnyMachineSnapshot,
): Counterexample<any> {
  const { property, path } = failure;
  const { initial, steps } = path;
  const counter = new CoverageCounter();
  counter.addPath([initial, ...steps]);
  return {
    property,
    message: failureText(failure),
    events: replayOf({
      initial,
      steps: steps.map((step, index) => ({ ...step, event: events[index]! })),
    }),
    snapshot,
    transitions: counter.result(transitionNames, 0, true).transitions,
    active: activeStateNodes(snapshot)
      .filter(({ type }) => type === 'atomic' || type === 'final')
      .map(({ id }) => id),
  };
}
