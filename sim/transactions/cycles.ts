/** Finds the shortest cycle in a dependency graph, restricted to chosen edge kinds. */
import { edgeKind, type Graph, isPassage } from './graph.js';

/** A node of a cycle, and the edge that leaves it. */
export interface Link {
  readonly node: number;
  readonly edge: number;
}

/** The search budget, in edge visits. It is checked between rounds of the deepening search. */
const stepsMax = 20_000_000;

/**
 * Maps each node to its strongly connected component, or to -1 if it is on no cycle of the given
 * edge kinds. Uses Tarjan's algorithm, without recursion.
 */
export function components(graph: Graph, kinds: number): Int32Array {
  const component = new Int32Array(graph.nodes).fill(-1);
  const visit = new Visit(graph, kinds);
  for (let root = 0; root < graph.nodes; root++) {
    for (const members of visit.from(root)) {
      if (members.length > 1) for (const member of members) component[member] = members[0]!;
    }
  }
  return component;
}

class Visit {
  readonly #graph: Graph;
  readonly #kinds: number;
  /** Each node's discovery index, from 1. `#low` is its lowlink. */
  readonly #order: Int32Array;
  readonly #low: Int32Array;
  readonly #next: Int32Array;
  readonly #isOpen: Uint8Array;
  readonly #open: number[] = [];
  #count = 0;

  constructor(graph: Graph, kinds: number) {
    this.#graph = graph;
    this.#kinds = kinds;
    this.#order = new Int32Array(graph.nodes);
    this.#low = new Int32Array(graph.nodes);
    this.#next = graph.starts.slice(0, graph.nodes);
    this.#isOpen = new Uint8Array(graph.nodes);
  }

  /** Yields the components that are reachable from `root`, unless it was already visited. */
  *from(root: number): Generator<readonly number[]> {
    if (this.#order[root] !== 0) return;
    const path = [this.#enter(root)];
    for (let node = path.at(-1); node !== undefined; node = path.at(-1)) {
      const found = this.#goOn(node);
      if (found !== undefined) {
        path.push(this.#enter(found));
        continue;
      }
      path.pop();
      const before = path.at(-1);
      if (before !== undefined) this.#leadsTo(before, this.#low[node]!);
      if (this.#low[node] === this.#order[node]) yield this.#close(node);
    }
  }

  #enter(node: number): number {
    this.#order[node] = this.#low[node] = ++this.#count;
    this.#isOpen[node] = 1;
    this.#open.push(node);
    return node;
  }

  /** Continues through a node's edges, and returns the next unvisited target. */
  #goOn(node: number): number | undefined {
    const { starts, targets } = this.#graph;
    while (this.#next[node]! < starts[node + 1]!) {
      const edge = this.#next[node]!++;
      if (!isOf(this.#graph, edge, this.#kinds)) continue;
      const target = targets[edge]!;
      if (this.#order[target] === 0) return target;
      if (this.#isOpen[target]) this.#leadsTo(node, this.#order[target]!);
    }
    return undefined;
  }

  #leadsTo(node: number, order: number): void {
    this.#low[node] = Math.min(this.#low[node]!, order);
  }

  #close(node: number): readonly number[] {
    const members = this.#open.splice(this.#open.lastIndexOf(node));
    for (const member of members) this.#isOpen[member] = 0;
    return members;
  }
}

/** Whether an edge has one of the kinds. Edges from a key's auxiliary node match every kind. */
function isOf({ kinds: kindOf }: Graph, edge: number, kinds: number): boolean {
  const kind = kindOf[edge]!;
  if (isPassage(kind)) return (kind & edgeKind.time) === 0 || (kinds & edgeKind.time) !== 0;
  return (kind & kinds) !== 0;
}

/**
 * Returns the shortest cycle whose first edge has a kind in `first` and whose other edges have
 * kinds in `rest`, if any. Iterative deepening over all start nodes finds short cycles quickly.
 */
export function shortestCycle(
  graph: Graph,
  first: number,
  rest: number,
): readonly Link[] | undefined {
  const component = components(graph, first | rest);
  const starts = [...component.keys()].filter((node) => component[node]! >= 0);
  const walk = new Walk(graph, component, rest);
  for (let reach = 2; walk.steps < stepsMax; reach = reach < 8 ? reach + 1 : reach * 2) {
    let isCut = false;
    for (const node of starts) {
      if (node >= graph.transactions) continue;
      for (let edge = graph.starts[node]!; edge < graph.starts[node + 1]!; edge++) {
        if (!isOf(graph, edge, first)) continue;
        const back = walk.from(graph.targets[edge]!, node, reach);
        if (back === 'cut') isCut = true;
        else if (back !== undefined) return [{ node, edge }, ...back];
      }
    }
    if (!isCut) return undefined;
  }
  return undefined;
}

/** A breadth-first search between two nodes of one component. */
class Walk {
  steps = 0;
  readonly #graph: Graph;
  readonly #component: Int32Array;
  readonly #kinds: number;
  /** For each node: the last search that reached it, and by which edge and predecessor. */
  readonly #found: Int32Array;
  readonly #edges: Int32Array;
  readonly #before: Int32Array;
  #search = 0;

  constructor(graph: Graph, component: Int32Array, kinds: number) {
    this.#graph = graph;
    this.#component = component;
    this.#kinds = kinds;
    this.#found = new Int32Array(graph.nodes);
    this.#edges = new Int32Array(graph.nodes);
    this.#before = new Int32Array(graph.nodes);
  }

  /** Returns the shortest path, or `'cut'` if the search stopped at `depthMax`. */
  from(start: number, goal: number, reach: number): readonly Link[] | 'cut' | undefined {
    const { starts, targets } = this.#graph;
    this.#search++;
    this.#found[start] = this.#search;
    let rim = [start];
    for (let length = 1; rim.length > 0; length++) {
      if (length >= reach) return 'cut';
      const next: number[] = [];
      for (const node of rim) {
        for (let edge = starts[node]!; edge < starts[node + 1]!; edge++) {
          this.steps++;
          const target = targets[edge]!;
          if (this.#component[target] !== this.#component[goal]) continue;
          if (this.#found[target] === this.#search || !isOf(this.#graph, edge, this.#kinds))
            continue;
          this.#found[target] = this.#search;
          this.#edges[target] = edge;
          this.#before[target] = node;
          if (target === goal) return this.#wayTo(goal, start);
          next.push(target);
        }
      }
      rim = next;
    }
    return undefined;
  }

  #wayTo(goal: number, start: number): readonly Link[] {
    const way: Link[] = [];
    for (let at = goal; at !== start; ) {
      const node = this.#before[at]!;
      way.push({ node, edge: this.#edges[at]! });
      at = node;
    }
    return way.toReversed();
  }
}
