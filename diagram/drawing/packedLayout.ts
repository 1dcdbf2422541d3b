/**
 * Encodes a layout as a flat list of numbers, ordered like the nodes and edges of its graph. The
 * layouts of the built-in charts ship in this form, so drawing them needs no layout engine.
 */
import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import type { Box, Point } from './drawing.js';

/** A layout in tenths of a pixel: x, y, width and height of each node, then each edge's points. */
export type PackedLayout = readonly number[];

export interface Layout {
  /** The boxes of the graph and of every node, by id. */
  readonly boxes: ReadonlyMap<string, Box>;
  /** Routes and labels, in the graph's edge order. An unlabelled edge has an empty label box. */
  readonly edges: readonly { readonly route: readonly Point[]; readonly label: Box }[];
}

/** Encodes a graph that ELK has laid out. */
export function packLayout(graph: ElkNode): PackedLayout {
  const boxes = nodesIn(graph).flatMap(({ x = 0, y = 0, width = 0, height = 0 }) => [
    x,
    y,
    width,
    height,
  ]);
  const edges = graph.edges!.flatMap(({ sections = [], labels = [] }) => {
    const corners = sections.flatMap(({ startPoint, bendPoints = [], endPoint }) => [
      startPoint,
      ...bendPoints,
      endPoint,
    ]);
    const label = labels.flatMap(({ x = 0, y = 0 }) => [x, y]);
    return [corners.length, ...[...corners.flatMap(({ x, y }) => [x, y]), ...label].map(toTenths)];
  });
  return [...boxes.map(toTenths), ...edges];
}

/** Decodes a layout, given the graph that it was computed for. */
export function unpackLayout(graph: ElkNode, numbers: PackedLayout): Layout {
  let offset = 0;
  const readInteger = () => numbers[offset++]!;
  const readPixels = () => readInteger() / 10;
  const readPoint = (): Point => ({ x: readPixels(), y: readPixels() });
  const boxes = new Map(
    nodesIn(graph).map(({ id }): [string, Box] => [
      id,
      { ...readPoint(), width: readPixels(), height: readPixels() },
    ]),
  );
  const edges = graph.edges!.map(({ labels = [] }: ElkExtendedEdge) => {
    const route = Array.from({ length: readInteger() }, readPoint);
    const [{ width = 0, height = 0 } = {}] = labels;
    const labelPosition = labels.length === 0 ? { x: 0, y: 0 } : readPoint();
    return { route, label: { ...labelPosition, width, height } };
  });
  return { boxes, edges };
}

function toTenths(pixels: number): number {
  return Math.round(pixels * 10);
}

/** Returns a hash of the graph, which is the key under which the graph's layout is stored. */
export function layoutKey(graph: ElkNode): string {
  const text = JSON.stringify(graph);
  return `graph${checksum(text, 0x811c9dc5)}${checksum(text, 0x1000193)}`;
}

/** Returns the FNV-1a hash of the text's UTF-16 code units, as eight hexadecimal digits. */
function checksum(text: string, seed: number): string {
  let sum = seed;
  for (let i = 0; i < text.length; i++) sum = Math.imul(sum ^ text.charCodeAt(i), 0x1000193);
  return (sum >>> 0).toString(16).padStart(8, '0');
}

function nodesIn(node: ElkNode): readonly ElkNode[] {
  return [node, ...(node.children ?? []).flatMap(nodesIn)];
}
