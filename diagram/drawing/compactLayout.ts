/**
 * Lays out a large chart from the inside out. The children of each state are laid out separately,
 * in layers that follow the flow downwards or to the right, whichever is smaller. Only where layers
 * would make a very long strip, the children are placed in rows, like the words of a text, unless
 * many arrows would cross then.
 *
 * An arrow therefore never crosses the border of a state. A transition between states with
 * different parents is drawn between their outermost differing ancestors, and its label names the
 * real source and target. A transition between a state and its descendant starts or ends at a
 * connector, a small box inside the state.
 */
import type { ElkNode } from 'elkjs/lib/elk-api.js';
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { hasFrame, notesOf, uniqueNames } from '../descriptions.js';
import type { Direction } from './detail.js';
import {
  type Arrangement,
  type Box,
  type Card,
  type Drawing,
  dividedLabel,
  type LabelSections,
  type PlacedEdge,
  type PlacedState,
  type Point,
  readableScaleMin,
  type Size,
  screenScale,
  textFontSize,
} from './drawing.js';
import { changeOf, type Edge, edgesOf, isNeverTaken, labelOf, needsRow } from './edges.js';
import { type Grid, gridLayout } from './gridLayout.js';
import {
  type ArrangeOptions,
  dotSize,
  type EdgeToPlace,
  type ElkOptions,
  elkEdgeOf,
  initialDotId,
  initialEdgesOf,
  inReadingOrder,
  kindOf,
  labelOptionsOf,
  margin,
  paddingOf,
  regionsOf,
  runElk,
} from './layeredLayout.js';
import { unpackLayout } from './packedLayout.js';
import { type ReadingOrder, readingOrders } from './readingOrder.js';
import { cardOf } from './stateBoxLayout.js';
import { type TextLine, widthOf, wrap } from './textLayout.js';

const labelLengthMax = 26;
/** The preferred ratio of width to height, and the range of acceptable ratios. */
const aspectRatios = { best: 1.3, min: 0.55, max: 1.95 } as const;
/** The ratios of width to height that are tried for the regions of a parallel state. */
const regionAspectRatios = [0.5, 0.8, 1.1, 1.5, 2.2] as const;
/** With more children, rows are tried too. Beyond both numbers, layers would be too slow. */
const layeredLimits = { children: 60, childrenAndEdges: 250 } as const;
/** A layout in rows is tried only for a state with at least this many children. */
const gridChildrenMin = 4;

/** Layers are a strip if they exceed both this ratio of their sides and this number of screens. */
const stripLimits = { ratio: 5, screens: 3 } as const;

/** Rows replace a strip only if they add at most this many crossings for each child. */
const addedCrossingsMax = 0.25;

/** The time of a layout grows quickly with its edges. Beyond this many, it makes few attempts. */
export const thoroughEdgesMax = 60;
/** Network simplex places states tightly, but takes seconds beyond this many states × edges. */
const simplexSizeMax = 900;
const quickOptions: ElkOptions = {
  'elk.layered.thoroughness': '1',
  'elk.layered.crossingMinimization.greedySwitch.type': 'OFF',
};

const baseOptions: ElkOptions = {
  'elk.algorithm': 'layered',
  'elk.edgeRouting': 'ORTHOGONAL',
  'elk.padding': paddingOf(margin),
  'elk.spacing.nodeNode': '16',
  'elk.spacing.componentComponent': '14',
  'elk.spacing.edgeNode': '12',
  'elk.spacing.edgeEdge': '9',
  'elk.spacing.edgeLabel': '4',
  'elk.spacing.nodeSelfLoop': '16',
  'elk.layered.spacing.nodeNodeBetweenLayers': '12',
  'elk.layered.spacing.edgeNodeBetweenLayers': '12',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '8',
};

/** One arrangement of a state: its size, and its content relative to its top left corner. */
type Shape = Drawing;
type Parts = ReadonlyMap<string, Shape>;

/** Positions every state, edge and label of a chart. Rejects if `elkjs` is not installed. */
export async function compactLayout(chart: Chart, options: ArrangeOptions = {}): Promise<Drawing> {
  const [best] = await new CompactLayout(chart, options).shapesOf(chart);
  return { ...(hasFrame(chart) ? withMargin(best!) : best!), isCompact: true };
}

class CompactLayout {
  readonly #chart: Chart;
  readonly #options: ArrangeOptions;
  readonly #names: ReadonlyMap<string, string>;
  /** For each state id, the path of states from the root down to that state. */
  readonly #paths = new Map<string, readonly ChartState[]>();
  readonly #edgesByParent = new Map<string, EdgeToPlace[]>();
  /** The shared edges, by their ends and style. `index` counts among the edges of the parent. */
  readonly #sharedEdges = new Map<string, { index: number; sections: LabelSections }>();
  readonly #orders: ReadonlyMap<string, ReadingOrder>;
  readonly #isQuick: boolean;

  constructor(chart: Chart, options: ArrangeOptions) {
    this.#chart = chart;
    this.#options = options;
    this.#names = uniqueNames(chart);
    this.#orders = readingOrders(chart, options.old);
    const visit = (path: readonly ChartState[]): void => {
      const state = path.at(-1)!;
      this.#paths.set(state.id, path);
      this.#edgesByParent.set(state.id, []);
      for (const child of state.states) visit([...path, child]);
    };
    visit([chart]);
    for (const state of statesOf(chart)) {
      for (const edge of initialEdgesOf(state)) {
        const parent = state.type === 'history' ? this.#paths.get(state.id)!.at(-2)! : state;
        const to = this.#childOf(parent, edge.to);
        const lines = [...edge.lines, ...this.#endLabel('to', to, edge.to)];
        if (to !== undefined) this.#edgesByParent.get(parent.id)!.push({ ...edge, to, lines });
      }
    }
    const edges = edgesOf(chart);
    for (const edge of edges) this.#addEdge(edge);
    this.#isQuick = options.effort !== 'thorough' && edges.length > thoroughEdgesMax;
  }

  /** Returns a few arrangements of a state, the best one first. */
  async shapesOf(state: ChartState): Promise<readonly Shape[]> {
    const card = this.#cardOf(state);
    if (state.states.length === 0) return [this.#withCard(state, card, emptyShape)];
    const options: (readonly Shape[])[] = [];
    for (const child of state.states) options.push(await this.shapesOf(child));
    const isFramelessRoot = state === this.#chart && !hasFrame(state);
    const shapes = (await this.#arrange(state, childChoices(options))).map((content) =>
      isFramelessRoot ? content : this.#withCard(state, card, content),
    );
    const isRoot = state === this.#chart;
    const isTooLarge = (shape: Shape) => Number(isRoot && screenScale(shape) < readableScaleMin);
    const sorted = shapes.toSorted(
      (a, b) => isTooLarge(a) - isTooLarge(b) || costOf(a, isRoot) - costOf(b, isRoot),
    );
    const [wide, tall] = [(s: Shape) => s.width > s.height, (s: Shape) => s.width <= s.height];
    return [sorted[0]!, sorted.find(wide) ?? sorted[0]!, sorted.find(tall) ?? sorted[0]!];
  }

  /** Returns arrangements of a state's children. Each of the `choices` has a shape per child. */
  async #arrange(
    state: ChartState,
    choices: readonly (readonly Shape[])[],
  ): Promise<readonly Shape[]> {
    const { effort, old, direction } = this.#options;
    const edges = this.#edgesByParent.get(state.id)!;
    const order = withConnector(this.#orders.get(state.id)!, connectorId(state), edges);
    const partChoices = choices.map((children) => partsOf(state, children, edges, order));
    const childCount = state.states.length;
    const needsRows =
      effort === 'rows' ||
      (childCount > layeredLimits.children &&
        childCount + edges.length > layeredLimits.childrenAndEdges);
    const given = old?.arrangements?.get(state.id) ?? (needsRows ? 'rows' : direction);
    const noted = (shape: Shape, arrangement: Arrangement): Shape => ({
      ...shape,
      arrangements: new Map(shape.arrangements).set(state.id, arrangement),
    });
    const inRows = () =>
      partChoices
        .flatMap((parts) => arrangeInGrids(parts, edges))
        .map((shape) => noted(shape, 'rows'));
    if (given === 'rows') return inRows();
    const isPacked = state.type === 'parallel' && !order.isFixed;
    const directions: readonly Direction[] = given ? [given] : ['down', 'right'];
    // ELK packs unconnected regions in lines from the top, as wide as the aspect ratio allows.
    const attempts = isPacked
      ? regionAspectRatios.map((ratio) => ['down', { 'elk.aspectRatio': `${ratio}` }] as const)
      : directions.map((way) => [way, { 'elk.direction': way.toUpperCase() }] as const);
    const shapes: Shape[] = [];
    for (const parts of this.#isQuick ? partChoices.slice(0, 1) : partChoices) {
      for (const [arrangement, options] of attempts) {
        const allOptions = {
          ...options,
          ...labelOptionsOf(this.#options),
          ...(this.#isQuick && quickOptions),
        };
        const shape = await arrangeInLayers(state, parts, edges, allOptions, order);
        shapes.push(noted(shape, arrangement));
        if (this.#isQuick && !isPacked && isWellProportioned(shape)) break;
      }
    }
    const mayUseRows = given === undefined && childCount >= gridChildrenMin;
    const isUnwieldy = childCount > layeredLimits.children || shapes.every(isStrip);
    if (!mayUseRows || !isUnwieldy) return shapes;
    const crossingsMax = crossingsOf(shapes[0]!) + addedCrossingsMax * childCount;
    return [...shapes, ...inRows().filter((shape) => crossingsOf(shape) <= crossingsMax)];
  }

  /** Assigns an edge to the innermost state that contains both of its ends. */
  #addEdge(edge: Edge): void {
    const [fromPath, toPath] = [this.#paths.get(edge.from)!, this.#paths.get(edge.to)!];
    const commonAncestor = fromPath.findLast((state, depth) => toPath[depth] === state)!;
    const parent = edge.from === edge.to ? (fromPath.at(-2) ?? commonAncestor) : commonAncestor;
    const [from, to] = [this.#childOf(parent, edge.from), this.#childOf(parent, edge.to)];
    const texts =
      this.#options.content?.labelOf(edge) ??
      labelOf(edge).map((line) => wrap(line, labelLengthMax));
    const ownSections = (texts.length === 0 ? [[]] : texts).map((lines) => [
      ...this.#endLabel('from', from, edge.from),
      ...lines,
      ...this.#endLabel('to', to, edge.to),
    ]);
    const ends = { from: from ?? connectorId(parent), to: to ?? connectorId(parent) };
    const style = { isMain: false, isNeverTaken: isNeverTaken(edge), change: changeOf(edge) };
    const edges = this.#edgesByParent.get(parent.id)!;
    const key = JSON.stringify([ends, style]);
    // Labels that start with `from X` can share an arrow.
    const isFromInside = from !== undefined && from !== edge.from;
    const shared = isFromInside ? this.#sharedEdges.get(key) : undefined;
    const index = shared?.index ?? edges.length;
    const sections = [...(shared?.sections ?? []), ...ownSections];
    if (isFromInside) this.#sharedEdges.set(key, { index, sections });
    edges[index] = { ...ends, ...dividedLabel(sections), ...style };
  }

  /** Returns the id of the child of `parent` that is or contains the state `id`. */
  #childOf(parent: ChartState, id: string): string | undefined {
    const path = this.#paths.get(id) ?? [];
    return path.includes(parent) ? path[path.indexOf(parent) + 1]?.id : undefined;
  }

  /** Returns the label `from X` or `to X` for an edge that is drawn to an ancestor of its end X. */
  #endLabel(word: string, drawnId: string | undefined, id: string): readonly TextLine[] {
    if (drawnId === undefined || drawnId === id) return [];
    return wrap([{ text: `${word} ${this.#nameOf(id)}`, tone: 'target' }], labelLengthMax);
  }

  #nameOf(id: string): string {
    return this.#names.get(id)!;
  }

  /** Lays out a state's name and transition table. Omits transitions that need only an arrow. */
  #cardOf(state: ChartState): Card {
    if (this.#options.content !== undefined) return this.#options.content.cardOf(state);
    const parentOf = (id: string) => this.#paths.get(id)!.at(-2);
    const isSimpleTransition = (transition: ChartState['transitions'][number]): boolean =>
      !needsRow(transition) &&
      transition.guard === undefined &&
      transition.taken === undefined &&
      transition.rules.length + notesOf(transition).length === 0 &&
      transition.targets.every((id) => parentOf(id) === parentOf(state.id));
    const eventsInTable = new Set(
      state.transitions.filter((t) => !isSimpleTransition(t)).map((t) => t.event),
    );
    const transitions = state.transitions.filter(({ event }) => eventsInTable.has(event));
    return cardOf({ ...state, transitions }, (id) => this.#nameOf(id));
  }

  /** Draws a state's box around its header (`card`) and its arranged children (`content`). */
  #withCard(state: ChartState, card: Card, content: Shape): Shape {
    const width = Math.max(card.width, content.width);
    const box = { x: 0, y: 0, width, height: card.height + content.height };
    const parent = this.#paths.get(state.id)!.at(-2);
    const isRegion = parent !== undefined && regionsOf(parent).includes(state);
    const inner = translate(content, { x: (width - content.width) / 2, y: card.height });
    const placedState: PlacedState = { state, kind: kindOf(state), isRegion, box, card };
    return { ...inner, width, height: box.height, states: [placedState, ...inner.states] };
  }
}

/** Adds a state's connector, if it is used: behind the initial state, or last as a mere target. */
function withConnector(
  order: ReadingOrder,
  id: string,
  edges: readonly EdgeToPlace[],
): ReadingOrder {
  const { groups, isFixed } = order;
  const isSource = edges.some(({ from }) => from === id);
  if (!isSource && !edges.some(({ to }) => to === id)) return order;
  if (isFixed) return { isFixed, groups: groups.toSpliced(isSource ? 1 : groups.length, 0, [id]) };
  const last = groups.at(-1)!;
  return { isFixed, groups: groups.toSpliced(-1, 1, isSource ? [id, ...last] : [...last, id]) };
}

/** Returns the shapes inside a state, in reading order: its initial dot, children and connector. */
function partsOf(
  state: ChartState,
  children: readonly Shape[],
  edges: readonly EdgeToPlace[],
  { groups }: ReadingOrder,
): Parts {
  const dotId = initialDotId(state.id);
  const shapes = new Map(state.states.map(({ id }, i) => [id, children[i]!]));
  return new Map<string, Shape>([
    ...(edges.some(({ from }) => from === dotId) ? [[dotId, dotShape] as const] : []),
    ...groups.flat().map((id) => [id, shapes.get(id) ?? connectorShape(state)] as const),
  ]);
}

async function arrangeInLayers(
  state: ChartState,
  parts: Parts,
  edges: readonly EdgeToPlace[],
  options: ElkOptions,
  order: ReadingOrder,
): Promise<Shape> {
  const placement =
    parts.size * edges.length > simplexSizeMax ? 'LINEAR_SEGMENTS' : 'NETWORK_SIMPLEX';
  const unordered: ElkNode = {
    id: '',
    layoutOptions: { ...baseOptions, 'elk.layered.nodePlacement.strategy': placement, ...options },
    children: [...parts].map(([id, { width, height }]) => ({ id, width, height })),
    edges: edges.map(elkEdgeOf),
  };
  const graph = inReadingOrder(unordered, state, order);
  const layout = unpackLayout(graph, await runElk(graph));
  const placedEdges = edges.map((edge, i): PlacedEdge => ({ ...edge, ...layout.edges[i]! }));
  return assembleShape(parts, {
    ...layout.boxes.get('')!,
    boxes: layout.boxes,
    edges: placedEdges,
  });
}

/** Returns several arrangements of the shapes in rows, each with a different row width. */
function arrangeInGrids(parts: Parts, edges: readonly EdgeToPlace[]): readonly Shape[] {
  const area = [...parts.values()].reduce((sum, { width, height }) => sum + width * height, 0);
  return [0.8, 1, 1.2, 1.5, 1.8, 2.2, 2.7, 3.3, 4, 5].map((factor) =>
    assembleShape(parts, gridLayout(parts, edges, factor * Math.sqrt(area))),
  );
}

function assembleShape(parts: Parts, { width, height, boxes, edges }: Grid): Shape {
  const placedState = [...parts].map(([id, shape]) =>
    translate(widenShape(shape, boxes.get(id)!), boxes.get(id)!),
  );
  return {
    width,
    height,
    states: placedState.flatMap((shape) => shape.states),
    arrangements: new Map(placedState.flatMap((shape) => [...(shape.arrangements ?? [])])),
    dots: placedState.flatMap((shape) => shape.dots),
    edges: [...placedState.flatMap((shape) => shape.edges), ...edges],
  };
}

/** Stretches a state's box to `width`, and keeps a centred name in its middle. */
function widenShape(shape: Shape, { width }: Size): Shape {
  const [outerState, ...descendants] = shape.states;
  if (outerState === undefined || width < shape.width + 1) return shape;
  const texts = outerState.card.texts.map((text) =>
    text.anchor === 'middle' ? { ...text, x: width / 2 } : text,
  );
  const widenedState = {
    ...outerState,
    box: { ...outerState.box, width },
    card: { ...outerState.card, texts },
  };
  return { ...shape, width, states: [widenedState, ...descendants] };
}

const emptyShape: Shape = { width: 0, height: 0, states: [], dots: [], edges: [] };
const dotCentre = { x: dotSize / 2, y: dotSize / 2 };
const dotShape: Shape = { ...emptyShape, width: dotSize, height: dotSize, dots: [dotCentre] };

function connectorId({ id }: ChartState): string {
  return `border of ${id}`;
}

/** Returns a connector: a small box inside a state, where edges to and from its children attach. */
function connectorShape(owner: ChartState): Shape {
  const state = { ...owner, id: connectorId(owner), transitions: [], states: [] };
  const line: TextLine = [{ text: owner.name, tone: 'hint' }];
  const width = widthOf(line, textFontSize) + 16;
  const texts = [{ line, x: width / 2, y: 14, fontSize: textFontSize, anchor: 'middle' } as const];
  const card: Card = { width, height: 20, texts, rulers: [], rows: [] };
  const box = { x: 0, y: 0, width, height: card.height };
  return { ...emptyShape, ...box, states: [{ state, kind: 'connector', box, card }] };
}

/** Returns up to three ways to pick one shape per child: its best, wide or tall variant. */
function childChoices(options: readonly (readonly Shape[])[]): readonly (readonly Shape[])[] {
  const choices = [0, 1, 2].map((kind) => options.map((shapes) => shapes[kind] ?? shapes[0]!));
  return choices.filter(
    (choice, i) => !choices.slice(0, i).some((other) => other.every((s, k) => s === choice[k])),
  );
}

function isStrip(size: Size): boolean {
  const ratio = Math.max(size.width / size.height, size.height / size.width);
  return ratio > stripLimits.ratio && 1 / screenScale(size) > stripLimits.screens;
}

/** Counts the points at which a horizontal and a vertical part of the arrows cross. */
function crossingsOf({ edges }: Drawing): number {
  const segments = edges.flatMap(({ route }) =>
    route.slice(1).map((end, i) => [route[i]!, end] as const),
  );
  const isBetween = (value: number, a: number, b: number) => (value - a) * (value - b) < 0;
  const verticals = segments.filter(([a, b]) => a.x === b.x);
  const points = segments
    .filter(([a, b]) => a.y === b.y)
    .flatMap(([a, b]) =>
      verticals
        .filter(([c, d]) => isBetween(c.x, a.x, b.x) && isBetween(a.y, c.y, d.y))
        .map(([c]) => `${c.x} ${a.y}`),
    );
  return new Set(points).size;
}

function isWellProportioned({ width, height }: Size): boolean {
  return width / height >= aspectRatios.min && width / height <= aspectRatios.max;
}

/** Measures the deviation from the preferred aspect ratio: 0 for none, 1 for a factor of four. */
function aspectDeviation({ width, height }: Size): number {
  const ratio = width / height / aspectRatios.best;
  return Math.sqrt(Math.max(ratio, 1 / ratio)) - 1;
}

/** Returns a shape's area plus a penalty for bad proportions. The root must fit a screen. */
function costOf(size: Size, isRoot: boolean): number {
  const area = size.width * size.height;
  if (!isRoot) return area * (1 + 0.5 * aspectDeviation(size));
  return (Math.sqrt(area) / screenScale(size)) * (isWellProportioned(size) ? 1 : 1.3);
}

function withMargin(shape: Shape): Shape {
  const inner = translate(shape, { x: margin, y: margin });
  return { ...inner, width: shape.width + 2 * margin, height: shape.height + 2 * margin };
}

function translate(shape: Shape, offset: Point): Shape {
  const move = <T extends Point | Box>(item: T): T => ({
    ...item,
    x: item.x + offset.x,
    y: item.y + offset.y,
  });
  return {
    ...shape,
    states: shape.states.map((placedState) => ({ ...placedState, box: move(placedState.box) })),
    dots: shape.dots.map(move),
    edges: shape.edges.map((edge) => ({
      ...edge,
      route: edge.route.map(move),
      label: move(edge.label),
    })),
  };
}
