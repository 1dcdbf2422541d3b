/**
 * Replaces the arrows into the shared targets of a large chart by rows in their source states.
 *
 * Most crossings come from many arrows into one state, such as `error → failed`. Such a target
 * keeps only the arrow of the shortest way from the initial state, and says how many other states
 * lead to it.
 *
 * Invariant: a state that arrows connect with the initial state stays connected with it, because
 * the shortest ways form a tree, which keeps all its arrows.
 */
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { changeOf, type DrawnState, type Edge, edgesOf, groupBy } from './edges.js';

/** A chart with more arrows than this is large. */
const smallArrowsMax = 20;
/** A target is shared if at least this many other states lead to it. */
const sharedSourcesMin = 3;

/** The lengths of arrows. A way takes an error or a removed arrow only if it cannot avoid one. */
const lengths = { usual: 1, error: 1e4, removed: 1e8 } as const;

/** An arrow, or a step that needs no transition. */
interface Link {
  readonly from: string;
  readonly to: string;
  readonly edge?: Edge;
}

interface Way {
  readonly length: number;
  /** The arrow by which the way ends, unless its last step needs no transition. */
  readonly lastEdge?: Edge | undefined;
}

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
  const arrows = edges.map((edge): Link => ({ from: edge.from, to: edge.to, edge }));
  const ways = shortestWays(chart.id, [...arrows, ...states.flatMap(implicitLinks)]);
  const lengthThrough = (edge: Edge) =>
    (ways.get(edge.from)?.length ?? Number.MAX_SAFE_INTEGER) + lengthOf(edge);
  const enteredWithParent = new Set(states.flatMap(enteredChildren));
  return groupBy(edges, ({ to }) => to)
    .filter(({ length }) => length >= sharedSourcesMin)
    .flatMap((incoming) => {
      const { to } = incoming[0]!;
      const [nearest] = incoming.toSorted((a, b) => lengthThrough(a) - lengthThrough(b));
      // A state that is entered together with its parent needs no arrow besides its dot.
      const kept = ways.get(to)?.lastEdge ?? (enteredWithParent.has(to) ? undefined : nearest);
      return incoming.filter((edge) => edge !== kept);
    });
}

/** Dijkstra's algorithm. Of equally short ways, a state gets the one that is found first. */
function shortestWays(start: string, links: readonly Link[]): ReadonlyMap<string, Way> {
  const outgoing = Map.groupBy(links, ({ from }) => from);
  const ways = new Map<string, Way>([[start, { length: 0 }]]);
  const open = new Set([start]);
  while (open.size > 0) {
    const id = [...open].reduce((a, b) => (ways.get(b)!.length < ways.get(a)!.length ? b : a));
    open.delete(id);
    for (const { to, edge } of outgoing.get(id) ?? []) {
      const length = ways.get(id)!.length + lengthOf(edge);
      if (length >= (ways.get(to)?.length ?? Number.POSITIVE_INFINITY)) continue;
      ways.set(to, { length, lastEdge: edge });
      open.add(to);
    }
  }
  return ways;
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

function lengthOf(edge: Edge | undefined): number {
  if (edge === undefined) return 0;
  if (isRemoved(edge)) return lengths.removed;
  const isError = edge.transitions.every(({ trigger }) => trigger === 'error');
  return isError ? lengths.error : lengths.usual;
}

function isRemoved(edge: Edge): boolean {
  return changeOf(edge) === 'removed';
}
