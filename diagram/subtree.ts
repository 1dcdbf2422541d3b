/** Reduces a large chart to its upper levels, or to one state and its descendants. */

import { type Chart, type ChartState, type ChartTransition, statesOf } from './chart.js';
import { changeInside } from './chartDiff.js';
import { uniqueNames } from './descriptions.js';
import { conditionText, type GuardCondition } from './names.js';
import { asFinalState, asOutsideState, retargeter } from './topLevelState.js';
import { findState } from './withActive.js';

/**
 * Returns the chart with only `depth` levels of states; 1 keeps the top-level states. A state whose
 * children are hidden shows their count, and inherits their transitions to other states, each
 * with the guard `in CHILD`.
 */
export function withDepth(chart: Chart, depth: number): Chart {
  if (!(Number.isInteger(depth) && depth >= 1))
    throw new RangeError(`${depth} is not a whole number of at least 1`);
  const visibleIdById = new Map<string, string>();
  const collectHiddenStates = (state: ChartState, level: number): void => {
    if (level < depth) for (const child of state.states) collectHiddenStates(child, level + 1);
    else for (const { id } of statesOf(state)) visibleIdById.set(id, state.id);
  };
  collectHiddenStates(chart, 0);
  const names = uniqueNames(chart);
  const retarget = retargeter(visibleIdById);
  const truncateState = (state: ChartState): ChartState => {
    const retargeted = { ...state, transitions: state.transitions.map(retarget) };
    if (!visibleIdById.has(state.id) || state.states.length === 0) {
      const initial = state.initial && retarget(state.initial);
      return { ...retargeted, initial, states: state.states.map(truncateState) };
    }
    const hiddenDescendants = statesOf(state).slice(1);
    const exitTransitions = hiddenDescendants
      .flatMap(({ id, transitions }) =>
        transitions.map((item) => onlyIn(names.get(id)!, retarget(item))),
      )
      .filter(({ targets }) => targets.some((id) => id !== state.id));
    const transitions = groupedByEvent([...exitTransitions, ...retargeted.transitions]);
    const hiddenStates = hiddenDescendants.length;
    return {
      ...retargeted,
      type: 'atomic',
      initial: undefined,
      transitions,
      states: [],
      hiddenStates,
      ...changeInside(state, hiddenDescendants),
    };
  };
  return truncateState(chart);
}

/**
 * Returns a chart of one state and its descendants. `name` is the state's id or a suffix of it.
 * Transition targets outside this subtree get the type `final` and the mark `isOutside`. Throws a
 * RangeError if the name is unknown or ambiguous.
 */
export function subtreeOf(chart: Chart, name: string): Chart {
  const subtree = findState(chart, name);
  if (subtree === chart) return chart;
  const subtreeStates = statesOf(subtree);
  const targets = new Set(
    subtreeStates.flatMap(({ transitions, initial }) =>
      [...transitions, ...(initial ? [initial] : [])].flatMap((transition) => transition.targets),
    ),
  );
  for (const { id } of [chart, ...subtreeStates]) targets.delete(id);
  const exitTargets = statesOf(chart).filter(({ id }) => targets.has(id));
  return {
    ...asFinalState(chart),
    type: 'compound',
    initial: { rules: [], targets: [subtree.id] },
    states: [subtree, ...exitTargets.map(asOutsideState)],
  };
}

/** Adds the condition that a hidden state is active. It has a name, as the state is not there. */
function onlyIn(name: string, { isFallback, ...transition }: ChartTransition): ChartTransition {
  const isActive: GuardCondition = { name: `in ${name}${isFallback ? ', else' : ''}` };
  const condition = transition.condition ? { and: [isActive, transition.condition] } : isActive;
  return { ...transition, condition, guard: conditionText(condition) };
}

function groupedByEvent(transitions: readonly ChartTransition[]): readonly ChartTransition[] {
  const order = new Map<string, number>();
  for (const { event } of transitions) if (!order.has(event)) order.set(event, order.size);
  return transitions.toSorted((a, b) => order.get(a.event)! - order.get(b.event)!);
}
