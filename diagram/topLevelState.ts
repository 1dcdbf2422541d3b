/** Cuts a chart down to one top-level state, such as one role of a server. */
import { type Chart, type ChartState, statesOf } from './chart.js';
import { edgesOf } from './drawing/edges.js';
import { suggestName } from './withActive.js';

/**
 * Returns the chart with only the top-level state `name` in full. Each other top-level state
 * is dropped if no edge leads to it, or else ends the chart: it gets the type `final` and the mark
 * `isOutside`. If `name` is unknown, throws a RangeError that suggests the most similar name.
 */
export function partOf(chart: Chart, name: string): Chart {
  const part = chart.states.find((state) => state.name === name);
  if (part === undefined) {
    const names = chart.states.map((state) => state.name);
    throw new RangeError(
      `there is no top-level state ${name} in ${chart.id}; ${suggestName(name, names)}`,
    );
  }
  const others = chart.states.filter((state) => state !== part);
  const topLevelIdOf = new Map(
    others.flatMap((other) => statesOf(other).map(({ id }) => [id, other.id] as const)),
  );
  const retarget = retargeter(topLevelIdOf);
  const retargetDeep = (state: ChartState): ChartState => ({
    ...state,
    transitions: state.transitions.map(retarget),
    states: state.states.map(retargetDeep),
  });
  const reducedChart: Chart = {
    ...chart,
    transitions: chart.transitions.map(retarget),
    ...(chart.initial && { initial: { rules: [], targets: [part.id] } }),
    states: chart.states.map((state) =>
      state === part ? retargetDeep(part) : asOutsideState(state),
    ),
  };
  const targetIds = new Set(edgesOf(reducedChart).map(({ to }) => to));
  return {
    ...reducedChart,
    states: reducedChart.states.filter(({ id }) => id === part.id || targetIds.has(id)),
  };
}

/** Returns a function that replaces the targets of a transition as `newIds` maps them. */
export function retargeter(newIds: ReadonlyMap<string, string>) {
  return <T extends { readonly targets: readonly string[] }>(transition: T): T => ({
    ...transition,
    targets: [...new Set(transition.targets.map((id) => newIds.get(id) ?? id))],
  });
}

/** Reduces a state to a mere target. Only a state that is final in the whole chart looks final. */
export function asOutsideState(state: ChartState): ChartState {
  const isFinal = state.type === 'final' && !state.isOutside;
  return { ...asFinalState(state), ...(!isFinal && { isOutside: true }) };
}

export function asFinalState({ id, name, isActive }: ChartState): ChartState {
  return {
    id,
    name,
    type: 'final',
    history: undefined,
    description: undefined,
    tags: [],
    meta: undefined,
    output: undefined,
    entry: [],
    exit: [],
    invokes: [],
    initial: undefined,
    transitions: [],
    states: [],
    ...(isActive === true ? { isActive } : {}),
  };
}
