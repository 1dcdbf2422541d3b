/** Annotates a chart with the number of instances in each state. Every format shows the numbers. */
import type { Chart, ChartState } from './chart.js';

/** The number of instances of a replicated machine in each state, as its `counts` query returns. */
export interface InstancesByState {
  /** The count of each state by its dotted path, such as `paying.card`. Absent means 0. */
  readonly byState: Readonly<Record<string, number>>;
}

/** Returns the chart with a count on each state. Invoked machines and history states get none. */
export function withInstances(chart: Chart, { byState }: InstancesByState): Chart {
  const count = (state: ChartState, prefix: string): ChartState => {
    if (state.isInvoked === true || state.type === 'history') return state;
    const path = prefix + state.name;
    const instances = Object.hasOwn(byState, path) ? byState[path]! : 0;
    return { ...state, instances, states: state.states.map((child) => count(child, `${path}.`)) };
  };
  return { ...chart, states: chart.states.map((state) => count(state, '')) };
}
