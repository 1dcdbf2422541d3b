/**
 * Arranges boxes in rows, like words in a paragraph. This suits long chains of states and states
 * with many successors, for which a layered layout would be very tall or very wide.
 *
 * An edge to the next box of a row is a straight arrow. Every other edge leaves and enters at the
 * bottom of a box. It runs through the channel (the gap) below its row, and reaches other rows
 * along the right margin. Edges with a common endpoint share one horizontal track, like a bus in a
 * circuit diagram.
 */
import { maxOf } from '../../machines/basics/arrays.js';
import { type Box, labelSize, type PlacedEdge, type Point, type Size } from './drawing.js';
import { type EdgeToPlace, margin } from './layeredLayout.js';

const trackGap = 9;
const boxGap = 22;
/** The distance of a straight arrow from the top of its row. */
const arrowY = 16;

export interface Grid extends Size {
  /** The placed boxes, by id. A box may have been widened to fit its arrows and their labels. */
  readonly boxes: ReadonlyMap<string, Box>;
  readonly edges: readonly PlacedEdge[];
}

/**
 * A vertical line from the bottom of a box down to the horizontal part of its edge. `slot` is the
 * width that the line and its label take up along the box.
 */
interface Stub {
  readonly id: string;
  readonly slot: number;
  x: number;
}

/** A group of edges that share one endpoint (`hub`). `spokes` holds the other end of each edge. */
interface Bus {
  readonly hub: Stub;
  readonly isHubSource: boolean;
  readonly spokes: Map<EdgeToPlace, Stub>;
}

/** Places the boxes in rows of about `rowWidth`, in the order of `sizes`. */
export function gridLayout(
  sizes: ReadonlyMap<string, Size>,
  edges: readonly EdgeToPlace[],
  rowWidth: number,
): Grid {
  const boxOrder = [...sizes.keys()];
  const nextIdById = new Map(boxOrder.map((id, i) => [id, boxOrder[i + 1]]));
  const straightEdges = new Map<string, EdgeToPlace>();
  for (const edge of edges.toReversed())
    if (nextIdById.get(edge.from) === edge.to) straightEdges.set(edge.from, edge);
  const gapAfter = (id: string) => boxGap + labelSize(straightEdges.get(id)?.lines).width;
  const rows: string[][] = [];
  let usedWidth = Number.POSITIVE_INFINITY;
  for (const id of boxOrder) {
    // The first box may be an initial dot, which must stay beside its state.
    if (usedWidth + sizes.get(id)!.width > rowWidth && id !== boxOrder[1]) {
      straightEdges.delete(rows.at(-1)?.at(-1) ?? '');
      rows.push([]);
      usedWidth = 0;
    }
    rows.at(-1)!.push(id);
    usedWidth += sizes.get(id)!.width + gapAfter(id);
  }
  const buses = busesOf(edges.filter((edge) => straightEdges.get(edge.from) !== edge));
  const { boxes, channels, width, height } = placeRows(rows, sizes, buses, straightEdges);
  const placedEdges = [...straightEdges.values()].map((edge): PlacedEdge => {
    const [from, to] = [boxes.get(edge.from)!, boxes.get(edge.to)!];
    const y = to.y + Math.min(arrowY, to.height / 2);
    const route = [
      { x: from.x + from.width, y },
      { x: to.x, y },
    ];
    return { ...edge, route, label: { x: route[0]!.x + 7, y: y + 3, ...labelSize(edge.lines) } };
  });
  let sideX = width;
  for (const bus of buses) {
    const hubChannel = channels.get(bus.hub.id)!;
    const spokes = [...bus.spokes];
    if (spokes.some(([, { id }]) => channels.get(id) !== hubChannel)) sideX += trackGap;
    const pathOf = ({ id, x }: Stub): readonly Point[] => [
      { x, y: boxes.get(id)!.y + boxes.get(id)!.height },
      { x, y: channels.get(id)!.tracks.get(bus)! },
    ];
    for (const [edge, stub] of spokes) {
      const [start, end] = [pathOf(bus.hub), pathOf(stub)];
      const { labelsY } = channels.get(stub.id)!;
      const isSameRow = channels.get(stub.id) === hubChannel;
      const detour = isSameRow ? [] : [start, end].map((path) => ({ x: sideX, y: path[1]!.y }));
      const routeFromHub = [...start, ...detour, ...end.toReversed()];
      const label = { x: stub.x + 6, y: labelsY, ...labelSize(edge.lines) };
      placedEdges.push({
        ...edge,
        route: bus.isHubSource ? routeFromHub : routeFromHub.toReversed(),
        label,
      });
    }
  }
  return { boxes, edges: placedEdges, width: sideX + margin, height };
}

/** The gap below a row of boxes. It holds edge labels, and the horizontal parts of the edges. */
interface Channel {
  readonly labelsY: number;
  readonly tracks: ReadonlyMap<Bus, number>;
}

/** Positions the boxes, the vertical lines below them, and the gaps between the rows. */
function placeRows(
  rows: readonly (readonly string[])[],
  sizes: ReadonlyMap<string, Size>,
  buses: readonly Bus[],
  straightEdges: ReadonlyMap<string, EdgeToPlace>,
) {
  const stubsById = new Map([...sizes.keys()].map((id) => [id, [] as [Stub, Bus, number][]]));
  for (const bus of buses) {
    stubsById.get(bus.hub.id)!.push([bus.hub, bus, 0]);
    for (const [edge, stub] of bus.spokes)
      stubsById.get(stub.id)!.push([stub, bus, labelSize(edge.lines).height]);
  }
  const boxes = new Map<string, Box>();
  const channels = new Map<string, Channel>();
  let [width, y] = [0, margin];
  for (const row of rows) {
    let x = margin;
    for (const id of row) {
      const size = sizes.get(id)!;
      let stubX = x + Math.min(16, size.width / 2);
      for (const [stub] of stubsById.get(id)!) [stub.x, stubX] = [stubX, stubX + stub.slot];
      const boxWidth =
        stubsById.get(id)!.length === 0 ? size.width : Math.max(size.width, stubX - x);
      const top = y + Math.max(0, arrowY - size.height / 2);
      boxes.set(id, { x, y: top, width: boxWidth, height: size.height });
      width = Math.max(width, x + boxWidth);
      x += boxWidth + boxGap + labelSize(straightEdges.get(id)?.lines).width;
    }
    const stubs = row.flatMap((id) => stubsById.get(id)!);
    const heightOf = (id: string) =>
      Math.max(sizes.get(id)!.height, arrowY + 3 + labelSize(straightEdges.get(id)?.lines).height);
    const labelsY = y + maxOf(row.map(heightOf)) + 6;
    y = labelsY + maxOf([8, ...stubs.map(([, , labelHeight]) => labelHeight)]);
    const tracks = new Map<Bus, number>();
    for (const [, bus] of stubs) if (!tracks.has(bus)) tracks.set(bus, (y += trackGap));
    const channel = { labelsY, tracks };
    for (const id of row) channels.set(id, channel);
    y += margin;
  }
  return { boxes, channels, width: width + trackGap, height: y };
}

/** Groups edges that share an endpoint. Each edge joins the group of its busier endpoint. */
function busesOf(edges: readonly EdgeToPlace[]): readonly Bus[] {
  const edgeCounts = new Map<string, number>();
  const keysOf = ({ from, to }: EdgeToPlace) => [`from ${from}`, `to ${to}`] as const;
  for (const key of edges.flatMap(keysOf)) edgeCounts.set(key, (edgeCounts.get(key) ?? 0) + 1);
  const buses = new Map<string, Bus>();
  for (const edge of edges) {
    const [fromKey, toKey] = keysOf(edge);
    const isHubSource = edgeCounts.get(fromKey)! > edgeCounts.get(toKey)!;
    const [key, hubId, id] = isHubSource
      ? [fromKey, edge.from, edge.to]
      : [toKey, edge.to, edge.from];
    const bus = buses.get(key) ?? {
      hub: { id: hubId, slot: 16, x: 0 },
      isHubSource,
      spokes: new Map(),
    };
    buses.set(key, bus);
    bus.spokes.set(edge, { id, slot: 16 + labelSize(edge.lines).width, x: 0 });
  }
  return [...buses.values()];
}
