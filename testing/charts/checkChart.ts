/**
 * Explicit-state model checking of a chart with its context, without a program. An invariant must
 * hold in every reachable state (AG p in CTL), and a goal must stay reachable from each (AG EF p).
 *
 * The search takes the transitions of the chart and of its child machines. Plain actions and other
 * actors do not run. audit/auditedModel.ts defines "complete".
 *
 * Invariant: without `abstract`, a counterexample is a run of those transitions, even if the search
 * is incomplete. A state that was not explored therefore counts as able to reach every goal.
 */

import type {
  AnyStateMachine,
  AnyStateNode,
  EventFromLogic,
  EventObject,
  InputFrom,
  SnapshotFrom,
} from 'xstate';
import { statesIn } from '../../machines/xstate/stateNodes.js';
import { activeStateNodes } from '../../machines/xstate/xstateInternals.js';
import { withVirtualGlobals } from '../../properties/protocols/virtualGlobals.js';
import { assertConditions } from '../../properties/search/conditions.js';
import {
  assertTestOptions,
  type Doubt,
  Doubts,
  doubtLines,
  type OptionNames,
  undecidedText,
} from '../../properties/search/doubts.js';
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
import { jsonText } from './formatState.js';
import { hasChildMachine } from './model/childActors.js';
import { type ModelState, transitionsOf } from './model/model.js';
import { ModelPlatform } from './model/modelPlatform.js';
import {
  eventNameOf,
  type ModelSearch,
  type SearchOptions,
  searchModel,
  searchOptionNames,
} from './modelSearch.js';
import { type Conditions, holdsAfter, whenText } from './pathConditions.js';
import type { TestEvent } from './systemUnderTest.js';

/** The options of {@link checkChart}. */
export interface CheckChartOptions<
  M extends AnyStateMachine,
  E extends readonly TestEvent<M>[] = readonly EventFromLogic<M>[],
> extends Omit<SearchOptions<M, E>, 'input' | 'children'> {
  /** The machine's input, or a list of inputs, each of which is checked. */
  readonly input?: InputFrom<M> | readonly InputFrom<M>[];
  /** Whether child machines run (default true). With false, each of them is a doubt. */
  readonly children?: boolean;
  /** Conditions by name. Each must be true in every reachable state. */
  readonly invariants?: Conditions<M>;
  /** Goals by name. From every reachable state, some events must lead to each of them. */
  readonly canReach?: Conditions<M>;
  /**
   * Maximum number of states to visit for each input (default 10,000, or 500 with child machines).
   */
  readonly limit?: number;
  /** The transitions that cannot be taken, as a map from transition name to the reason. */
  readonly unreachable?: Readonly<Record<string, string>>;
}

export interface Counterexample<M extends AnyStateMachine> {
  /** The name of the invariant that is false, or of the goal that is out of reach. */
  readonly property: string;
  readonly message: string;
  /** The input with which the machine starts. */
  readonly input: InputFrom<M> | undefined;
  /** The events from the initial state, in the form that `testEvents` replays. */
  readonly events: readonly EventObject[];
  readonly snapshot: SnapshotFrom<M>;
  /** How often the events take each transition, for `withCoverage`. */
  readonly transitions: Readonly<Record<string, number>>;
  /** The ids of the states in which the events end, for `withActive`. */
  readonly active: readonly string[];
}

export interface ChartVerdict<M extends AnyStateMachine> {
  /** True if no run violates a condition, and no doubt is open. */
  readonly ok: boolean;
  /** The verdict in words: the counterexample, and the doubts. */
  readonly message: string;
  /** Whether the search visited every state that the events can reach. */
  readonly isComplete: boolean;
  readonly states: number;
  /** The shortest counterexample of any property. */
  readonly counterexample: Counterexample<M> | undefined;
  /** The doubts that `waive` lacks. Without a counterexample, they leave the check undecided. */
  readonly doubts: readonly Doubt[];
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
 * Returns its verdict instead of throwing, so assert on `ok`.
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
 * });
 * console.log(counterexample?.message); // Paid is out of reach after hold
 * ```
 */
export function checkChart<M extends AnyStateMachine, const E extends readonly TestEvent<M>[]>(
  machine: M,
  options: CheckChartOptions<NoInfer<M>, E>,
): ChartVerdict<M> {
  assertTestOptions('checkChart', options, optionNames);
  const { invariants, canReach, input } = options;
  assertConditions({ invariants, canReach });
  if (Object.keys({ ...invariants, ...canReach }).length === 0)
    throw new TypeError('name a condition, as in { invariants: { Name: (snapshot) => … } }');
  const inputs: readonly unknown[] = Array.isArray(input) ? input : [input];
  if (inputs.length === 0)
    throw new RangeError('input: the list is empty; to pass an array as the input, write [array]');
  const results = withVirtualGlobals(undefined, () =>
    withMissingDelays((supplyDelays) =>
      inputs.map((own) => {
        const ownOptions = { ...options, input: own } as InputOptions;
        // A spawned machine shows only in a step, and a model without children is much faster.
        return (
          checkInput(machine, ownOptions, supplyDelays) ??
          checkInput(machine, { ...ownOptions, children: true }, supplyDelays)!
        );
      }),
    ),
  );
  // A transition, or a listed event, counts as reached if any input reaches it.
  const isOpen = ({ name }: Doubt): boolean => !results.some(({ reached }) => reached.has(name));
  const found = results.flatMap(({ doubts }) => doubts).filter(isOpen);
  const doubts = [...new Map(found.map((doubt) => [doubt.name + doubt.message, doubt])).values()];
  const [shortest] = results
    .flatMap(({ counterexample }) => counterexample ?? [])
    .sort((a, b) => a.events.length - b.events.length);
  const counterexample =
    shortest && inputs.length > 1
      ? { ...shortest, message: `${shortest.message}, with the input ${jsonText(shortest.input)}` }
      : shortest;
  return {
    ok: counterexample === undefined && doubts.length === 0,
    message: verdictText(counterexample, doubts),
    isComplete: results.every(({ isComplete }) => isComplete),
    states: results.reduce((sum, { states }) => sum + states, 0),
    counterexample,
    doubts,
  };
}

function verdictText(
  counterexample: Counterexample<any> | undefined,
  doubts: readonly Doubt[],
): string {
  if (counterexample !== undefined)
    return [counterexample.message, ...doubtLines(doubts)].join('\n');
  return doubts.length > 0 ? undecidedText(doubts) : 'The check passes.';
}

type InputOptions = CheckChartOptions<AnyStateMachine> & SearchOptions<AnyStateMachine>;

interface InputResult extends Omit<ChartVerdict<any>, 'ok' | 'message'> {
  /** The names of the `unreached` doubts that this input dispels. */
  readonly reached: ReadonlySet<string>;
}

/** Checks the machine with one input. Returns undefined if it has met a child machine to run. */
function checkInput(
  machine: AnyStateMachine,
  options: InputOptions,
  supplyDelays: SupplyDelays,
): InputResult | undefined {
  const doubts = new Doubts(options);
  const {
    invariants = {},
    canReach = {},
    limit = options.children === true ? 500 : 10_000,
  } = options;
  const model = new AuditedModel(machine, options, supplyDelays, doubts);
  const { internalEvents, sources } = model;
  const explored = searchModel(machine, { ...options, limit }, doubts, model);
  if (model.needsChildren) return undefined;
  const { graph, shortestPaths, isTruncated, inferred, search, states } = explored;
  // Under an abstraction, an edge can end in another state than the one that stands for its key.
  const arrivals = [...shortestPaths].map(([target, path]) => ({ target, path }));
  for (const edges of graph.values()) for (const edge of edges) arrivals.push(edge);
  for (const { state } of shortestPaths.values()) model.checkUnchanged(state);
  const addChanceGap = (source: string): void =>
    model.addGap(
      'chance',
      `the chart reads ${source}, which the search does not vary; pass it in an event`,
    );
  const platform = new ModelPlatform({ onRead: addChanceGap });
  const arrivalsWhere = (property: string, condition: Condition, result: boolean) =>
    platform.runStep(0, () =>
      arrivals.filter(({ path }) => holdsAfter(path, property, condition) === result),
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
  const subject = { machine, options };
  const conditions = [invariants, canReach].flatMap(Object.values);
  const keyOf = (state: ModelState): string =>
    options.abstract === undefined ? model.keyOf(state).text : search.keyOf(state);
  if (
    sources.size > 0 &&
    (guardsReadChance(explored) || !agreesAtExtremes(subject, explored, conditions, model, keyOf))
  )
    for (const source of sources) addChanceGap(source);
  const isComplete = !isTruncated && !model.hasGap && inferred.gaps.size === 0;
  const open = [
    ...arrivals.map(({ target }) => target).filter((key) => !graph.has(key)),
    ...[...shortestPaths]
      .filter(
        ([, path]) =>
          model.untriedTypes.has(path.state) || (model.hasGap && mayLackSuccessor(path)),
      )
      .map(([key]) => key),
  ];
  const deadEnds = goals.flatMap(({ keys, ...goal }) => {
    const ends = [...keys, ...open];
    const certain = statesThatMiss(graph, ends).map((key) => ({ path: shortestPaths.get(key)! }));
    const found =
      model.hasOverlap && certain.length === 0 ? timesThatMiss(explored, ends) : certain;
    if (found === undefined)
      doubts.add(
        'limit',
        `the timers have too many combinations to tell whether ${goal.property} stays in reach; ` +
          'shorten their delays',
        goal.property,
      );
    return (found ?? []).map((end) => ({ ...goal, ...end, problem: 'is out of reach' as const }));
  });
  const candidates: Failure[] = [...violations, ...deadEnds].sort(
    (a, b) => a.path.length - b.path.length,
  );
  const isReal = ({ path, condition }: Failure): boolean =>
    !model.hasGap || (!model.isUntrusted && recursWithOtherSeeds(subject, path, condition));
  const failure = candidates.slice(0, candidatesMax).find(isReal);
  if (failure === undefined && candidates.length > 0)
    doubts.add(
      'not-modelled',
      `in the model, but perhaps not in a real actor, ${failureText(candidates[0]!)}`,
      candidates[0]!.property,
    );
  // A function returns exactly the events that come from outside.
  const isInternal = ({ event, isTimer }: PathStep): boolean =>
    typeof options.events !== 'function' &&
    isTimer !== true &&
    internalEvents.types.has(event.type);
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
    doubts.add(
      'outside-sender',
      `the search sent ${event.type} from outside, but perhaps only the chart or a child ` +
        'sends it; make `events` a function that returns the events from outside',
      event.type,
    );
  const reached = new Set<string>();
  for (const { path } of arrivals) for (const name of path.state.lines) reached.add(name);
  const untaken = search.model.lines.filter((name) => !reached.has(name));
  doubts.addUnreached('transition', untaken, options.unreachable);
  for (const { path } of arrivals)
    if (path.last !== undefined) reached.add(eventNameOf(path.last.event));
  return {
    isComplete,
    states,
    counterexample: failure && counterexampleOf(failure, model.lines, options.input),
    doubts: doubts.open,
    reached: new Set([...reached].map((name) => `unreached:${name}`)),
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
  input: unknown,
): Counterexample<any> {
  const { property, path } = failure;
  const { initial, steps } = path;
  const { snapshot } = path.state;
  const counter = new CoverageCounter();
  counter.addPath([initial, ...steps]);
  return {
    property,
    message: failureText(failure),
    input,
    events: scheduleOf(path, failure.times),
    snapshot,
    transitions: counter.result(transitionNames, 0, true).transitions,
    active: activeStateNodes(snapshot)
      .filter(({ type }) => type === 'atomic' || type === 'final')
      .map(({ id }) => id),
  };
}
