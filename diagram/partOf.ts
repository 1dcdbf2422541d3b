/** Cuts a chart down to one top-level state, such as one role of a server. */
import { type Chart, type ChartState, type ChartTransition, statesOf } from './chart.js';
import { edgesOf } from './drawing/edges.js';
import { meant } from './withActive.js';

/**
 * Returns the chart with only the top-level state `name` in full. The other top-level states become
 * final states, and those that it cannot reach are dropped. Throws a RangeError that suggests the
 * nearest name.
 */
export function partOf(chart: Chart, name: string): Chart {
  const part = chart.states.find((state) => state.name === name);
  if (part === undefined) {
    const names = chart.states.map((state) => state.name);
    throw new RangeError(
      `there is no top-level state ${name} in ${chart.id}; ${meant(name, names)}`,
    );
  }
  const others = chart.states.filter((state) => state !== part);
  const endOf = new Map(
    others.flatMap((end) => statesOf(end).map(({ id }) => [id, end.id] as const)),
  );
  const toEnds = <T extends { readonly targets: readonly string[] }>(line: T): T => ({
    ...line,
    targets: [...new Set(line.targets.map((id) => endOf.get(id) ?? id))],
  });
  const cut: Chart = {
    ...leadingTo(chart, toEnds),
    ...(chart.initial && { initial: { rules: [], targets: [part.id] } }),
    states: chart.states.map((state) => (state === part ? within(part, toEnds) : asEnd(state))),
  };
  const reached = new Set(edgesOf(cut).map(({ to }) => to));
  return { ...cut, states: cut.states.filter(({ id }) => id === part.id || reached.has(id)) };
}

function within(state: ChartState, toEnds: (line: ChartTransition) => ChartTransition): ChartState {
  return { ...leadingTo(state, toEnds), states: state.states.map((one) => within(one, toEnds)) };
}

function leadingTo(state: ChartState, toEnds: (line: ChartTransition) => ChartTransition) {
  return { ...state, transitions: state.transitions.map(toEnds) };
}

function asEnd({ id, name, isActive }: ChartState): ChartState {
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
