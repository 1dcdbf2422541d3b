/**
 * Folds a graph into few layers. A layered layout needs a layer for each state on its longest path,
 * which makes a long process too tall for a screen. Here the path turns around at the last layer
 * and runs back, like a snake. The layout engine gets each edge in the direction of the layers, so
 * it finds no cycle and no long path.
 */

interface Ends {
  readonly from: string;
  readonly to: string;
}

/**
 * Returns the edges that point against the layers, if the nodes are folded into about `layerCount`
 * layers. The first node is in the first layer.
 */
export function backwardEdges<E extends Ends>(
  ids: readonly string[],
  edges: readonly E[],
  layerCount: number,
): ReadonlySet<E> {
  const layers = new Map<string, number>();
  const period = 2 * (layerCount - 1);
  for (const [id, depth] of breadthFirstDepths(ids, edges)) {
    const neighbours = edges.flatMap(({ from, to }) => (from === id ? to : to === id ? from : []));
    const usedLayers = new Set(neighbours.map((neighbour) => layers.get(neighbour)));
    const wanted = Math.min(depth % period, period - (depth % period));
    // An edge cannot connect two nodes of one layer, so take the nearest layer that is free.
    const free = Array.from({ length: layerCount + neighbours.length }, (_, layer) => layer).filter(
      (layer) => !usedLayers.has(layer),
    );
    const costOf = (layer: number) =>
      layer >= layerCount ? layer : Math.abs(layer - wanted - 0.25);
    layers.set(id, free.toSorted((a, b) => costOf(a) - costOf(b))[0]!);
  }
  return new Set(edges.filter(({ from, to }) => layers.get(from)! > layers.get(to)!));
}

/** Returns each node's distance from the first node that reaches it, in the order of the search. */
function breadthFirstDepths(
  ids: readonly string[],
  edges: readonly Ends[],
): ReadonlyMap<string, number> {
  const depths = new Map<string, number>();
  for (const start of ids) {
    if (depths.has(start)) continue;
    depths.set(start, 0);
    const queue = [start];
    for (const id of queue) {
      for (const { from, to } of edges) {
        if (from !== id || depths.has(to)) continue;
        depths.set(to, depths.get(id)! + 1);
        queue.push(to);
      }
    }
  }
  return depths;
}
