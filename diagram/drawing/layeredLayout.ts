/**
 * The layout of a detailed chart: nested boxes in layers, from the initial state down. It is
 * computed by the Eclipse Layout Kernel (`elkjs`), an optional peer dependency that is loaded only
 * for charts without a shipped layout.
 */
import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { hasFrame } from '../words.js';
import { cardOf } from './card.js';
import {
  type Box,
  type Card,
  type Drawing,
  labelLengthMax,
  lineHeight,
  type Point,
  textFontSize,
} from './drawing.js';
import { type Edge, edgesOf, eventsNamedMax, isNeverTaken, labelOf, mainEdges } from './edges.js';
import { type Line, widthOfAll, wrap } from './lines.js';
import { layoutKey, type PackedLayout, packed, unpacked } from './packedLayout.js';
import { straightened } from './straighten.js';

const dotSize = 10;
const startPrefix = 'start of ';
const margin = 14;
/** Added to the position of states off the main path. Larger than any chart's number of states. */
const sideways = 1e6;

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
  'elk.layered.cycleBreaking.strategy': 'DEPTH_FIRST', //            the initial state comes first
  'elk.json.edgeCoords': 'ROOT',
  'elk.json.shapeCoords': 'ROOT',
};

/** Tighter spacing, for states drawn without tables. */
const narrow = {
  'elk.spacing.nodeNode': '16',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
};

/** An edge to lay out, with its label. `from` may be an initial dot. */
interface Wanted {
  readonly from: string;
  readonly to: string;
  readonly lines: readonly Line[];
  readonly isMain: boolean;
  readonly isNeverTaken: boolean;
}

/**
 * Positions every state, edge and label of a chart. Rejects if the chart has no shipped layout and
 * `elkjs` is not installed. Without `hasTables`, states are drawn without their transitions.
 */
export async function layeredLayout(chart: Chart, hasTables = true): Promise<Drawing> {
  const plan = planOf(chart, hasTables);
  const graph = graphOf(chart, plan);
  const { ownLayouts } = await import('./ownLayouts.js');
  return drawingOf(chart, plan, graph, ownLayouts[layoutKey(graph)] ?? (await laidOut(graph)));
}

/**
 * Computes a chart's layout with `elkjs`, ignoring shipped layouts, and returns it with its key.
 */
export async function newLayout(chart: Chart): Promise<readonly [string, PackedLayout]> {
  const graph = graphOf(chart, planOf(chart));
  return [layoutKey(graph), await laidOut(graph)];
}

async function laidOut(graph: ElkNode): Promise<PackedLayout> {
  const Elk = await loadElk();
  return packed(await new Elk().layout<ElkNode>(graph));
}

async function loadElk() {
  const { default: elkjs } = await import('elkjs/lib/elk.bundled.js').catch(() => {
    throw new Error('diagram: the package elkjs is not installed; run `npm install elkjs`');
  });
  return elkjs.default;
}

type Options = Readonly<Record<string, string>>;

/** The measured input of a layout. */
interface Plan {
  readonly options: Options;
  readonly cards: ReadonlyMap<string, Card>;
  readonly edges: readonly Wanted[];
  /** ELK options for the position of each state among its siblings, by id. */
  readonly sides: ReadonlyMap<string, Options>;
}

function planOf(chart: Chart, hasTables = true): Plan {
  const states = new Map(statesOf(chart).map((state) => [state.id, state]));
  const nameOf = (id: string) => states.get(id)!.name;
  const shown = (state: ChartState) => (hasTables ? state : { ...state, transitions: [] });
  const edges = wantedEdges(chart, (edge) =>
    hasTables
      ? labelOf(edge).flatMap((line) => wrap(line, labelLengthMax))
      : labelOf(edge, eventsNamedMax).flatMap((line) => line.map((part) => [part])),
  );
  return {
    options: hasTables ? layoutOptions : { ...layoutOptions, ...narrow },
    cards: new Map([...states].map(([id, state]) => [id, cardOf(shown(state), nameOf)])),
    edges,
    sides: new Map([...states.values()].flatMap((state) => sidesOf(state, hasTables ? edges : []))),
  };
}

/**
 * Orders siblings from the left: states on the main path, then the others, each in source order.
 */
function sidesOf(state: ChartState, edges: readonly Wanted[]) {
  const regions = regionsOf(state);
  return state.states.map((child, place) => {
    const isOnPath = edges.some(({ to, isMain }) => isMain && to === child.id);
    const x = isOnPath || state.initial?.targets.includes(child.id) ? place : place + sideways;
    const alignment: Options = regions.includes(child) ? { 'elk.alignment': 'TOP' } : {};
    return [child.id, { 'elk.position': `(${x}, 0)`, ...alignment }] as const;
  });
}

function graphOf(chart: Chart, plan: Plan): ElkNode {
  return {
    id: '',
    layoutOptions: plan.options,
    children: hasFrame(chart) ? [nodeOf(chart, plan)] : childrenOf(chart, plan),
    edges: plan.edges.map(elkEdgeOf),
  };
}

function drawingOf(chart: Chart, plan: Plan, graph: ElkNode, numbers: PackedLayout): Drawing {
  const { cards } = plan;
  const { boxes, edges } = unpacked(graph, numbers);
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
    dots: [...boxes]
      .filter(([id]) => id.startsWith(startPrefix))
      .map(([, { x, y }]) => ({ x: x + dotSize / 2, y: y + dotSize / 2 })),
    edges: plan.edges.map((wanted, i) => {
      const { route, label } = edges[i]!;
      const [from, to] = [boxes.get(wanted.from)!, boxes.get(wanted.to)!];
      const straight = straightened(route, { from, to, label });
      return { ...wanted, route: belowCard(straight, from, cards.get(wanted.from)), label };
    }),
  };
}

function nodeOf(state: ChartState, plan: Plan): ElkNode {
  const { width, height } = plan.cards.get(state.id)!;
  const side = plan.sides.get(state.id);
  if (state.states.length === 0) return { id: state.id, width, height, layoutOptions: { ...side } };
  return {
    id: state.id,
    layoutOptions: {
      ...plan.options,
      ...side,
      'elk.padding': paddingOf(margin, height + margin),
      'elk.nodeSize.constraints': 'MINIMUM_SIZE',
      'elk.nodeSize.minimum': `(0, ${width})`, // elkjs swaps the two for direction DOWN
    },
    children: childrenOf(state, plan),
  };
}

function childrenOf(state: ChartState, plan: Plan): ElkNode[] {
  const dot = { id: startOf(state.id), width: dotSize, height: dotSize };
  const children = state.states.map((child) => nodeOf(child, plan));
  return state.initial === undefined ? children : [dot, ...children];
}

/** Starts an edge from a state to one of its descendants below the state's card. */
function belowCard(route: readonly Point[], from: Box, card: Card | undefined): readonly Point[] {
  const [start, next, ...rest] = route;
  const floor = from.y + (card?.height ?? 0);
  const isDown = start?.x === next?.x && start?.y === from.y && next!.y > floor;
  return isDown ? [{ x: start!.x, y: floor }, next!, ...rest] : route;
}

/** Returns the regions of a parallel state, and nothing for other states. */
function regionsOf({ type, states }: ChartState): readonly ChartState[] {
  return type === 'parallel' ? states.filter((one) => one.type !== 'history') : [];
}

function kindOf({ states, type }: ChartState) {
  if (type === 'final') return 'end';
  return states.length > 0 ? 'around' : 'state';
}

function paddingOf(around: number, top = around): string {
  return `[top=${top},left=${around},bottom=${around},right=${around}]`;
}

function startOf(id: string): string {
  return startPrefix + id;
}

/**
 * Returns all edges, sorted by the source order of their targets, which the layout then preserves.
 */
function wantedEdges(chart: Chart, linesOf: (edge: Edge) => readonly Line[]): readonly Wanted[] {
  const order = statesOf(chart).map(({ id }) => id);
  const all = edgesOf(chart);
  const main = mainEdges(chart, all);
  const sorted = [...all].sort((a, b) => order.indexOf(a.to) - order.indexOf(b.to));
  const edges = sorted.map((edge) => ({
    from: edge.from,
    to: edge.to,
    lines: linesOf(edge),
    isMain: main.has(edge),
    isNeverTaken: isNeverTaken(edge),
  }));
  return [...statesOf(chart).flatMap(startsOf), ...edges];
}

/**
 * Returns the edges from a compound state's initial dot, or from a history state to its default.
 */
function startsOf(state: ChartState): readonly Wanted[] {
  const { id, initial, type } = state;
  if (initial === undefined) return [];
  const from = type === 'history' ? id : startOf(id);
  const lines: readonly Line[] = initial.rules.map((text) => [{ text, tone: 'rule' }]);
  return initial.targets.map((to) => ({ from, to, lines, isMain: false, isNeverTaken: false }));
}

function elkEdgeOf({ from, to, lines, isMain: main }: Wanted, index: number): ElkExtendedEdge {
  const label = {
    text: ' ', // ELK skips a label without text
    width: widthOfAll(lines, textFontSize),
    height: lines.length * lineHeight,
    layoutOptions: { 'elk.edgeLabels.placement': 'CENTER' },
  };
  const labels = lines.length === 0 ? [] : [label];
  const straight = main ? { layoutOptions: { 'elk.layered.priority.straightness': '10' } } : {};
  return { id: String(index), sources: [from], targets: [to], labels, ...straight };
}
