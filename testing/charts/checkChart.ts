/**
 * Explicit-state model checking of a chart with its context, without a program. An invariant must
 * hold in every reachable state (AG p in CTL), and a goal must stay reachable from each (AG EF p).
 *
 * The search takes the chart's transitions. Guards and assigners are taken to be pure, and side
 * effects do not run. audit/auditedModel.ts defines "complete".
 *
 * Invariant: without `abstract`, a counterexample is a run of those transitions, even if the search
 * is incomplete. A state that was not explored therefore counts as able to reach every goal.
 */

import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type AnyStateNode,
  type EventFromLogic,
  type EventObject,
  isMachineSnapshot,
  type SnapshotFrom,
  type StateValue,
} from 'xstate';
import { statesIn } from '../../machines/xstate/stateNodes.js';
import { activeStateNodes } from '../../machines/xstate/xstateInternals.js';
import { withVirtualGlobals } from '../../properties/protocols/virtualGlobals.js';
import {
  assertTestOptions,
  namesText,
  type OptionNames,
  Warnings,
} from '../../properties/search/warnings.js';
import { AuditedModel } from './audit/auditedModel.js';
import {
  agreesAtExtremes,
  type Condition,
  guardsReadChance,
  recursWithOtherSeeds,
} from './audit/chance.js';
import { type SupplyDelays, withMissingDelays } from './audit/missingDelays.js';
import { scheduleOf, timesThatMiss, type Zone } from './audit/zones.js';
import { CoverageCounter } from './coverage.js';
import type { Edge, PathStep, SearchPath } from './explore.js';
import { eventsText, messageOf } from './formatState.js';
import { hasChildMachine } from './model/childActors.js';
import { type ModelState, transitionsOf } from './model/model.js';
import { ModelPlatform } from './model/modelPlatform.js';
import {
  type ModelSearch,
  type SearchOptions,
  searchModel,
  searchOptionNames,
} from './modelSearch.js';
import { auditStateName } from './stateHandlers.js';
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
  /** True if no run of the chart's transitions, with the given events, violates a condition. */
  readonly ok: boolean;
  /** Whether the search visited every state that the events can reach. `warnings` says why not. */
  readonly isComplete: boolean;
  readonly states: number;
  /** The shortest counterexample of any property. */
  readonly counterexample: Counterexample<M> | undefined;
  readonly warnings: readonly string[];
  /**
   * What the verdict takes for granted. It names each action, actor and delay that did not run or
   * has no implementation, each opaque value, and each of the chart's own events that needs an
   * outside sender. Absent if there is nothing.
   */
  readonly assumptions?: readonly string[];
}

/** A path to a state in which `condition` is false. */
interface Failure {
  readonly property: string;
  readonly condition: Condition;
  readonly path: SearchPath;
  /** The times at which the state fails, if it does not fail at all of its times. */
  readonly times?: Zone;
  readonly problem: 'does not hold' | 'is out of reach';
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
  return withVirtualGlobals(undefined, () =>
    withMissingDelays((supplyDelays) => verdictOf(machine, options as never, supplyDelays)),
  );
}

function verdictOf(
  machine: AnyStateMachine,
  options: CheckChartOptions<AnyStateMachine>,
  supplyDelays: SupplyDelays,
): ChartVerdict<any> {
  assertTestOptions('checkChart', options, optionNames);
  const warnings = new Warnings(options);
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
  const model = new AuditedModel(machine, options, supplyDelays);
  const { assumptions, sources } = model;
  const explored = searchModel(machine, { ...options, limit }, warnings, model);
  const { graph, shortestPaths, isTruncated, inferred, search, states } = explored;
  // Under an abstraction, an edge can end in another state than the one that stands for its key.
  const arrivals = [...shortestPaths].map(([target, path]) => ({ target, path }));
  for (const edges of graph.values()) for (const edge of edges) arrivals.push(edge);
  if (model.hasOverlap) assumptions.messages.add('timers expire on time, and a step takes no time');
  for (const { state } of shortestPaths.values()) {
    model.checkUnchanged(state);
    if (options.abstract === undefined)
      for (const { context } of [state.snapshot, ...(state.children ?? [])])
        assumptions.onContext(context);
    assumptions.onChildren(state.pending, state.children?.map((child) => child.machine) ?? []);
  }
  const addChanceGap = (source: string): unknown =>
    model.gaps.add(
      `the chart reads ${source}, which the search does not vary; pass it in an event`,
    );
  const platform = new ModelPlatform({ onRead: addChanceGap });
  const stateNames = statesIn(machine.root).map(({ path }) => path.join('.'));
  const arrivalsWhere = (property: string, condition: Condition, result: boolean) => {
    const names = new Set<string>();
    const found = platform.runStep(0, () =>
      arrivals.filter(({ path }) => holds(property, condition, path, names) === result),
    );
    // A goal that several charts share may name alternatives, of which each chart has only some.
    const hasAlternative = result && [...names].some((name) => stateNames.includes(name));
    if (!hasAlternative)
      for (const name of names) auditStateName(machine, property, name, warnings);
    return found;
  };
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
  const subject = { machine, options };
  const conditions = [invariants, canReach].flatMap(Object.values);
  const keyOf = (state: ModelState): string =>
    options.abstract === undefined ? model.keyOf(state).text : search.keyOf(state);
  if (
    sources.size > 0 &&
    (guardsReadChance(explored) || !agreesAtExtremes(subject, explored, conditions, model, keyOf))
  )
    for (const source of sources) addChanceGap(source);
  else if (model.gaps.size === 0)
    for (const source of sources)
      assumptions.messages.add(`no guard or condition depends on ${source}`);
  for (const gap of model.gaps) warnings.add(gap);
  const hasGaps = model.gaps.size + inferred.gaps.size > 0;
  const open = [
    ...arrivals.map(({ target }) => target).filter((key) => !graph.has(key)),
    ...[...shortestPaths]
      .filter(
        ([, path]) =>
          model.untriedTypes.has(path.state) || (model.gaps.size > 0 && mayLackSuccessor(path)),
      )
      .map(([key]) => key),
  ];
  const deadEnds = goals.flatMap(({ keys, ...goal }) => {
    const ends = [...keys, ...open];
    const certain = statesThatMiss(graph, ends).map((key) => ({ path: shortestPaths.get(key)! }));
    const found =
      model.hasOverlap && certain.length === 0 ? timesThatMiss(explored, ends) : certain;
    if (found === undefined)
      assumptions.messages.add(`${goal.property} is in reach at any time, if it is at some time`);
    return (found ?? []).map((end) => ({ ...goal, ...end, problem: 'is out of reach' as const }));
  });
  const candidates: Failure[] = [...violations, ...deadEnds].sort(
    (a, b) => a.path.length - b.path.length,
  );
  const isReal = ({ path, condition }: Failure): boolean =>
    model.gaps.size === 0 || (!model.isUntrusted && recursWithOtherSeeds(subject, path, condition));
  const failure = candidates.slice(0, candidatesMax).find(isReal);
  if (failure === undefined && candidates.length > 0)
    warnings.add(`in the model, but perhaps not in a real actor, ${failureText(candidates[0]!)}`);
  const isInternal = ({ event, isTimer }: PathStep): boolean =>
    isTimer !== true && assumptions.internalTypes.has(event.type);
  // Which events a child was meant to send is unknown, unless the test lists all the others.
  const mayBeFromChild: StepTest = (step, before) =>
    typeof options.events !== 'function' &&
    hasChildMachine(before.snapshot) &&
    step.isTimer !== true &&
    !/^(?:xstate|raftchart)\./u.test(step.event.type);
  const needed = (isOptional: StepTest): PathStep[] =>
    goals.flatMap(({ keys }) => neededSteps(graph, [...keys, ...open], isOptional));
  const sentFromOutside = failure?.path.steps.filter(isInternal) ?? [
    ...needed(isInternal),
    ...needed(mayBeFromChild).filter((step) => !isInternal(step)),
  ];
  for (const { event } of sentFromOutside)
    assumptions.messages.add(
      `${event.type} has an outside sender, besides the chart or its children`,
    );
  const taken = new Set<string>();
  for (const { path } of arrivals) for (const name of path.state.lines) taken.add(name);
  const untaken = search.model.lines.filter(
    (name) => !taken.has(name) && !Object.hasOwn(unreachable, name),
  );
  if (untaken.length > 0) warnings.add(`these transitions were never taken: ${namesText(untaken)}`);
  if (failure === undefined) warnings.assertNone();
  const isComplete = !isTruncated && !hasGaps;
  return {
    ok: isComplete && failure === undefined,
    isComplete,
    states,
    counterexample: failure && counterexampleOf(failure, model.lines),
    warnings: warnings.messages,
    ...(assumptions.messages.size > 0 && { assumptions: [...assumptions.messages] }),
  };
}

/** The most failures that a search with gaps replays. */
const candidatesMax = 100;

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

/** Evaluates a condition, and adds the states that it asks for with `matches` to `asked`. */
function holds(name: string, condition: Condition, path: SearchPath, asked: Set<string>): boolean {
  const { snapshot } = path.state;
  const matches: AnyMachineSnapshot['matches'] = (value: StateValue) => {
    if (!isMachineSnapshot(value)) for (const state of namesIn(value)) asked.add(state);
    return snapshot.matches(value);
  };
  let result: unknown;
  try {
    result = condition({ ...snapshot, matches });
  } catch (cause) {
    throw new Error(`${name} threw ${whenText(path)}: ${messageOf(cause)}`, { cause });
  }
  if (typeof result === 'boolean') return result;
  throw new TypeError(
    `${name} must return a boolean, but returned ${String(result)} ${whenText(path)}`,
  );
}

/** Returns the states of a state value, as in `cart.empty`. */
function namesIn(value: StateValue | undefined): string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value ?? {}).flatMap(([key, inner]) => {
    const names = namesIn(inner);
    return names.length === 0 ? [key] : names.map((name) => `${key}.${name}`);
  });
}

type StepTest = (step: PathStep, before: ModelState) => boolean;

/** Returns the optional steps that leave a state which reaches no goal without such steps. */
function neededSteps(
  graph: ModelSearch['graph'],
  goals: readonly string[],
  isOptional: StepTest,
): PathStep[] {
  const isExcluded = ({ path }: Edge): boolean => isOptional(path.last!, path.previous!.state);
  if (![...graph.values()].some((edges) => edges.some(isExcluded))) return [];
  return statesThatMiss(graph, goals, isExcluded)
    .flatMap((key) => graph.get(key)!.filter((edge) => edge.target !== key && isExcluded(edge)))
    .map(({ path }) => path.last!);
}

/** Returns the keys of the states from which none of `goals` can be reached. */
function statesThatMiss(
  graph: ModelSearch['graph'],
  goals: readonly string[],
  isExcluded?: (edge: Edge) => boolean,
): string[] {
  const sources = new Map<string, string[]>();
  for (const [key, edges] of graph) {
    for (const edge of edges) {
      const { target } = edge;
      if (target === key || isExcluded?.(edge) === true) continue;
      if (!sources.has(target)) sources.set(target, []);
      sources.get(target)!.push(key);
    }
  }
  const reaching = new Set(goals);
  for (const key of reaching) for (const source of sources.get(key) ?? []) reaching.add(source);
  return [...graph.keys()].filter((key) => !reaching.has(key));
}

function counterexampleOf(
  failure: Failure,
  transitionNames: readonly string[],
): Counterexample<any> {
  const { property, path } = failure;
  const { initial, steps } = path;
  const { snapshot } = path.state;
  const counter = new CoverageCounter();
  counter.addPath([initial, ...steps]);
  return {
    property,
    message: failureText(failure),
    events: scheduleOf(path, failure.times),
    snapshot,
    transitions: counter.result(transitionNames, 0, true).transitions,
    active: activeStateNodes(snapshot)
      .filter(({ type }) => type === 'atomic' || type === 'final')
      .map(({ id }) => id),
  };
}
