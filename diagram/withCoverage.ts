/** Annotates a chart with transition coverage. Every output format shows the annotations. */
import type { Chart, ChartState, ChartTransition } from './chart.js';

/** How often each transition was taken, by name (`leader: persisted line 1`). Absent means 0. */
export type Coverage = Readonly<Record<string, number>>;

/** Returns the chart with a count on each transition. Counts for other charts are ignored. */
export function withCoverage(chart: Chart, counts: Coverage): Chart {
  return withTakenCounts(chart, ({ line }) => (Object.hasOwn(counts, line) ? counts[line]! : 0));
}

/** Returns the chart with the `untaken` transitions marked as never taken, all others as taken. */
export function withUntaken(chart: Chart, untaken: readonly string[]): Chart {
  const untakenSet = new Set(untaken);
  return withTakenCounts(chart, ({ line }) => (untakenSet.has(line) ? 0 : true));
}

function withTakenCounts(
  state: ChartState,
  takenCountOf: (transition: ChartTransition) => number | true,
): ChartState {
  return {
    ...state,
    transitions: state.transitions.map((transition) => ({
      ...transition,
      taken: takenCountOf(transition),
    })),
    states: state.states.map((child) => withTakenCounts(child, takenCountOf)),
  };
}
