/** Marks the active states of a chart. Every output format highlights the marked states. */

import { nearestName } from '../machines/basics/nearestName.js';
import { type Chart, type ChartState, statesOf } from './chart.js';

/**
 * Returns the chart with the named states and their ancestors marked as active. A name is a state's
 * id or a suffix of that id, such as `leader.serving` for `raft.leader.serving`. Throws a
 * RangeError if a name is ambiguous or unknown. For an unknown name, the error suggests the most
 * similar name.
 */
export function withActive(chart: Chart, names: readonly string[]): Chart {
  const active = new Set(names.map((name) => findState(chart, name)));
  const markActive = (state: ChartState): ChartState => ({
    ...state,
    ...(statesOf(state).some((candidate) => active.has(candidate)) ? { isActive: true } : {}),
    states: state.states.map(markActive),
  });
  return markActive(chart);
}

/** Returns the state whose id is `name` or ends with it. Throws like `withActive`. */
export function findState(chart: Chart, name: string): ChartState {
  const states = statesOf(chart);
  const exact = states.find(({ id }) => id === name || id === `${chart.id}.${name}`);
  if (exact !== undefined) return exact;
  const matches = states.filter(({ id }) => id.endsWith(`.${name}`));
  const [state, secondMatch] = matches;
  if (state !== undefined && secondMatch === undefined) return state;
  const ids = states.slice(1).map(({ id }) => id.replace(`${chart.id}.`, ''));
  if (secondMatch !== undefined) {
    throw new RangeError(
      `several states are called ${name}: ${matches.map(({ id }) => id).join(', ')}`,
    );
  }
  throw new RangeError(`there is no state ${name} in ${chart.id}; ${suggestName(name, ids)}`);
}

/** Returns a hint about an unknown name: the most similar of `names`, or else all of them. */
export function suggestName(name: string, names: readonly string[]): string {
  const lastSegments = names.map((candidate) => candidate.slice(candidate.lastIndexOf('.') + 1));
  const nearest = nearestName(name, names) ?? nearestName(name, lastSegments);
  return nearest === undefined ? `there are ${names.join(', ')}` : `did you mean ${nearest}?`;
}
