/** Selects the messages to show in the diagram of a run, and draws them as arrows. */
import type { Arrow } from './arrows.js';
import type { Segment } from './labelRoom.js';
import type { PageRun } from './pageRun.js';
import type { Scale } from './scale.js';
import { type LaneLayout, laneY } from './shapes.js';

/** Maximum number of messages drawn. */
const arrowsMax = 400;

export interface MessageShapes {
  readonly shapes: readonly string[];
  /** The segments of the arrows, which labels must avoid. */
  readonly lines: readonly Segment[];
  /** The kinds of messages drawn, for the legend. */
  readonly kinds: ReadonlySet<string>;
  /** The number of significant messages omitted because of the limit. */
  readonly leftOut: number;
}

export function messageShapes(run: PageRun, scale: Scale, layout: LaneLayout): MessageShapes {
  const significant = run.arrows.filter(({ event, at, sentAt, isLost, about }) => {
    const isSignificant = run.events[event]!.says !== undefined || about === 'election';
    return scale.shows(sentAt, at) && (isSignificant || (isLost && about !== 'entries'));
  });
  const drawn = downsample(significant).map(
    (arrow) => [arrow, segmentOf(arrow, scale, layout)] as const,
  );
  return {
    shapes: drawn.flatMap(([arrow, line]) => arrowShape(arrow, line)),
    lines: drawn.map(([, line]) => line),
    kinds: new Set(drawn.map(([arrow]) => kindOf(arrow))),
    leftOut: significant.length - drawn.length,
  };
}

/**
 * Reduces the arrows to the limit. Drops those with entries first, since the logs show the same,
 * and then samples the rest evenly, so that their density stays proportional.
 */
function downsample(significant: readonly Arrow[]): readonly Arrow[] {
  if (significant.length <= arrowsMax) return significant;
  const rest = significant.filter(({ about }) => about !== 'entries');
  const keptFraction = Math.min(arrowsMax / rest.length, 1);
  return rest.filter(
    (_, index) => Math.floor((index + 1) * keptFraction) > Math.floor(index * keptFraction),
  );
}

function kindOf({ about, isLost }: Arrow): string {
  return isLost === true ? 'lost' : about;
}

function segmentOf(
  { from, to, sentAt, at, isLost }: Arrow,
  scale: Scale,
  layout: LaneLayout,
): Segment {
  const direction = to > from ? 1 : -1;
  const y1 = laneY(layout, from) + 5 * direction;
  // A lost message is a short stub that reaches no lane.
  const y2 =
    isLost === true
      ? Math.round(y1 + layout.laneHeight * 0.34 * direction)
      : laneY(layout, to) - 5 * direction;
  return { x1: scale.x(sentAt), y1, x2: scale.x(at), y2 };
}

function arrowShape(arrow: Arrow, { x1, y1, x2, y2 }: Segment): string[] {
  const kind = kindOf(arrow);
  if (kind === 'lost') {
    const cross = `M${x2 - 3} ${y2 - 3}l6 6m0 -6l-6 6`;
    return [`<path class="arrow lost" d="M${x1} ${y1}L${x2} ${y2}${cross}"/>`];
  }
  const headOffset = y2 > y1 ? -5 : 5;
  return [
    `<path class="arrow ${kind}" d="M${x1} ${y1}L${x2} ${y2}"/>`,
    `<path class="head ${kind}" d="M${x2} ${y2}l-2.6 ${headOffset}h5.2z"/>`,
  ];
}
