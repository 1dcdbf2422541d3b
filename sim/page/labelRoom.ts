/** Positions labels in the diagram of a run so that no message arrow crosses them. */

/** A line segment, in px. */
export interface Line {
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
}

/** The preferred position and the size of a label, in px. */
export interface LabelPlace {
  readonly x: number;
  readonly width: number;
  readonly top: number;
  readonly bottom: number;
}

/** The maximum shift of a label, and its minimum distance from a line, in px. */
const farthest = 90;
const nearest = 4;

/**
 * Returns the first x from the preferred one where no line crosses the label, or else the preferred
 * x.
 */
export function labelRoom(lines: readonly Line[], { x, width, top, bottom }: LabelPlace): number {
  const taken = lines.flatMap((line) => spanWithin(line, top, bottom)).sort((a, b) => a[0] - b[0]);
  let free = x;
  for (const [from, to] of taken) {
    if (from - nearest < free + width && to + nearest > free) free = to + nearest;
  }
  return free - x > farthest ? x : Math.round(free * 10) / 10;
}

/** Returns the x range in which a line crosses a horizontal strip; empty if it does not. */
function spanWithin({ x1, y1, x2, y2 }: Line, top: number, bottom: number): [number, number][] {
  const [upper, lower] = [Math.max(Math.min(y1, y2), top), Math.min(Math.max(y1, y2), bottom)];
  if (upper > lower) return [];
  const at = (y: number) => (y1 === y2 ? x2 : x1 + ((y - y1) / (y2 - y1)) * (x2 - x1));
  const [one, other] = [at(upper), at(lower)];
  return [[Math.min(one, other), Math.max(one, other)]];
}
