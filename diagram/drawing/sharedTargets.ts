/**
 * Replaces the arrows into the shared targets of a large chart by rows in their source states.
 *
 * Most crossings come from many arrows into one state, such as `error → failed`. Such a target
 * keeps only the arrow of its main path, and says how many other states lead to it.
 *
 * Invariant: a state that arrows connect with the initial state stays connected with it, because
 * the arrow that remains comes from a state that is earlier in the flow.
 */
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { changeOf, type DrawnState, type Edge, edgesOf, groupBy } from './edges.js';
import { flowOrder, type Link } from './flowOrder.js';

/** A chart with more arrows than this is large. */
const smallArrowsMax = 20;
/** A target is shared if at least this many other states lead to it. */
const sharedSourcesMin = 3;

export function hasManyArrows(chart: Chart): boolean {
  return edgesOf(chart).length > smallArrowsMax;
}

/** Marks the transitions that are drawn as rows, and their targets. A small chart has none. */
export function withSharedTargets(chart: Chart): Chart {
  if (!hasManyArrows(chart)) return chart;
  const rows = edgesAsRows(chart);
  const mark = (state: ChartState): DrawnState => {
    const outgoing = rows.filter(({ from }) => from === state.id);
    return {
      ...state,
      rowSourceCount: rows.filter((edge) => edge.to === state.id && !isRemoved(edge)).length,
      transitions: state.transitions.map((transition) => ({
        ...transition,
        rowTargets: outgoing
          .filter(({ transitions }) => transitions.includes(transition))
          .map(({ to }) => to),
      })),
      states: state.states.map(mark),
    };
  };
  return mark(chart);
}

function edgesAsRows(chart: Chart): readonly Edge[] {
  const states = statesOf(chart);
  const edges = edgesOf(chart).filter(({ from, to }) => from !== to);
  const ids = states.map(({ id }) => id);
  const flow = flowOrder(ids, [...edges, ...states.flatMap(implicitLinks)], chart.id);
  const positions = new Map(flow.map((id, i) => [id, i]));
  return groupBy(edges, ({ to }) => to)
    .filter(({ length }) => length >= sharedSourcesMin)
    .flatMap((incoming) => {
      const parent = states.find((state) => enteredChildren(state).includes(incoming[0]!.to));
      const main = mainEdgeOf(incoming, positions, parent);
      return incoming.filter((edge) => edge !== main);
    });
}

/**
 * Returns the arrow that a shared target keeps: that of the last state before it in the flow, and
 * if possible no error. If the target is entered together with its `parent`, its main path is that
 * of the parent, unless the flow reaches it from outside.
 */
function mainEdgeOf(
  incoming: readonly Edge[],
  positions: ReadonlyMap<string, number>,
  parent: ChartState | undefined,
): Edge | undefined {
  const inside = new Set(parent && statesOf(parent).map(({ id }) => id));
  const forward = incoming
    .filter(({ from, to }) => !inside.has(from) && positions.get(from)! < positions.get(to)!)
    .sort(
      (a, b) =>
        Number(isRemoved(a)) - Number(isRemoved(b)) ||
        Number(isError(a)) - Number(isError(b)) ||
        positions.get(b.from)! - positions.get(a.from)!,
    );
  return forward[0] ?? (parent === undefined ? incoming[0] : undefined);
}

/** Returns the steps that need no transition: to initial states, and from a child to its parent. */
function implicitLinks(state: ChartState): readonly Link[] {
  const targets = new Set([...enteredChildren(state), ...(state.initial?.targets ?? [])]);
  return [
    ...[...targets].map((to) => ({ from: state.id, to })),
    ...state.states.map(({ id }) => ({ from: id, to: state.id })),
  ];
}

/** Returns the ids of the children that are entered together with a state. */
function enteredChildren({ type, initial, states }: ChartState): readonly string[] {
  return states
    .filter((child) =>
      type === 'parallel'
        ? child.type !== 'history' && !child.isOutside
        : child.isInvoked || initial?.targets.includes(child.id),
    )
    .map(({ id }) => id);
}

function isError({ transitions }: Edge): boolean {
  return transitions.every(({ trigger }) => trigger === 'error');
}

function isRemoved(edge: Edge): boolean {
  return changeOf(edge) === 'removed';
}
