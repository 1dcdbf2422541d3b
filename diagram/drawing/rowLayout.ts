/**
 * Lays out an overview, as in Figure 4 of the Raft paper. The top-level states form one row, in
 * flow order. An edge to the next state is a straight arrow. Other edges run in horizontal lanes
 * below the row, and longer edges get lower lanes. The root's own transitions are in a table at the
 * bottom.
 */

import { maxOf, minOf } from '../../machines/basics/arrays.js';
import { type Chart, statesOf } from '../chart.js';
import { oldVersionOf } from '../chartDiff.js';
import {
  type Box,
  type Drawing,
  dividedLabel,
  type LabelText,
  labelSize,
  lineHeight,
  type PlacedEdge,
  type PlacedState,
  textFontSize,
} from './drawing.js';
import { type Edge, isNeverTaken, labelOf, mainEdges, topLevelEdgesOf } from './edges.js';
import { childrenInOrder, readingOrders } from './readingOrder.js';
import { cardOf, plainCardOf } from './stateBoxLayout.js';
import { charactersIn, maxLineWidth, wrap } from './textLayout.js';

const margin = 14;
const gapMin = 90;
/** The horizontal space that an arrow between two states needs in addition to its label. */
const arrowPadding = 13;
const loopHeight = 28;
const startHeight = 30;
const labelGap = 6;
/** The number of characters at which the label of an arrow between neighbouring states wraps. */
const straightLabelLengthMax = 24;

/** Positions the top-level states of a chart and the edges between them. */
export function rowLayout(source: Chart): Drawing {
  const old = oldVersionOf(source);
  const order = readingOrders(source, old && rowLayout(old)).get(source.id);
  const chart = { ...source, states: childrenInOrder(source, order) };
  const edges = topLevelEdgesOf(chart);
  const straightEdges = [...mainEdges(chart, edges)];
  const loops = edges.filter(({ from, to }) => from === to);
  const laneEdges = edges.filter((edge) => !straightEdges.includes(edge) && !loops.includes(edge));
  const width = maxOf([
    wordWidthOf(loops),
    ...chart.states.map((state) => plainCardOf(state).width),
  ]);
  const straightLines = straightEdges.flatMap((edge) => straightEdgeLabel(edge).lines);
  const gap = Math.max(
    gapMin,
    maxLineWidth(straightLines, textFontSize) + arrowPadding,
    wordWidthOf(laneEdges),
  );
  const loopHeights = loops.map(
    (edge) => loopHeight + wrappedLabel(edge, width).lines.length * lineHeight,
  );
  const straightLabelHeights = straightEdges.map(
    (edge) => straightEdgeLabel(edge).lines.length * lineHeight,
  );
  const top = margin + maxOf([startHeight, ...loopHeights, ...straightLabelHeights]);
  const states = rowOf(chart, gap, width, top);
  const boxOf = (id: string) => states.find(({ state }) => state.id === id)!.box;
  const initialEdges = initialEdgesOf(chart, boxOf);
  const placedEdges = [
    ...initialEdges,
    ...straightEdges.map((edge) => placeStraightEdge(edge, boxOf(edge.from), boxOf(edge.to))),
    ...loops.map((edge) => placeLoop(edge, boxOf(edge.from))),
    ...placeLanes(laneEdges, states),
  ];
  const bottoms = [...states.map(({ box }) => box.y + box.height), ...placedEdges.map(bottomOf)];
  const allStates = [...states, ...rootBoxOf(chart, maxOf([0, ...bottoms]) + margin)];
  return {
    width: maxOf([0, ...allStates.map(({ box }) => box.x + box.width)]) + margin,
    height: maxOf([0, ...bottoms, ...allStates.map(({ box }) => box.y + box.height)]) + margin,
    states: allStates,
    dots: initialEdges.map(({ route }) => route[0]!),
    edges: placedEdges,
    arrangements: new Map([[chart.id, 'rows']]),
  };
}

/** Returns the width of the longest word in the labels of the edges. */
function wordWidthOf(edges: readonly Edge[]): number {
  return maxLineWidth(
    edges.flatMap((edge) => wrappedLabel(edge, 0).lines),
    textFontSize,
  );
}

function rowOf(chart: Chart, gap: number, width: number, top: number): readonly PlacedState[] {
  const cards = chart.states.map((state) => plainCardOf(state, width));
  const height = maxOf([0, ...cards.map((card) => card.height)]);
  return chart.states.map((state, index) => {
    const box = { x: margin + index * (width + gap), y: top, width, height };
    return { state, kind: 'step', box, card: cards[index]! };
  });
}

/** Returns a box for the root's own actions and transitions, if it has any. */
function rootBoxOf(chart: Chart, y: number): readonly PlacedState[] {
  const { entry, exit, invokes, transitions } = chart;
  if (entry.length + exit.length + invokes.length + transitions.length === 0) return [];
  const names = new Map(statesOf(chart).map(({ id, name }) => [id, name]));
  const state = { ...chart, name: 'in every state', states: [] };
  const card = cardOf(state, (id) => names.get(id)!);
  const box = { x: margin, y, width: card.width, height: card.height };
  return [{ state, kind: 'around', box, card }];
}

/** Labels an arrow between neighbours, with a line for each event and guard to save width. */
function straightEdgeLabel(edge: Edge): LabelText {
  return dividedLabel(
    labelOf(edge).map((line) => line.flatMap((span) => wrap([span], straightLabelLengthMax))),
  );
}

function wrappedLabel(edge: Edge, width: number): LabelText {
  return dividedLabel(labelOf(edge).map((line) => wrap(line, charactersIn(width, textFontSize))));
}

function placeStraightEdge(edge: Edge, from: Box, to: Box): PlacedEdge {
  const y = from.y + from.height / 2;
  const [left, right] = [from.x + from.width, to.x];
  const text = straightEdgeLabel(edge);
  const { width, height } = labelSize(text.lines);
  const label = { x: (left + right - width) / 2, y: y - labelGap - height, width, height };
  const route = [left, right].map((x) => ({ x, y }));
  return { ...edge, ...text, label, isMain: true, isNeverTaken: isNeverTaken(edge), route };
}

/** Draws a self-transition as a loop above its state. */
function placeLoop(edge: Edge, { x, y, width: stateWidth }: Box): PlacedEdge {
  const middle = x + stateWidth / 2;
  const [left, right] = [middle - 22, middle + 22];
  const top = y - loopHeight;
  const text = wrappedLabel(edge, stateWidth);
  const { width, height } = labelSize(text.lines);
  const label = { x: middle - width / 2, y: top - 3 - height, width, height };
  const route = [
    { x: left, y },
    { x: left, y: top },
    { x: right, y: top },
    { x: right, y },
  ];
  return { ...edge, ...text, label, isMain: false, isNeverTaken: isNeverTaken(edge), route };
}

/** Returns the arrow that points from a dot to the chart's initial state. */
function initialEdgesOf(chart: Chart, boxOf: (id: string) => Box): readonly PlacedEdge[] {
  return (chart.initial?.targets ?? []).map((to) => {
    const { x, y } = boxOf(to);
    const route = [y - startHeight + 5, y].map((pointY) => ({ x: x + 20, y: pointY }));
    const label = { x, y, width: 0, height: 0 };
    const edge = { from: `start of ${chart.id}`, to, lines: [], label, route };
    return { ...edge, isMain: false, isNeverTaken: false };
  });
}

function bottomOf({ route }: PlacedEdge): number {
  return maxOf(route.map(({ y }) => y));
}

const laneLabelGap = 5;
const laneGap = 12;
const sidePadding = 8;

/** An edge routed below the row, with the indexes of the states at its left and right ends. */
interface Lane {
  readonly edge: Edge;
  readonly left: number;
  readonly right: number;
}

/**
 * Routes edges below a row of states: down, across and up again. Longer edges run lower. The
 * attachment points on each state are ordered so that nested edges do not cross. `edges` must not
 * contain self-loops.
 */
function placeLanes(edges: readonly Edge[], row: readonly PlacedState[]): readonly PlacedEdge[] {
  const lanes = edges.map((edge) => laneOf(edge, row)).sort((a, b) => spanOf(a) - spanOf(b));
  const attachmentX = attachmentFinder(lanes, row);
  const laneBottoms = new Map<Lane, number>();
  return lanes.map((lane, i) => {
    const overlappingBottoms = [...laneBottoms]
      .filter(([other]) => areOverlapping(lane, other))
      .map(([, y]) => y);
    const top = maxOf([rowBottom(row), ...overlappingBottoms]) + laneGap;
    const lowerLanes = lanes.slice(i + 1);
    const crossingXs = lowerLanes.flatMap((other) => [
      attachmentX(other, 'left'),
      attachmentX(other, 'right'),
    ]);
    const ends = [attachmentX(lane, 'left'), attachmentX(lane, 'right')] as const;
    const placed = placeLane(lane, ends, widestGap(ends, crossingXs), top, row);
    laneBottoms.set(lane, placed.label.y + placed.label.height + laneLabelGap);
    return placed;
  });
}

function laneOf(edge: Edge, row: readonly PlacedState[]): Lane {
  const indexes = [edge.from, edge.to].map((id) => row.findIndex(({ state }) => state.id === id));
  return { edge, left: minOf(indexes), right: maxOf(indexes) };
}

function spanOf({ left, right }: Lane): number {
  return right - left;
}

function areOverlapping(a: Lane, b: Lane): boolean {
  return a.left < b.right && b.left < a.right;
}

function rowBottom(row: readonly PlacedState[]): number {
  return maxOf(row.map(({ box }) => box.y + box.height));
}

/**
 * Returns a function that computes the x position where an edge below the row attaches to a state.
 * Edges that run to the left attach on the state's left, and the others on its right. The further
 * below the row an edge runs, the closer to the middle it attaches.
 */
function attachmentFinder(lanes: readonly Lane[], row: readonly PlacedState[]) {
  return (lane: Lane, side: 'left' | 'right'): number => {
    const stateIndex = lane[side];
    const leftwardLanes = lanes.filter(({ right }) => right === stateIndex);
    const rightwardLanes = lanes.filter(({ left }) => left === stateIndex).toReversed();
    const ends = [...leftwardLanes, ...rightwardLanes];
    const { x, width } = row[stateIndex]!.box;
    return x + (width * (ends.indexOf(lane) + 1)) / (ends.length + 1);
  };
}

/** Finds room for an edge's label: the widest horizontal range that no other edge crosses. */
function widestGap(ends: readonly [number, number], crossingXs: readonly number[]) {
  const [from, to] = ends;
  const bounds = [from, ...crossingXs.filter((x) => from < x && x < to), to].sort((a, b) => a - b);
  const gaps = bounds.slice(1).map((end, i) => [bounds[i]!, end] as const);
  return gaps.reduce((widest, gap) => (gap[1] - gap[0] > widest[1] - widest[0] ? gap : widest));
}

/** Routes one edge below the row of states, and places its label above the horizontal segment. */
function placeLane(
  { edge, left }: Lane,
  [from, to]: readonly [number, number],
  [gapStart, gapEnd]: readonly [number, number],
  top: number,
  row: readonly PlacedState[],
): PlacedEdge {
  const text = wrappedLabel(edge, gapEnd - gapStart - 2 * sidePadding);
  const { width, height } = labelSize(text.lines);
  const [start, laneY] = [rowBottom(row), top + height + laneLabelGap];
  const route = [
    { x: from, y: start },
    { x: from, y: laneY },
    { x: to, y: laneY },
    { x: to, y: start },
  ];
  return {
    ...edge,
    ...text,
    label: { x: (gapStart + gapEnd - width) / 2, y: top, width, height },
    isMain: false,
    isNeverTaken: isNeverTaken(edge),
    route: edge.from === row[left]!.state.id ? route : route.toReversed(),
  };
}
