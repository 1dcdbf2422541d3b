/** Routes edges in lanes below a row of states. */
import { lineHeight, type PlacedEdge, type PlacedState, textFontSize } from './drawing.js';
import { type Edge, isNeverTaken, labelOf } from './edges.js';
import { charactersIn, type TextLine, widthOfAll, wrap } from './lines.js';

const laneLabelGap = 5;
const laneGap = 12;
const sidePadding = 8;

/** An edge below the row, with the indexes of its left and right states. */
interface Lane {
  readonly edge: Edge;
  readonly left: number;
  readonly right: number;
}

/**
 * Routes edges below a row of states: down, across and up again. Longer edges run lower, and ports
 * are ordered so that nested edges do not cross. There must be no self-loops.
 */
export function placeLanes(
  edges: readonly Edge[],
  row: readonly PlacedState[],
): readonly PlacedEdge[] {
  const lanes = edges.map((edge) => laneOf(edge, row)).sort((a, b) => spanOf(a) - spanOf(b));
  const portOf = portsOf(lanes, row);
  const laneBottoms = new Map<Lane, number>();
  return lanes.map((lane, i) => {
    const above = [...laneBottoms]
      .filter(([other]) => areOverlapping(lane, other))
      .map(([, y]) => y);
    const top = Math.max(rowBottom(row), ...above) + laneGap;
    const lowerLanes = lanes.slice(i + 1);
    const crossingXs = lowerLanes.flatMap((other) => [
      portOf(other, 'left'),
      portOf(other, 'right'),
    ]);
    const ends = [portOf(lane, 'left'), portOf(lane, 'right')] as const;
    const placed = placeLane(lane, ends, widestGap(ends, crossingXs), top, row);
    laneBottoms.set(lane, placed.label.y + placed.label.height + laneLabelGap);
    return placed;
  });
}

function laneOf(edge: Edge, row: readonly PlacedState[]): Lane {
  const indexes = [edge.from, edge.to].map((id) => row.findIndex(({ state }) => state.id === id));
  return { edge, left: Math.min(...indexes), right: Math.max(...indexes) };
}

function spanOf({ left, right }: Lane): number {
  return right - left;
}

function areOverlapping(a: Lane, b: Lane): boolean {
  return a.left < b.right && b.left < a.right;
}

function rowBottom(row: readonly PlacedState[]): number {
  return Math.max(...row.map(({ box }) => box.y + box.height));
}

/**
 * Returns a function for the x position at which a lane meets a state. Lanes going left come before
 * those going right, with the lowest lanes in the middle.
 */
function portsOf(lanes: readonly Lane[], row: readonly PlacedState[]) {
  return (lane: Lane, side: 'left' | 'right'): number => {
    const stateIndex = lane[side];
    const toLeft = lanes.filter(({ right }) => right === stateIndex);
    const toRight = lanes.filter(({ left }) => left === stateIndex).toReversed();
    const ends = [...toLeft, ...toRight];
    const { x, width } = row[stateIndex]!.box;
    return x + (width * (ends.indexOf(lane) + 1)) / (ends.length + 1);
  };
}

/** Returns the widest span between the ends that no lower lane crosses. The label goes there. */
function widestGap(ends: readonly [number, number], crossingXs: readonly number[]) {
  const [from, to] = ends;
  const bounds = [from, ...crossingXs.filter((x) => from < x && x < to), to].sort((a, b) => a - b);
  const gaps = bounds.slice(1).map((end, i) => [bounds[i]!, end] as const);
  return gaps.reduce((widest, gap) => (gap[1] - gap[0] > widest[1] - widest[0] ? gap : widest));
}

/** Places one lane, with its label above the horizontal segment. */
function placeLane(
  { edge, left }: Lane,
  [from, to]: readonly [number, number],
  [gapStart, gapEnd]: readonly [number, number],
  top: number,
  row: readonly PlacedState[],
): PlacedEdge {
  const charactersMax = charactersIn(gapEnd - gapStart - 2 * sidePadding, textFontSize);
  const lines: readonly TextLine[] = labelOf(edge).flatMap((line) => wrap(line, charactersMax));
  const [width, height] = [widthOfAll(lines, textFontSize), lines.length * lineHeight];
  const [start, laneY] = [rowBottom(row), top + height + laneLabelGap];
  const route = [
    { x: from, y: start },
    { x: from, y: laneY },
    { x: to, y: laneY },
    { x: to, y: start },
  ];
  return {
    ...edge,
    lines,
    label: { x: (gapStart + gapEnd - width) / 2, y: top, width, height },
    isMain: false,
    isNeverTaken: isNeverTaken(edge),
    route: edge.from === row[left]!.state.id ? route : route.toReversed(),
  };
}
