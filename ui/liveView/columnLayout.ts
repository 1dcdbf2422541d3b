/**
 * Lays out any statechart in one column, in the order of its flow. An arrow to the next sibling
 * goes straight down. Every other arrow leaves its source on the right, and runs to its target in a
 * vertical track.
 */
import { flowOrder } from '../../diagram/drawing/flowOrder.js';
import { withoutMiddle } from '../../diagram/drawing/textLayout.js';
import type {
  ChartOutline,
  OutlineState,
  OutlineTransition,
} from '../../services/platform/operations/monitoring/machineOverview.js';
import {
  type ChartLayout,
  isWithin,
  type StateArrow,
  type StateBox,
} from '../components/chartLayout.js';

const indent = 10;
const portSpacing = 15;
const trackSpacing = 9;
/** Estimated character widths in px, for state names and for arrow labels. */
const [nameCharWidth, labelCharWidth] = [7.6, 6.2];
const lineHeight = 13;
/** The numbers of characters that a long guard keeps of its start and end. */
const guardLengths = [14, 8] as const;

/** The transitions between two states, with a line of text for each. */
interface Connection {
  readonly from: string;
  readonly to: string;
  readonly lines: readonly string[];
}

interface Port {
  readonly x: number;
  readonly y: number;
}

/** `countWidth` is the room that a state needs beside its name, in px. */
export function columnLayout(chart: ChartOutline, countWidth = 86): ChartLayout {
  const transitions = mergeTransitions(chart.transitions);
  const topStates = inFlowOrder(chart.states, chart);
  const straightSet = straightTransitions(topStates, transitions);
  const routedTransitions = transitions.filter((transition) => !straightSet.has(transition));
  const columnWidth = [...straightSet].reduce(
    (max, { to, lines }) => Math.max(max, 24 + indent * to.split('.').length + labelWidth(lines)),
    Math.max(104, widthOf(topStates)) + countWidth,
  );
  const states: StateBox[] = [];
  const arrows: StateArrow[] = [];
  const [exits, entries] = [new Map<Connection, Port>(), new Map<Connection, Port>()];

  /** Positions the arrow endpoints on a state's right edge. Returns the height that they occupy. */
  const placePorts = (path: string, x: number, top: number): number => {
    let y = top;
    for (const it of routedTransitions)
      if (it.to === path) entries.set(it, { x, y: (y += portSpacing) });
    for (const it of routedTransitions)
      if (it.from === path) exits.set(it, { x, y: (y += portSpacing + extraHeight(it)) });
    return y - top;
  };
  /** Lays out sibling states from `top` downwards. Returns the y at which the last state ends. */
  const placeStates = (siblings: readonly OutlineState[], x: number, top: number): number => {
    let bottom = top;
    for (const [n, { path, states: children }] of siblings.entries()) {
      const straightTransition = transitions.find((it) => straightSet.has(it) && it.to === path);
      const y =
        n === 0 ? top : bottom + (straightTransition ? 26 + extraHeight(straightTransition) : 10);
      if (straightTransition) {
        const { from, lines } = straightTransition;
        const labels = placeLines(lines, x + 30, bottom + 16);
        arrows.push({ from, to: path, route: `M${x + 22} ${bottom}V${y - 1}`, labels });
      }
      const width = columnWidth - 2 * x;
      const headerEnd =
        y + Math.max(children.length > 0 ? 26 : 30, placePorts(path, x + width, y) + 12);
      const position = states.push({ path, box: [x, y, width, 0] }) - 1;
      bottom =
        children.length === 0 ? headerEnd : placeStates(children, x + indent, headerEnd) + indent;
      states[position] = { path, box: [x, y, width, bottom - y] };
    }
    return bottom;
  };
  // The transitions of the root begin above the first state.
  const rootHeight = placePorts('', columnWidth - 2, 0);
  const height = placeStates(topStates, 2, rootHeight === 0 ? 2 : rootHeight + 10) + 2;

  const labelsWidth = routedTransitions.reduce(
    (max, { lines }) => Math.max(max, labelWidth(lines) + 20),
    0,
  );
  const tracks: (readonly [top: number, bottom: number])[][] = [];
  const lengthOf = (it: Connection) => Math.abs(exits.get(it)!.y - entries.get(it)!.y);
  for (const transition of routedTransitions.toSorted((a, b) => lengthOf(a) - lengthOf(b))) {
    const { from, to, lines } = transition;
    const [exit, entry] = [exits.get(transition)!, entries.get(transition)!];
    const [top, bottom] = [Math.min(exit.y, entry.y), Math.max(exit.y, entry.y)];
    let track = tracks.findIndex((used) => used.every(([a, b]) => b < top || a > bottom));
    if (track < 0) track = tracks.push([]) - 1;
    tracks[track]!.push([top, bottom]);
    const x = columnWidth + labelsWidth + track * trackSpacing;
    const route = `M${exit.x} ${exit.y}H${x}V${entry.y}H${entry.x + 1}`;
    const labels = placeLines(lines, columnWidth + 12, exit.y - 3 - extraHeight(transition));
    arrows.push({ from, to, route, labels });
  }
  return {
    width: columnWidth + labelsWidth + tracks.length * trackSpacing,
    height,
    states,
    arrows,
  };
}

/** Sorts siblings and their descendants. Regions have no initial state, and keep their order. */
function inFlowOrder(siblings: readonly OutlineState[], chart: ChartOutline): OutlineState[] {
  const paths = siblings.map(({ path }) => path);
  const initial = paths.find((path) => chart.initial?.includes(path));
  const siblingOf = (inner: string) => paths.find((path) => isWithin(inner, path));
  const linkOf = ({ from, to }: OutlineTransition) => ({
    from: siblingOf(from),
    to: siblingOf(to) ?? '',
  });
  const order =
    initial === undefined ? paths : flowOrder(paths, chart.transitions.map(linkOf), initial);
  return order.map((path) => ({
    path,
    states: inFlowOrder(siblings[paths.indexOf(path)]!.states, chart),
  }));
}

/** Merges transitions that have the same source and target, and omits self-transitions. */
function mergeTransitions(transitions: readonly OutlineTransition[]): Connection[] {
  const eventsByEnds = new Map<string, Set<string>>();
  for (const transition of transitions) {
    const { from, to } = transition;
    const ends = JSON.stringify([from, to]);
    if (from !== to && to !== '')
      eventsByEnds.set(ends, (eventsByEnds.get(ends) ?? new Set()).add(labelOf(transition)));
  }
  return [...eventsByEnds].map(([ends, events]) => {
    const [from, to] = JSON.parse(ends) as [string, string];
    return { from, to, lines: [...events] };
  });
}

/** Returns the line of text that stands for a transition. */
export function labelOf({ event, delay, guard }: OutlineTransition): string {
  const trigger = delay === undefined ? event : `${event} ${delayText(delay)}`;
  return guard === undefined
    ? trigger
    : `${trigger} [${withoutMiddle(guard, ...guardLengths) || '…'}]`;
}

/** Uses the largest unit that divides the delay. */
function delayText(delay: number | string): string {
  if (typeof delay === 'string') return delay;
  const units = Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 });
  const [unit, ms] = units.find(([, size]) => delay > 0 && delay % size === 0) ?? ['ms', 1];
  return `${delay / ms} ${unit}`;
}

function straightTransitions(
  siblings: readonly OutlineState[],
  transitions: readonly Connection[],
): ReadonlySet<Connection> {
  return new Set(
    siblings.flatMap(({ path, states }, n) => [
      ...transitions.filter(({ from, to }) => from === path && to === siblings[n + 1]?.path),
      ...straightTransitions(states, transitions),
    ]),
  );
}

function widthOf(siblings: readonly OutlineState[]): number {
  return siblings.reduce((max, { path, states }) => {
    const nameLength = path.length - path.lastIndexOf('.') - 1;
    return Math.max(max, nameLength * nameCharWidth, widthOf(states) + 2 * indent);
  }, 0);
}

function labelWidth(lines: readonly string[]): number {
  return lines.reduce((max, { length }) => Math.max(max, length * labelCharWidth), 0);
}

/** Returns the height of a label's lines beyond the first. */
function extraHeight({ lines }: Connection): number {
  return (lines.length - 1) * lineHeight;
}

function placeLines(lines: readonly string[], left: number, firstBaseline: number) {
  return lines.map(
    (text, i) => [text, left + labelWidth([text]) / 2, firstBaseline + i * lineHeight] as const,
  );
}
