/**
 * Diagram export: converts any XState 5 machine to pictures and text formats.
 *
 * It is a pipeline around one intermediate representation, the `Chart`: a tree of plain values that
 * holds every state and every transition, in source order.
 *
 * Parts:
 * - This file reads a chart from a machine. `names.ts` formats events, guards and actions.
 * - `topLevelState.ts`, `subtree.ts` and the `with...` files cut a chart down, or mark
 *   active states, transition counts and instance counts.
 * - `formats/` writes Mermaid, DOT, PlantUML, SCXML and JSON. `descriptions.ts` has the text that
 *   the formats share.
 * - `drawing/` writes SVG. `stateBoxLayout.ts` sizes each state's table, and `edges.ts` merges
 *   transitions into arrows; `detail.ts` does both for pictures without full tables.
 *   `sharedTargets.ts` chooses the transitions of a large chart that become rows instead.
 *   `layeredLayout.ts` places them with ELK's layered algorithm, `compactLayout.ts` does so state
 *   by state, and `rowLayout.ts` in one row for an overview. `chooseLayout.ts` picks the detail
 *   and layout that fit a screen, and `svg.ts` renders the result. All layouts take the order of
 *   states from `readingOrder.ts`.
 * - `chartDiff.ts` compares two charts, and `lint/` finds the faults of one.
 * - `page/` puts the SVG into an HTML page, with a script to explore it.
 *
 * Invariants:
 * - Output is deterministic: the same chart gives the same bytes.
 * - Only the overview and the lower levels of detail omit anything. What a format cannot express is
 *   written as text.
 * - A conditional transition is never shown without its guard, or the mark `[…]`.
 * - Names are escaped for each format. An SVG loads no font, script or image.
 *
 * Limits: no function of the machine is called. An inline guard appears as a short form of its
 * source (`functionSource.ts`), an anonymous action or actor as `(unnamed)`, and a value known only
 * at run time as `…`. Text widths are estimated, not measured. `toSvg` loads the layout engine
 * `elkjs`, except for the project's own charts, whose layouts ship in
 * `drawing/ownLayouts.ts`.
 */

import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { assertKnownOptions, type KnownOptions } from '../machines/basics/knownOptions.js';
import { isTooDeep, tooDeepText } from '../machines/xstate/stateNodes.js';
import {
  implementationsOf,
  invokedSources,
  majorVersionOf,
  type TransitionDefinition,
  transitionsByEvent,
} from '../machines/xstate/xstateInternals.js';
import { withCode } from './hiddenCode.js';
import {
  actionName,
  conditionOf,
  conditionText,
  eventName,
  formatValue,
  type GuardCondition,
  type Invocation,
  invocationOf,
  type Trigger,
  triggerOf,
} from './names.js';

export type { AnyStateMachine } from 'xstate';

/** How a state or transition differs between two versions of a chart. */
export type Change = 'added' | 'removed' | 'changed';

/** One transition of a state. */
export interface ChartTransition {
  /**
   * The transition's name in coverage data, for example `leader: persisted line 1`. If two states
   * of a machine share a key, the name starts with the state's id.
   */
  readonly line: string;
  /** The trigger as text: an event name, `always`, or a delay such as `after 100 ms`. */
  readonly event: string;
  readonly trigger: Trigger;
  /** XState's internal event type; empty for an eventless transition. */
  readonly type: string;
  /** The delay of an `after` transition: a number of ms, or the name of a delay. */
  readonly delay: number | string | undefined;
  /** The guard as text. */
  readonly guard: string | undefined;
  readonly condition: GuardCondition | undefined;
  /** True if the transition has no guard, and is taken when the guards before it are false. */
  readonly isFallback?: true;
  /** The names of the transition's actions, in the order in which they run. */
  readonly rules: readonly string[];
  /** The ids of the target states. Several targets lie in different parallel regions. */
  readonly targets: readonly string[];
  /**
   * Whether the transition exits and enters no state. That is the case if it has no target, or
   * targets its own state without `reenter`.
   */
  readonly isInternal: boolean;
  /** Whether the transition does nothing, and only keeps ancestors from handling the event. */
  readonly isForbidden: boolean;
  /** True if the transition exits and re-enters its own state to reach a target inside it. */
  readonly reenters: boolean;
  readonly description: string | undefined;
  /** The transition's `meta`, as JSON. */
  readonly meta: string | undefined;
  /**
   * How often the transition was taken; true if it was taken but the count is unknown. Absent
   * without coverage data.
   */
  readonly taken?: number | true;
  /** In a chart of differences: how the transition differs from the old version. */
  readonly change?: Change;
}

/** The initial transition of a compound state, or the default target of a history state. */
export interface ChartBeginning {
  readonly rules: readonly string[];
  readonly targets: readonly string[];
}

export interface ChartState {
  /** The state's id, which is unique in the chart, for example `raft.candidate.lost`. */
  readonly id: string;
  /** The state's key in its parent. */
  readonly name: string;
  readonly type: 'atomic' | 'compound' | 'parallel' | 'final' | 'history';
  /** For a history state: whether it is shallow or deep. */
  readonly history: 'shallow' | 'deep' | undefined;
  readonly description: string | undefined;
  readonly tags: readonly string[];
  /** The state's `meta`, as JSON. */
  readonly meta: string | undefined;
  /** The output of a final state or the whole machine: JSON, or the name of a function. */
  readonly output: string | undefined;
  /** The names of the actions that run when the state is entered. */
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  /** The actors that run while the state is active. */
  readonly invokes: readonly Invocation[];
  readonly initial: ChartBeginning | undefined;
  /** The transitions by priority: eventless ones first, and the rest grouped by event. */
  readonly transitions: readonly ChartTransition[];
  readonly states: readonly ChartState[];
  /** True if the state is marked as active. */
  readonly isActive?: boolean;
  /** True for the root of a machine that the parent state invokes. */
  readonly isInvoked?: boolean;
  /** True if the state only stands for a target outside the part of a chart that is shown. */
  readonly isOutside?: boolean;
  /** The number of instances in this state, if the chart has such counts. */
  readonly instances?: number;
  /** The number of descendants that `withDepth` has left out. */
  readonly hiddenStates?: number;
  /** In a chart of differences: how the state differs from the old version. */
  readonly change?: Change;
}

/** A statechart as plain values, represented by its root state. */
export type Chart = ChartState;

export interface ChartOptions {
  /** Whether each invoked machine appears inside the state that invokes it (default false). */
  readonly children?: boolean | undefined;
}

const knownChartOptions: KnownOptions<ChartOptions> = { children: true };

/**
 * Converts any XState 5 machine to a chart. An inline guard is labelled with its source.
 *
 * @example
 * ```ts
 * import { chartOf, toMermaid } from 'raftchart/diagram';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * console.log(toMermaid(chartOf(order)).includes('stateDiagram-v2')); // true
 * ```
 */
export function chartOf(machine: AnyStateMachine, options?: ChartOptions): Chart {
  assertKnownOptions('chartOf', options, knownChartOptions);
  const version = majorVersionOf(machine);
  if (version !== 5)
    throw new TypeError(`chartOf needs a machine of XState 5, not of XState ${version}`);
  if (isTooDeep(machine.root)) throw new RangeError(`${machine.id}: ${tooDeepText}`);
  return stateOf(machine.root, options?.children === true ? [machine] : undefined);
}

/** Returns a state and all its descendants, in source order. */
export function statesOf(state: ChartState): readonly ChartState[] {
  return [state, ...state.states.flatMap(statesOf)];
}

/**
 * Converts a state node. `invokers` lists the machines that enclose the node, and is undefined if
 * invoked machines should be left out.
 */
function stateOf(node: AnyStateNode, invokers: readonly AnyStateMachine[] | undefined): ChartState {
  return {
    id: node.id,
    name: node.key,
    type: node.type,
    history: node.type === 'history' ? historyOf(node) : undefined,
    description: node.description,
    tags: node.tags,
    meta: optionalText(node.meta),
    output: optionalText(node.output),
    entry: actionNames(node, node.entry),
    exit: actionNames(node, node.exit),
    invokes: node.invoke.map((_, index) => invocationAt(node, index)),
    initial: initialOf(node),
    transitions: [node.always ?? [], ...transitionsByEvent(node).values()].flatMap((candidates) =>
      transitionsOf(node, candidates as readonly TransitionDefinition[]),
    ),
    states: [
      ...Object.values(node.states).map((child) => stateOf(child, invokers)),
      ...(invokers === undefined ? [] : invokedCharts(node, invokers)),
    ],
  };
}

/** Returns the charts of the machines that a state invokes. A recursive machine is drawn once. */
function invokedCharts(
  node: AnyStateNode,
  invokers: readonly AnyStateMachine[],
): readonly ChartState[] {
  const { actors } = implementationsOf(invokers.at(-1)!);
  return invokedSources(node).flatMap((source, index) => {
    const logic = (typeof source === 'string' ? actors[source] : source) as
      | AnyStateMachine
      | undefined;
    if (logic?.root === undefined || invokers.includes(logic)) return [];
    const name = typeof source === 'string' ? source : logic.id;
    const chart = stateOf(logic.root, [...invokers, logic]);
    return {
      ...withPrefixes(chart, `${node.id}.invoke${index}.`, `${name} > `),
      name,
      isInvoked: true,
    };
  });
}

/**
 * Prefixes the state ids and transition names of an invoked chart, to make them unique. Generated
 * tests use the same prefixed transition names.
 */
function withPrefixes(state: ChartState, idPrefix: string, linePrefix: string): ChartState {
  const retarget = <T extends ChartBeginning>(transition: T): T => ({
    ...transition,
    targets: transition.targets.map((id) => idPrefix + id),
  });
  return {
    ...state,
    id: idPrefix + state.id,
    initial: state.initial && retarget(state.initial),
    transitions: state.transitions.map((transition) => ({
      ...retarget(transition),
      line: linePrefix + transition.line,
      type: transition.type.replace(/^xstate\.done\.state\./u, (start) => start + idPrefix),
    })),
    states: state.states.map((child) => withPrefixes(child, idPrefix, linePrefix)),
  };
}

/** Converts the transitions that a state has for one event. */
function transitionsOf(
  node: AnyStateNode,
  candidates: readonly TransitionDefinition[],
): readonly ChartTransition[] {
  const rivals = new Map<string, unknown[]>();
  const firstUnguarded = candidates.findIndex(({ guard }) => !guard);
  const stateName = keyCountsOf(node.machine.root).get(node.key)! > 1 ? node.id : node.key;
  return candidates.map((transition, i) => ({
    line: `${stateName}: ${transition.eventType || 'always'} line ${i + 1}`,
    ...transitionOf(node, transition, rivals),
    ...(i > 0 && i === firstUnguarded ? { isFallback: true } : {}),
  }));
}

const keyCountsByRoot = new WeakMap<AnyStateNode, Map<string, number>>();

/** Returns how many states of a machine have each key. */
function keyCountsOf(root: AnyStateNode): ReadonlyMap<string, number> {
  const counts = keyCountsByRoot.get(root) ?? new Map<string, number>();
  const add = ({ key, states }: AnyStateNode): void => {
    counts.set(key, (counts.get(key) ?? 0) + 1);
    for (const child of Object.values<AnyStateNode>(states)) add(child);
  };
  if (counts.size === 0) add(root);
  keyCountsByRoot.set(root, counts);
  return counts;
}

function transitionOf(
  node: AnyStateNode,
  transition: TransitionDefinition,
  rivals: Map<string, unknown[]>,
): Omit<ChartTransition, 'line'> {
  const targets = transition.target ?? [];
  // A compound state that targets itself re-enters its initial child, even without `reenter`.
  const staysInOwnState =
    node.type === 'atomic' && !transition.reenter && targets.every((target) => target === node);
  const { guard } = transition;
  const { guards } = implementationsOf(node.machine);
  const condition = guard ? withCode(conditionOf(guard, rivals), guard, guards) : undefined;
  return {
    event: eventName(transition.eventType, node.id, (id) => actorName(node, id)),
    trigger: triggerOf(transition.eventType),
    type: transition.eventType,
    delay: transition.delay,
    guard: condition && conditionText(condition),
    condition,
    rules: actionNames(node, transition.actions),
    targets: targets.map(({ id }) => id),
    isInternal: targets.length === 0 || staysInOwnState,
    isForbidden: targets.length === 0 && transition.actions.length === 0,
    reenters:
      node.type !== 'atomic' &&
      transition.reenter &&
      targets.some((target) => isWithin(target, node)),
    description: transition.description,
    meta: optionalText(transition.meta),
  };
}

function invocationAt(node: AnyStateNode, index: number): Invocation {
  const source = invokedSources(node)[index];
  const logic =
    typeof source === 'string' ? implementationsOf(node.machine).actors[source] : source;
  return invocationOf(node.id, node.invoke[index]!, index, logic);
}

function actorName(node: AnyStateNode, id: string): string {
  const index = node.invoke.findIndex((invoke) => invoke.id === id);
  return index < 0 ? id : invocationAt(node, index).actor;
}

function isWithin(state: AnyStateNode, ancestor: AnyStateNode): boolean {
  return state === ancestor || (state.parent !== undefined && isWithin(state.parent, ancestor));
}

function initialOf(node: AnyStateNode): ChartBeginning | undefined {
  if (node.type === 'history' && node.parent !== undefined) {
    return { rules: [], targets: historyDefaultTargets(node, node.parent) };
  }
  if (node.type !== 'compound') return undefined;
  const { actions, target } = node.initial;
  if (target.length === 0) return undefined;
  return { rules: actionNames(node, actions), targets: target.map(({ id }) => id) };
}

function historyOf({ history }: AnyStateNode): 'shallow' | 'deep' {
  return history === 'deep' ? 'deep' : 'shallow';
}

/** Resolves a history state's default target, which is relative to its parent: `sibling.child`. */
function historyDefaultTargets(node: AnyStateNode, parent: AnyStateNode): readonly string[] {
  const target: unknown = node.config.target;
  if (typeof target !== 'string') {
    return parent.type === 'compound' ? parent.initial.target.map(({ id }) => id) : [];
  }
  if (target.startsWith('#')) return [node.machine.getStateNodeById(target).id];
  const targetNode = target
    .split('.')
    .reduce<AnyStateNode | undefined>((state, key) => state?.states[key], parent);
  return targetNode === undefined ? [] : [targetNode.id];
}

function actionNames({ machine }: AnyStateNode, actions: readonly unknown[]): readonly string[] {
  const shown = actions.filter((action) => actionName(action) !== undefined);
  return withCode(
    shown.map((action) => actionName(action)!),
    shown,
    implementationsOf(machine).actions,
  );
}

function optionalText(value: unknown): string | undefined {
  return value === undefined ? undefined : formatValue(value);
}
