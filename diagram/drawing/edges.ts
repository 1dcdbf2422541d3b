/**
 * Merges the transitions of a chart into labelled edges, one per pair of states. If many events
 * share a guard, the label shows only the number of events. The states' tables list every event.
 */
import {
  type Change,
  type Chart,
  type ChartState,
  type ChartTransition,
  statesOf,
} from '../chart.js';
import { guardTextOf } from '../descriptions.js';
import type { TextLine } from './textLayout.js';

export interface Edge {
  /** The ids of the source and target states. */
  readonly from: string;
  readonly to: string;
  /** The merged transitions, in source order. Never empty. */
  readonly transitions: readonly ChartTransition[];
}

/** A transition with the mark of `withSharedTargets`. */
export interface DrawnTransition extends ChartTransition {
  /** The ids of the targets that get no arrow. A row in the source state names them instead. */
  readonly rowTargets?: readonly string[];
}

/** A state with the marks of `withSharedTargets`. */
export interface DrawnState extends ChartState {
  readonly transitions: readonly DrawnTransition[];
  /** The number of states that lead to this one by a row, and not by an arrow. */
  readonly rowSourceCount?: number;
}

/** An edge label names up to this many events per guard. Beyond that, it shows their count. */
export const eventsNamedMax = 2;

/** Returns one edge per pair of source and target state, in source order. Rows are left out. */
export function edgesOf(chart: Chart): readonly Edge[] {
  const unmergedEdges = statesOf(chart).flatMap((state) =>
    externalTransitions(state).flatMap((transition) =>
      transition.targets
        .filter((to) => !transition.rowTargets?.includes(to))
        .map((to) => ({ from: state.id, to, transitions: [transition] })),
    ),
  );
  return mergeEdges(unmergedEdges);
}

/** Returns the edges between top-level states. The root state's own transitions are left out. */
export function topLevelEdgesOf(chart: Chart): readonly Edge[] {
  const topLevelIdById = new Map(
    chart.states.flatMap((outer) => statesOf(outer).map(({ id }) => [id, outer.id] as const)),
  );
  const topLevelEdges = edgesOf(chart).flatMap(({ from, to, transitions }) => {
    const [outerFrom, outerTo] = [topLevelIdById.get(from), topLevelIdById.get(to)];
    if (outerFrom === undefined || outerTo === undefined) return [];
    const isInside = outerFrom === outerTo && (from !== outerFrom || to !== outerTo);
    return isInside ? [] : [{ from: outerFrom, to: outerTo, transitions }];
  });
  return mergeEdges(topLevelEdges);
}

/**
 * Returns the edges to keep straight: from each state to its next sibling in source order.
 * If a state has no such edge, the edges from its descendants to that sibling are taken
 * instead. At most one such edge leaves each state.
 */
export function mainEdges(chart: Chart, edges: readonly Edge[]): ReadonlySet<Edge> {
  const mainEdgeBySource = new Map<string, Edge>();
  // Parents are visited before their children, so an edge that leaves a parent takes precedence
  // over edges between its children.
  for (const { states } of statesOf(chart)) {
    for (const [i, next] of states.slice(1).entries()) {
      const state = states[i]!;
      const descendantIds = new Set(statesOf(state).map(({ id }) => id));
      const edgesToNext = edges.filter(({ from, to }) => to === next.id && descendantIds.has(from));
      const directEdges = edgesToNext.filter(({ from }) => from === state.id);
      for (const edge of directEdges.length > 0 ? directEdges : edgesToNext) {
        if (!mainEdgeBySource.has(edge.from)) mainEdgeBySource.set(edge.from, edge);
      }
    }
  }
  return new Set(mainEdgeBySource.values());
}

export function historyDefaults(chart: Chart): readonly (readonly [from: string, to: string])[] {
  return statesOf(chart)
    .filter(({ type }) => type === 'history')
    .flatMap(({ id, initial }) => (initial?.targets ?? []).map((to) => [id, to] as const));
}

/** True if there is coverage data and none of the edge's transitions was taken. */
export function isNeverTaken({ transitions }: Pick<Edge, 'transitions'>): boolean {
  return transitions.every(({ taken }) => taken === 0);
}

/**
 * Returns an edge's label, which lists its events grouped by guard. If more than `unguardedMax`
 * events have no guard, only their count is shown.
 */
export function labelOf(
  { transitions }: Pick<Edge, 'transitions'>,
  unguardedMax = Number.POSITIVE_INFINITY,
): readonly TextLine[] {
  return groupBy(transitions, guardTextOf).flatMap((group) => {
    const guard = guardTextOf(group[0]!);
    const events = [...new Set(group.map(({ event }) => event))];
    const condition: TextLine = guard === undefined ? [] : [{ text: `[${guard}]`, tone: 'guard' }];
    if (events.length > (guard === undefined ? unguardedMax : eventsNamedMax)) {
      return [[{ text: `${events.length} events`, tone: 'hint' }, ...condition]];
    }
    return events.map(
      (text): TextLine =>
        text === 'always' && guard !== undefined
          ? condition
          : [{ text, tone: 'event' }, ...condition],
    );
  });
}

/** In a chart of differences: the change of all the edge's transitions, or else `changed`. */
export function changeOf({ transitions }: Pick<Edge, 'transitions'>): Change | undefined {
  const changes = new Set(transitions.map(({ change }) => change));
  return changes.size > 1 ? 'changed' : transitions[0]?.change;
}

/** Whether a transition can be shown only as a row of its state, because it lacks an arrow. */
export function needsRow({ isInternal, rowTargets = [] }: DrawnTransition): boolean {
  return isInternal || rowTargets.length > 0;
}

function externalTransitions(state: DrawnState): readonly DrawnTransition[] {
  return state.transitions.filter(({ isInternal }) => !isInternal);
}

function mergeEdges(edges: readonly Edge[]): readonly Edge[] {
  return groupBy(edges, ({ from, to }) => JSON.stringify([from, to])).map((group) => ({
    ...group[0]!,
    transitions: group.flatMap(({ transitions }) => transitions),
  }));
}

export function groupBy<T>(
  items: readonly T[],
  keyOf: (item: T) => unknown,
): readonly (readonly T[])[] {
  return [...Map.groupBy(items, keyOf).values()];
}
