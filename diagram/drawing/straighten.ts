/** Removes small kinks from edge routes. */
import type { Box, Point } from './drawing.js';

/** The longest sideways segment that counts as a kink. */
const kinkMax = 16;
/** The minimum distance between the end of an edge and a corner of its state. */
const cornerClearance = 10;

/** The boxes at both ends of a route, and its label, which the route must not cross. */
interface RouteContext {
  readonly from: Box;
  readonly to: Box;
  readonly label: Box;
}

/**
 * Removes a kink at either end of a route. ELK often puts a port a few pixels beside the line that
 * leads to it, and a straight line reads better.
 */
export function straightenRoute(
  route: readonly Point[],
  { from, to, label }: RouteContext,
): readonly Point[] {
  const fromStart = withoutFirstKink(route, from, label);
  return withoutFirstKink(fromStart.toReversed(), to, label).toReversed();
}

/** Aligns a short first segment with a longer third one, if the route still starts at its state. */
function withoutFirstKink(route: readonly Point[], box: Box, label: Box): readonly Point[] {
  const [start, first, second, next] = route;
  if (start === undefined || first === undefined || second === undefined || next === undefined) {
    return route;
  }
  const isSidestep =
    start.x === first.x &&
    first.y === second.y &&
    second.x === next.x &&
    Math.abs(second.x - first.x) <= kinkMax &&
    Math.abs(first.y - start.y) < Math.abs(next.y - second.y);
  const isAtState =
    second.x > box.x + cornerClearance && second.x < box.x + box.width - cornerClearance;
  const isInLabel = second.x > label.x && second.x < label.x + label.width;
  if (!isSidestep || !isAtState || isInLabel) return route;
  return [{ x: second.x, y: start.y }, ...route.slice(3)];
}
