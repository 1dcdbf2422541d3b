/**
 * Lays out any statechart in one column. An arrow to the next sibling goes straight down. Every
 * other arrow leaves its source on the right, and runs to its target in a vertical track.
 */
import type {
  ChartOutline,
  OutlineState,
  OutlineTransition,
} from '../../services/operations/monitoring/machineOverview.js';
import type { ChartLayout, StateArrow, StateBox } from '../components/chartLayout.js';

const indent = 10;
const portSpacing = 15;
const trackSpacing = 9;
/** Estimated character widths in px, for state names and for arrow labels. */
const [nameCharWidth, labelCharWidth] = [7.6, 6.2];
const labelLengthMax = 32;

interface Port {
  readonly x: number;
  readonly y: number;
}

/** `countWidth` is the room that a state needs beside its name, in px. */
export function columnLayout(chart: ChartOutline, countWidth = 86): ChartLayout {
  const transitions = mergeTransitions(chart.transitions);
  const straightSet = straightTransitions(chart.states, transitions);
  const routedTransitions = transitions.filter((transition) => !straightSet.has(transition));
  const columnWidth = [...straightSet].reduce(
    (max, { to, event }) => Math.max(max, 24 + indent * to.split('.').length + labelWidth(event)),
    Math.max(104, widthOf(chart.states)) + countWidth,
  );
  const states: StateBox[] = [];
  const arrows: StateArrow[] = [];
  const [exits, entries] = [new Map<OutlineTransition, Port>(), new Map<OutlineTransition, Port>()];

  /** Positions the arrow endpoints on a state's right edge. Returns the height that they occupy. */
  const placePorts = (path: string, x: number, top: number): number => {
    let y = top;
    for (const it of routedTransitions)
      if (it.to === path) entries.set(it, { x, y: (y += portSpacing) });
    for (const it of routedTransitions)
      if (it.from === path) exits.set(it, { x, y: (y += portSpacing) });
    return y - top;
  };
  /** Lays out sibling states from `top` downwards. Returns the y at which the last state ends. */
  const placeStates = (siblings: readonly OutlineState[], x: number, top: number): number => {
    let bottom = top;
    for (const [n, { path, states: children }] of siblings.entries()) {
      const straightTransition = transitions.find((it) => straightSet.has(it) && it.to === path);
      const y = n === 0 ? top : bottom + (straightTransition ? 26 : 10);
      if (straightTransition) {
        const { from, event } = straightTransition;
        const label = [event, x + 30 + labelWidth(event) / 2, bottom + 16] as const;
        arrows.push({ from, to: path, route: `M${x + 22} ${bottom}V${y - 1}`, label });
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
  const height = placeStates(chart.states, 2, rootHeight === 0 ? 2 : rootHeight + 10) + 2;

  const labelsWidth = routedTransitions.reduce(
    (max, { event }) => Math.max(max, labelWidth(event) + 20),
    0,
  );
  const tracks: (readonly [top: number, bottom: number])[][] = [];
  const lengthOf = (it: OutlineTransition) => Math.abs(exits.get(it)!.y - entries.get(it)!.y);
  for (const transition of routedTransitions.toSorted((a, b) => lengthOf(a) - lengthOf(b))) {
    const { from, to, event } = transition;
    const [exit, entry] = [exits.get(transition)!, entries.get(transition)!];
    const [top, bottom] = [Math.min(exit.y, entry.y), Math.max(exit.y, entry.y)];
    let track = tracks.findIndex((used) => used.every(([a, b]) => b < top || a > bottom));
    if (track < 0) track = tracks.push([]) - 1;
    tracks[track]!.push([top, bottom]);
    const x = columnWidth + labelsWidth + track * trackSpacing;
    const route = `M${exit.x} ${exit.y}H${x}V${entry.y}H${entry.x + 1}`;
    const label = [event, columnWidth + 12 + labelWidth(event) / 2, exit.y - 3] as const;
    arrows.push({ from, to, route, label });
  }
  return {
    width: columnWidth + labelsWidth + tracks.length * trackSpacing,
    height,
    states,
    arrows,
  };
}

/** Merges transitions that have the same source and target, and omits self-transitions. */
function mergeTransitions(transitions: readonly OutlineTransition[]): OutlineTransition[] {
  const eventsByEnds = new Map<string, Set<string>>();
  for (const transition of transitions) {
    const { from, to } = transition;
    const ends = JSON.stringify([from, to]);
    if (from !== to && to !== '')
      eventsByEnds.set(ends, (eventsByEnds.get(ends) ?? new Set()).add(labelOf(transition)));
  }
  return [...eventsByEnds].map(([ends, events]) => {
    const [from, to] = JSON.parse(ends) as [string, string];
    const text = [...events].join(', ');
    const event = text.length > labelLengthMax ? `${text.slice(0, labelLengthMax - 1)}…` : text;
    return { from, to, event };
  });
}

function labelOf({ event, delay, guard }: OutlineTransition): string {
  const trigger = delay === undefined ? event : `${event} ${delayText(delay)}`;
  return guard === undefined ? trigger : `${trigger} [${guard || '…'}]`;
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
  transitions: readonly OutlineTransition[],
): ReadonlySet<OutlineTransition> {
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

function labelWidth(text: string): number {
  return text.length * labelCharWidth;
}
