/** Finds the shortest cycle in a dependency graph, restricted to chosen edge kinds. */
import { edgeKind, type Graph, isAuxiliaryEdge } from './graph.js';

export interface CycleStep {
  readonly node: number;
  readonly edge: number;
}

/** The most edges that a search may visit. Checked between rounds of iterative deepening. */
const edgeVisitsMax = 20_000_000;

/** Returns each node's strongly connected component (Tarjan), or -1 if it is on no cycle. */
export function findComponents(graph: Graph, kinds: number): Int32Array {
  const component = new Int32Array(graph.nodes).fill(-1);
  const search = new TarjanSearch(graph, kinds);
  for (let root = 0; root < graph.nodes; root++) {
    for (const members of search.componentsFrom(root)) {
      if (members.length > 1) for (const member of members) component[member] = members[0]!;
    }
  }
  return component;
}

class TarjanSearch {
  readonly #graph: Graph;
  readonly #kinds: number;
  /** Each node's discovery order, from 1, and its lowlink, as in Tarjan's algorithm. */
  readonly #discoveryOrder: Int32Array;
  readonly #lowlinks: Int32Array;
  readonly #nextEdge: Int32Array;
  readonly #isOnStack: Uint8Array;
  readonly #stack: number[] = [];
  #discoveredCount = 0;

  constructor(graph: Graph, kinds: number) {
    this.#graph = graph;
    this.#kinds = kinds;
    this.#discoveryOrder = new Int32Array(graph.nodes);
    this.#lowlinks = new Int32Array(graph.nodes);
    this.#nextEdge = graph.starts.slice(0, graph.nodes);
    this.#isOnStack = new Uint8Array(graph.nodes);
  }

  /** Yields the components that are reachable from `root`, unless it was already visited. */
  *componentsFrom(root: number): Generator<readonly number[]> {
    if (this.#discoveryOrder[root] !== 0) return;
    const path = [this.#discoverNode(root)];
    for (let node = path.at(-1); node !== undefined; node = path.at(-1)) {
      const unvisited = this.#nextUnvisited(node);
      if (unvisited !== undefined) {
        path.push(this.#discoverNode(unvisited));
        continue;
      }
      path.pop();
      const parent = path.at(-1);
      if (parent !== undefined) this.#lowerLowlink(parent, this.#lowlinks[node]!);
      if (this.#lowlinks[node] === this.#discoveryOrder[node]) yield this.#popComponent(node);
    }
  }

  #discoverNode(node: number): number {
    this.#discoveryOrder[node] = this.#lowlinks[node] = ++this.#discoveredCount;
    this.#isOnStack[node] = 1;
    this.#stack.push(node);
    return node;
  }

  /** Resumes the scan of a node's edges, and returns the next target node that is unvisited. */
  #nextUnvisited(node: number): number | undefined {
    const { starts, targets } = this.#graph;
    while (this.#nextEdge[node]! < starts[node + 1]!) {
      const edge = this.#nextEdge[node]!++;
      if (!hasKind(this.#graph, edge, this.#kinds)) continue;
      const target = targets[edge]!;
      if (this.#discoveryOrder[target] === 0) return target;
      if (this.#isOnStack[target]) this.#lowerLowlink(node, this.#discoveryOrder[target]!);
    }
    return undefined;
  }

  #lowerLowlink(node: number, order: number): void {
    this.#lowlinks[node] = Math.min(this.#lowlinks[node]!, order);
  }

  #popComponent(node: number): readonly number[] {
    const members = this.#stack.splice(this.#stack.lastIndexOf(node));
    for (const member of members) this.#isOnStack[member] = 0;
    return members;
  }
}

/** Whether an edge's kind is in the mask `kinds`. Edges from a key's auxiliary node all match. */
function hasKind({ kinds: edgeKinds }: Graph, edge: number, kinds: number): boolean {
  const kind = edgeKinds[edge]!;
  if (isAuxiliaryEdge(kind)) return (kind & edgeKind.time) === 0 || (kinds & edgeKind.time) !== 0;
  return (kind & kinds) !== 0;
}

/**
 * Returns the shortest cycle with the given edge kinds, if there is one. `first` is the bit mask of
 * the kinds allowed for the first edge, and `rest` is the mask for the other edges. Iterative
 * deepening over all start nodes finds short cycles quickly.
 */
export function shortestCycle(
  graph: Graph,
  first: number,
  rest: number,
): readonly CycleStep[] | undefined {
  const component = findComponents(graph, first | rest);
  const starts = [...component.keys()].filter((node) => component[node]! >= 0);
  const pathSearch = new PathSearch(graph, component, rest);
  for (
    let depthMax = 2;
    pathSearch.steps < edgeVisitsMax;
    depthMax = depthMax < 8 ? depthMax + 1 : depthMax * 2
  ) {
    let hitDepthLimit = false;
    for (const node of starts) {
      if (node >= graph.transactions) continue;
      for (let edge = graph.starts[node]!; edge < graph.starts[node + 1]!; edge++) {
        if (!hasKind(graph, edge, first)) continue;
        const pathBack = pathSearch.shortestPath(graph.targets[edge]!, node, depthMax);
        if (pathBack === 'cut') hitDepthLimit = true;
        else if (pathBack !== undefined) return [{ node, edge }, ...pathBack];
      }
    }
    if (!hitDepthLimit) return undefined;
  }
  return undefined;
}

/** A breadth-first search between two nodes of one component. */
class PathSearch {
  steps = 0;
  readonly #graph: Graph;
  readonly #component: Int32Array;
  readonly #kinds: number;
  /** The visited set: for each node, the number of the latest search that reached it. */
  readonly #visitedInSearch: Int32Array;
  readonly #incomingEdges: Int32Array;
  readonly #predecessors: Int32Array;
  #searchNumber = 0;

  constructor(graph: Graph, component: Int32Array, kinds: number) {
    this.#graph = graph;
    this.#component = component;
    this.#kinds = kinds;
    this.#visitedInSearch = new Int32Array(graph.nodes);
    this.#incomingEdges = new Int32Array(graph.nodes);
    this.#predecessors = new Int32Array(graph.nodes);
  }

  /** Returns the shortest path to `goal`, if any, or `'cut'` if the search hit `depthMax`. */
  shortestPath(
    start: number,
    goal: number,
    depthMax: number,
  ): readonly CycleStep[] | 'cut' | undefined {
    const { starts, targets } = this.#graph;
    this.#searchNumber++;
    this.#visitedInSearch[start] = this.#searchNumber;
    let frontier = [start];
    for (let length = 1; frontier.length > 0; length++) {
      if (length >= depthMax) return 'cut';
      const next: number[] = [];
      for (const node of frontier) {
        for (let edge = starts[node]!; edge < starts[node + 1]!; edge++) {
          this.steps++;
          const target = targets[edge]!;
          if (this.#component[target] !== this.#component[goal]) continue;
          if (
            this.#visitedInSearch[target] === this.#searchNumber ||
            !hasKind(this.#graph, edge, this.#kinds)
          )
            continue;
          this.#visitedInSearch[target] = this.#searchNumber;
          this.#incomingEdges[target] = edge;
          this.#predecessors[target] = node;
          if (target === goal) return this.#pathTo(goal, start);
          next.push(target);
        }
      }
      frontier = next;
    }
    return undefined;
  }

  #pathTo(goal: number, start: number): readonly CycleStep[] {
    const path: CycleStep[] = [];
    for (let current = goal; current !== start;) {
      const node = this.#predecessors[current]!;
      path.push({ node, edge: this.#incomingEdges[current]! });
      current = node;
    }
    return path.toReversed();
  }
}
