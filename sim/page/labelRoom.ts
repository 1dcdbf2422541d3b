/** Positions labels in the diagram of a run so that no message arrow crosses them. */

/** A line segment, in px. */
export interface Segment {
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
}

/** The preferred position and the size of a label, in px. */
export interface LabelBox {
  readonly x: number;
  readonly width: number;
  readonly top: number;
  readonly bottom: number;
}

/** The maximum shift of a label, and its minimum distance from a line, in px. */
const shiftMaxPx = 90;
const clearancePx = 4;

/**
 * Returns the first x from the preferred one where no line crosses the label, or else the preferred
 * x.
 */
export function freeLabelX(lines: readonly Segment[], { x, width, top, bottom }: LabelBox): number {
  const blocked = lines
    .flatMap((line) => spanWithin(line, top, bottom))
    .sort((a, b) => a[0] - b[0]);
  let freeX = x;
  for (const [from, to] of blocked) {
    if (from - clearancePx < freeX + width && to + clearancePx > freeX) freeX = to + clearancePx;
  }
  return freeX - x > shiftMaxPx ? x : Math.round(freeX * 10) / 10;
}

/** Returns the x range in which a line crosses a horizontal strip; empty if it does not. */
function spanWithin({ x1, y1, x2, y2 }: Segment, top: number, bottom: number): [number, number][] {
  const [upper, lower] = [Math.max(Math.min(y1, y2), top), Math.min(Math.max(y1, y2), bottom)];
  if (upper > lower) return [];
  const xAt = (y: number) => (y1 === y2 ? x2 : x1 + ((y - y1) / (y2 - y1)) * (x2 - x1));
  const [upperX, lowerX] = [xAt(upper), xAt(lower)];
  return [[Math.min(upperX, lowerX), Math.max(upperX, lowerX)]];
}
