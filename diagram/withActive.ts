/** Marks the active states of a chart, which every format then highlights. */
import { type Chart, type ChartState, statesOf } from './chart.js';
import { nearestName } from './nearestName.js';

/**
 * Returns the chart with these states and their ancestors marked as active. A state is named by its
 * id or a suffix of it: `leader.serving` for `raft.leader.serving`. Throws a RangeError for an
 * ambiguous name, and suggests the nearest name for an unknown one.
 */
export function withActive(chart: Chart, names: readonly string[]): Chart {
  const active = new Set(names.map((name) => stateCalled(chart, name)));
  const marked = (state: ChartState): ChartState => ({
    ...state,
    ...(statesOf(state).some((one) => active.has(one)) ? { isActive: true } : {}),
    states: state.states.map(marked),
  });
  return marked(chart);
}

function stateCalled(chart: Chart, name: string): ChartState {
  const states = statesOf(chart);
  const exact = states.find(({ id }) => id === name || id === `${chart.id}.${name}`);
  if (exact !== undefined) return exact;
  const alike = states.filter(({ id }) => id.endsWith(`.${name}`));
  const [state, another] = alike;
  if (state !== undefined && another === undefined) return state;
  const ids = states.slice(1).map(({ id }) => id.replace(`${chart.id}.`, ''));
  if (another !== undefined) {
    throw new RangeError(
      `several states are called ${name}: ${alike.map(({ id }) => id).join(', ')}`,
    );
  }
  throw new RangeError(`there is no state ${name} in ${chart.id}; ${meant(name, ids)}`);
}

/** Returns the end of an error message: the nearest name, or else the list of all names. */
export function meant(name: string, names: readonly string[]): string {
  const ends = names.map((one) => one.slice(one.lastIndexOf('.') + 1));
  const nearest = nearestName(name, names) ?? nearestName(name, ends);
  return nearest === undefined ? `there are ${names.join(', ')}` : `did you mean ${nearest}?`;
}
