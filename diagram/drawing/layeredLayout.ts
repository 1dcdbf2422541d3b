/**
 * Lays out a detailed chart as nested boxes in layers, from the initial state down. The Eclipse
 * Layout Kernel (`elkjs`) computes the layout. `elkjs` is loaded only
 * if this package has no precomputed layout for the chart.
 */

import type { ELK, ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { hasFrame, uniqueNames } from '../descriptions.js';
import type { Content, Direction } from './detail.js';
import {
  type Box,
  type Card,
  type Drawing,
  dividedLabel,
  type LabelSections,
  labelLengthMax,
  labelSize,
  type PlacedEdge,
  type PlacedState,
  type Point,
} from './drawing.js';
import {
  changeOf,
  type Edge,
  edgesOf,
  eventsNamedMax,
  isNeverTaken,
  labelOf,
  mainEdges,
} from './edges.js';
import { layoutKey, type PackedLayout, packLayout, unpackLayout } from './packedLayout.js';
import { type ReadingOrder, readingOrders } from './readingOrder.js';
import { cardOf } from './stateBoxLayout.js';
import { type TextLine, wrap } from './textLayout.js';

export const dotSize = 10;
const dotIdPrefix = 'start of ';
export const margin = 14;
/**
 * A sort offset that puts states off the main path (the straight edges) after their siblings on
 * that path. It must exceed the number of states in any chart.
 */
const offPathOffset = 1e6;
/** The distance between the layers that ELK is given. It must exceed the size of any state. */
const layerDistance = 1e6;

const layoutOptions = {
  'elk.algorithm': 'layered',
  'elk.direction': 'DOWN',
  'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
  'elk.edgeRouting': 'ORTHOGONAL',
  'elk.padding': paddingOf(margin),
  'elk.spacing.nodeNode': '36',
  'elk.spacing.edgeNode': '22',
  'elk.spacing.edgeEdge': '16',
  'elk.spacing.edgeLabel': '6',
  'elk.layered.spacing.nodeNodeBetweenLayers': '20',
  'elk.layered.spacing.edgeNodeBetweenLayers': '14',
  'elk.layered.crossingMinimization.hierarchicalSweepiness': '1', // also inside compound states
  'elk.layered.crossingMinimization.semiInteractive': 'true', // respect `elk.position`
  'elk.json.edgeCoords': 'ROOT',
  'elk.json.shapeCoords': 'ROOT',
};

/** Tighter spacing, for states drawn without tables. */
const compactOptions = {
  'elk.spacing.nodeNode': '16',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
};

/** The tightest spacing, for pictures that should fit on one screen. */
const tightOptions = {
  'elk.spacing.nodeNode': '16',
  'elk.spacing.edgeNode': '12',
  'elk.spacing.edgeEdge': '10',
  'elk.spacing.edgeLabel': '4',
  'elk.spacing.nodeSelfLoop': '16',
  'elk.layered.spacing.nodeNodeBetweenLayers': '14',
  'elk.layered.spacing.edgeNodeBetweenLayers': '12',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '8',
};

/** An edge to lay out, with its label. `from` is the id of a state or of an initial dot. */
export type EdgeToPlace = Omit<PlacedEdge, 'route' | 'label'>;

export interface ArrangeOptions {
  /** The content of boxes and labels. Default: a table in each state. */
  readonly content?: Content | undefined;
  readonly direction?: Direction | undefined;
  /** Makes a compact layout try every arrangement, or only rows. Default: by the chart's size. */
  readonly effort?: 'thorough' | 'rows';
  /** For a chart of differences: the drawing of the old version, whose order is kept. */
  readonly old?: Drawing | undefined;
  /** Whether each label lies at the start of its arrow. Default: in the middle. */
  readonly hasLabelsAtSource?: boolean;
}

export function labelOptionsOf({ hasLabelsAtSource }: ArrangeOptions): ElkOptions {
  return hasLabelsAtSource
    ? { 'elk.layered.edgeLabels.centerLabelPlacementStrategy': 'TAIL_LAYER' }
    : {};
}

/**
 * Positions every state, edge and label of a chart. Rejects if the chart has no shipped layout and
 * `elkjs` is not installed. Without `hasTables`, states are drawn without their transitions.
 */
export async function layeredLayout(
  chart: Chart,
  hasTables = true,
  options: ArrangeOptions = {},
): Promise<Drawing> {
  const input = layoutInputOf(chart, hasTables, options);
  const graph = graphOf(chart, input);
  return drawingOf(chart, input, graph, (await findLayout(graph)) ?? (await runElk(graph)));
}

/** Returns the drawing of a chart whose layout ships with this package, or else undefined. */
export async function shippedLayout(chart: Chart): Promise<Drawing | undefined> {
  const input = layoutInputOf(chart);
  const graph = graphOf(chart, input);
  const layout = await findLayout(graph);
  return layout && drawingOf(chart, input, graph, layout);
}

async function findLayout(graph: ElkNode): Promise<PackedLayout | undefined> {
  const { ownLayouts } = await import('./ownLayouts.js');
  return ownLayouts[layoutKey(graph)];
}

/** Computes a layout with `elkjs`, even if one is precomputed. Also returns its cache key. */
export async function computeLayout(chart: Chart): Promise<readonly [string, PackedLayout]> {
  const graph = graphOf(chart, layoutInputOf(chart));
  return [layoutKey(graph), await runElk(graph)];
}

/** The layout engine. It is reused, because creating it takes longer than a small layout. */
let elk: ELK | undefined;

export async function runElk(graph: ElkNode): Promise<PackedLayout> {
  elk ??= new (await loadElk())();
  return packLayout(await elk.layout<ElkNode>(graph));
}

/** The command line sets `fallback`, which loads a module from the current project. */
export const elkSource: { fallback?: (name: string) => unknown } = {};

async function loadElk() {
  const { default: elkjs } = await import('elkjs/lib/elk.bundled.js')
    .catch(() => ({ default: elkSource.fallback!('elkjs/lib/elk.bundled.js') as never }))
    .catch(() => {
      throw new Error('diagram: the package elkjs is not installed; run `npm install elkjs`');
    });
  return elkjs.default;
}

export type ElkOptions = Readonly<Record<string, string>>;

/** The input of a layout, with the sizes of its parts already measured. */
interface LayoutInput {
  readonly options: ElkOptions;
  readonly direction: Direction;
  readonly orders: ReadonlyMap<string, ReadingOrder>;
  readonly cards: ReadonlyMap<string, Card>;
  readonly edges: readonly EdgeToPlace[];
  /** ELK options for the position of each state among its siblings, by id. */
  readonly positionOptions: ReadonlyMap<string, ElkOptions>;
}

function layoutInputOf(chart: Chart, hasTables = true, options: ArrangeOptions = {}): LayoutInput {
  const { content, direction = 'down', old } = options;
  const states = new Map(statesOf(chart).map((state) => [state.id, state]));
  const names = uniqueNames(chart);
  const nameOf = (id: string) => names.get(id)!;
  const stateAsShown = (state: ChartState) => (hasTables ? state : { ...state, transitions: [] });
  const edges = edgesToPlace(chart, (edge) => {
    if (content !== undefined) return content.labelOf(edge);
    return hasTables
      ? labelOf(edge).map((line) => wrap(line, labelLengthMax))
      : labelOf(edge, eventsNamedMax).map((line) => line.map((part) => [part]));
  });
  return {
    options: {
      ...layoutOptions,
      ...(!hasTables && compactOptions),
      ...(content && tightOptions),
      ...labelOptionsOf(options),
      'elk.direction': direction.toUpperCase(),
    },
    direction,
    orders: readingOrders(chart, old),
    cards: new Map(
      [...states].map(([id, state]) => [
        id,
        content?.cardOf(state) ?? cardOf(stateAsShown(state), nameOf),
      ]),
    ),
    edges,
    positionOptions: new Map(
      [...states.values()].flatMap((state) => siblingOptionsOf(state, hasTables ? edges : [])),
    ),
  };
}

/**
 * Returns the ELK options that order a state's children from the left. Children on the main path
 * (the straight edges) come first. Apart from that, the children keep their source order.
 */
function siblingOptionsOf(state: ChartState, edges: readonly EdgeToPlace[]) {
  const regions = regionsOf(state);
  return state.states.map((child, index) => {
    const isOnPath = edges.some(({ to, isMain }) => isMain && to === child.id);
    const x = isOnPath || state.initial?.targets.includes(child.id) ? index : index + offPathOffset;
    const alignment: ElkOptions = regions.includes(child) ? { 'elk.alignment': 'TOP' } : {};
    return [child.id, { 'elk.position': `(${x}, 0)`, ...alignment }] as const;
  });
}

function graphOf(chart: Chart, input: LayoutInput): ElkNode {
  const graph = { id: '', layoutOptions: input.options, edges: input.edges.map(elkEdgeOf) };
  return hasFrame(chart)
    ? { ...graph, children: [nodeOf(chart, input)] }
    : withChildren(graph, chart, input);
}

function drawingOf(
  chart: Chart,
  input: LayoutInput,
  graph: ElkNode,
  layout: PackedLayout,
): Drawing {
  const { cards } = input;
  const { boxes, edges } = unpackLayout(graph, layout);
  const { width, height } = boxes.get('')!;
  const regions = new Set(statesOf(chart).flatMap(regionsOf));
  return {
    width,
    height,
    states: statesOf(chart).flatMap((state) => {
      const [box, card] = [boxes.get(state.id), cards.get(state.id)!];
      return box === undefined
        ? []
        : [{ state, kind: kindOf(state), isRegion: regions.has(state), box, card }];
    }),
    arrangements: new Map([...input.orders.keys()].map((id) => [id, input.direction])),
    dots: [...boxes]
      .filter(([id]) => id.startsWith(dotIdPrefix))
      .map(([, { x, y }]) => ({ x: x + dotSize / 2, y: y + dotSize / 2 })),
    edges: input.edges.map((edge, i) => {
      const { route, label } = edges[i]!;
      const [from, to] = [boxes.get(edge.from)!, boxes.get(edge.to)!];
      const straightRoute = straightenRoute(route, { from, to, label });
      return { ...edge, route: startBelowCard(straightRoute, from, cards.get(edge.from)), label };
    }),
  };
}

function nodeOf(state: ChartState, input: LayoutInput): ElkNode {
  const { width, height } = input.cards.get(state.id)!;
  const position = input.positionOptions.get(state.id);
  if (state.states.length === 0)
    return { id: state.id, width, height, layoutOptions: { ...position } };
  const node = {
    id: state.id,
    layoutOptions: {
      ...input.options,
      ...position,
      'elk.padding': paddingOf(margin, height + margin),
      'elk.nodeSize.constraints': 'MINIMUM_SIZE',
      // elkjs swaps width and height for DOWN.
      'elk.nodeSize.minimum': input.direction === 'down' ? `(0, ${width})` : `(${width}, 0)`,
    },
  };
  return withChildren(node, state, input);
}

function withChildren(node: ElkNode, state: ChartState, input: LayoutInput): ElkNode {
  const dot = { id: initialDotId(state.id), width: dotSize, height: dotSize };
  const children = state.states.map((child) => nodeOf(child, input));
  const order = input.orders.get(state.id);
  if (order === undefined) return node;
  return inReadingOrder(
    { ...node, children: state.initial ? [dot, ...children] : children },
    state,
    order,
  );
}

/**
 * Makes ELK keep a reading order among the children of a state's node. ELK's model order and
 * partitions do not work in nested nodes, so the children get coordinates, which the interactive
 * strategies read: a group starts in a layer of its own, from which edges push states onwards, and
 * an edge to a lower coordinate points back. The initial dot is in no group, and comes first.
 */
export function inReadingOrder(
  node: ElkNode,
  { initial }: ChartState,
  { groups, isFixed }: ReadingOrder,
): ElkNode {
  const nodes = new Map(node.children!.map((child) => [child.id, child]));
  const grouped = new Set(groups.flat());
  const layers = [
    node.children!.filter(({ id }) => !grouped.has(id)),
    ...groups.flatMap((ids, i): ElkNode[][] => {
      const group = ids.map((id) => nodes.get(id)!);
      // An invisible node reserves a layer for labels, which would otherwise displace the group.
      const spacer = { id: `gap ${i} of ${node.id}`, width: 0, height: 0 };
      const needsSpacer = i > 0 ? isFixed : initial !== undefined && initial.rules.length > 0;
      return needsSpacer ? [[spacer], group] : [group];
    }),
  ];
  const children = layers.flatMap((members, layer) =>
    members.map((child, i): ElkNode => {
      const coordinate = layer * layerDistance + i / members.length;
      const layoutOptions = {
        ...(isFixed && { 'elk.alignment': 'CENTER' }),
        ...child.layoutOptions,
        // Otherwise a state that is linked only to the outside moves to the first or last layer.
        'elk.layered.layering.layerConstraint': 'NONE',
        'elk.priority': `${members.length - i}`, // orders unconnected regions
        ...(isFixed && { 'elk.position': `(${i}, ${i})` }),
      };
      return { ...child, x: coordinate, y: coordinate, layoutOptions };
    }),
  );
  const layoutOptions = {
    ...node.layoutOptions,
    'elk.layered.cycleBreaking.strategy': 'INTERACTIVE',
    'elk.layered.layering.strategy': 'INTERACTIVE',
    'elk.layered.interactiveReferencePoint': 'TOP_LEFT',
    'elk.separateConnectedComponents': `${!isFixed && groups.length === 1}`,
    ...(isFixed && { 'elk.layered.crossingMinimization.semiInteractive': 'true' }),
  };
  return { ...node, layoutOptions, children };
}

/**
 * Moves the start of a route from the top of a state's box to just below the state's name and
 * transition table. This applies only to an edge from a state to one of its descendants.
 */
function startBelowCard(
  route: readonly Point[],
  from: Box,
  card: Card | undefined,
): readonly Point[] {
  const [start, next, ...rest] = route;
  const cardBottom = from.y + (card?.height ?? 0);
  const pointsDown = start?.x === next?.x && start?.y === from.y && next!.y > cardBottom;
  return pointsDown ? [{ x: start!.x, y: cardBottom }, next!, ...rest] : route;
}

/** Returns the regions of a parallel state, without history states; empty for other states. */
export function regionsOf({ type, states }: ChartState): readonly ChartState[] {
  return type === 'parallel'
    ? states.filter((child) => child.type !== 'history' && !child.isOutside)
    : [];
}

export function kindOf({ isOutside, states, type }: ChartState): PlacedState['kind'] {
  if (isOutside) return 'connector';
  if (type === 'final' || type === 'history') return 'end';
  return states.length > 0 ? 'around' : 'state';
}

export function paddingOf(padding: number, top = padding): string {
  return `[top=${top},left=${padding},bottom=${padding},right=${padding}]`;
}

export function initialDotId(id: string): string {
  return dotIdPrefix + id;
}

/** Returns all edges, sorted like their target states in the source. ELK keeps this order. */
function edgesToPlace(
  chart: Chart,
  sectionsOf: (edge: Edge) => LabelSections,
): readonly EdgeToPlace[] {
  const idsInSourceOrder = statesOf(chart).map(({ id }) => id);
  const allEdges = edgesOf(chart);
  const straightEdges = mainEdges(chart, allEdges);
  const sorted = [...allEdges].sort(
    (a, b) => idsInSourceOrder.indexOf(a.to) - idsInSourceOrder.indexOf(b.to),
  );
  const edges = sorted.map((edge) => ({
    from: edge.from,
    to: edge.to,
    ...dividedLabel(sectionsOf(edge)),
    isMain: straightEdges.has(edge),
    isNeverTaken: isNeverTaken(edge),
    change: changeOf(edge),
  }));
  return [...statesOf(chart).flatMap(initialEdgesOf), ...edges];
}

/** Returns the edges from an initial dot, or from a history state to its default target. */
export function initialEdgesOf(state: ChartState): readonly EdgeToPlace[] {
  const { id, initial, type } = state;
  if (initial === undefined) return [];
  const from = type === 'history' ? id : initialDotId(id);
  const lines: readonly TextLine[] = initial.rules.map((text) => [{ text, tone: 'rule' }]);
  return initial.targets.map((to) => ({ from, to, lines, isMain: false, isNeverTaken: false }));
}

export function elkEdgeOf(
  { from, to, lines, isMain: main }: EdgeToPlace,
  index: number,
): ElkExtendedEdge {
  const label = {
    text: ' ', // ELK skips a label without text
    ...labelSize(lines),
    layoutOptions: {
      'elk.edgeLabels.placement': 'CENTER',
      'elk.edgeLabels.inline': `${from !== to}`,
    },
  };
  const labels = lines.length === 0 ? [] : [label];
  const straightnessOptions = main
    ? { layoutOptions: { 'elk.layered.priority.straightness': '10' } }
    : {};
  return { id: String(index), sources: [from], targets: [to], labels, ...straightnessOptions };
}

/** The longest kink (a short sideways segment of a route) that `straightenRoute` removes. */
const kinkLengthMax = 16;
/** The minimum distance between the end of an edge and a corner of its state. */
const cornerClearance = 10;

/** The obstacles around a route: the boxes at both ends, and the label, which it must not cross. */
interface RouteContext {
  readonly from: Box;
  readonly to: Box;
  readonly label: Box;
}

/**
 * Removes a short sideways segment at either end of a route. ELK often attaches an edge to its
 * state a few pixels to the side of the edge's long segment. A straight line reads better.
 */
export function straightenRoute(
  route: readonly Point[],
  { from, to, label }: RouteContext,
): readonly Point[] {
  const withoutStartKink = withoutFirstKink(route, from, label);
  return withoutFirstKink(withoutStartKink.toReversed(), to, label).toReversed();
}

/**
 * Removes a kink at the start of a route by aligning the short first segment with the longer third
 * segment. Leaves the route unchanged if the new start would miss the state's box.
 */
function withoutFirstKink(route: readonly Point[], box: Box, label: Box): readonly Point[] {
  const [start, first, second, next] = route;
  if (start === undefined || first === undefined || second === undefined || next === undefined) {
    return route;
  }
  const isKink =
    start.x === first.x &&
    first.y === second.y &&
    second.x === next.x &&
    Math.abs(second.x - first.x) <= kinkLengthMax &&
    Math.abs(first.y - start.y) < Math.abs(next.y - second.y);
  const startsAtState =
    second.x > box.x + cornerClearance && second.x < box.x + box.width - cornerClearance;
  const isInLabel = second.x > label.x && second.x < label.x + label.width;
  if (!isKink || !startsAtState || isInLabel) return route;
  return [{ x: second.x, y: start.y }, ...route.slice(3)];
}
