/** Annotates a chart with transition coverage. Every output format shows the annotations. */
import { type Chart, type ChartState, type ChartTransition, statesOf } from './chart.js';

/** How often each transition was taken, by name (`leader: persisted line 1`). Absent means 0. */
export type TransitionCounts = Readonly<Record<string, number>>;

/**
 * Returns the chart with a count on each transition. Counts for other charts are ignored. A name
 * may start with a state's key instead of its id, if that identifies one transition.
 */
export function withCoverage(chart: Chart, counts: TransitionCounts): Chart {
  const namesOf = coverageNames(chart);
  return withTakenCounts(chart, (transition) => {
    const name = namesOf.get(transition)!.find((candidate) => Object.hasOwn(counts, candidate));
    return name === undefined ? 0 : counts[name]!;
  });
}

/** Returns the names of each transition: its own, and the one with its state's key if unique. */
function coverageNames(chart: Chart): ReadonlyMap<ChartTransition, readonly string[]> {
  const shortNames = statesOf(chart).flatMap(({ id, name, transitions }) =>
    transitions.map((transition) => {
      const { line } = transition;
      return [
        transition,
        line.startsWith(`${id}: `) ? name + line.slice(id.length) : line,
      ] as const;
    }),
  );
  const uses = new Map<string, number>();
  for (const [, name] of shortNames) uses.set(name, (uses.get(name) ?? 0) + 1);
  return new Map(
    shortNames.map(([transition, name]) => [
      transition,
      uses.get(name) === 1 ? [transition.line, name] : [transition.line],
    ]),
  );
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
