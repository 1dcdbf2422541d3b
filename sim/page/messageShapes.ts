/** Selects the messages to show in the diagram of a run, and draws them as arrows. */
import type { Arrow } from './arrows.js';
import type { Line } from './labelRoom.js';
import type { PageRun } from './pageRun.js';
import type { Scale } from './scale.js';
import { type LanePlaces, laneY } from './shapes.js';

/** Maximum number of messages drawn. */
const arrowsMax = 400;

export interface MessageShapes {
  readonly shapes: readonly string[];
  /** The segments of the arrows, which labels must avoid. */
  readonly lines: readonly Line[];
  /** The kinds of messages drawn, for the legend. */
  readonly kinds: ReadonlySet<string>;
  /** The number of significant messages omitted because of the limit. */
  readonly leftOut: number;
}

export function messageShapes(run: PageRun, scale: Scale, places: LanePlaces): MessageShapes {
  const told = run.arrows.filter(({ event, at, sentAt, isLost, about }) => {
    const isTold = run.events[event]!.says !== undefined || about === 'election';
    return scale.shows(sentAt, at) && (isTold || (isLost && about !== 'entries'));
  });
  const drawn = thinned(told).map((arrow) => [arrow, lineOf(arrow, scale, places)] as const);
  return {
    shapes: drawn.flatMap(([arrow, line]) => arrowShape(arrow, line)),
    lines: drawn.map(([, line]) => line),
    kinds: new Set(drawn.map(([arrow]) => kindOf(arrow))),
    leftOut: told.length - drawn.length,
  };
}

/**
 * Reduces the arrows to the limit. Drops those with entries first, since the logs show the same,
 * and then samples the rest evenly, so that their density stays proportional.
 */
function thinned(told: readonly Arrow[]): readonly Arrow[] {
  if (told.length <= arrowsMax) return told;
  const rest = told.filter(({ about }) => about !== 'entries');
  const part = Math.min(arrowsMax / rest.length, 1);
  return rest.filter((_, place) => Math.floor((place + 1) * part) > Math.floor(place * part));
}

function kindOf({ about, isLost }: Arrow): string {
  return isLost === true ? 'lost' : about;
}

function lineOf({ from, to, sentAt, at, isLost }: Arrow, scale: Scale, places: LanePlaces): Line {
  const down = to > from ? 1 : -1;
  const y1 = laneY(places, from) + 5 * down;
  // A lost message is a short stub that reaches no lane.
  const y2 =
    isLost === true
      ? Math.round(y1 + places.laneHeight * 0.34 * down)
      : laneY(places, to) - 5 * down;
  return { x1: scale.x(sentAt), y1, x2: scale.x(at), y2 };
}

function arrowShape(arrow: Arrow, { x1, y1, x2, y2 }: Line): string[] {
  const kind = kindOf(arrow);
  if (kind === 'lost') {
    const cross = `M${x2 - 3} ${y2 - 3}l6 6m0 -6l-6 6`;
    return [`<path class="arrow lost" d="M${x1} ${y1}L${x2} ${y2}${cross}"/>`];
  }
  const back = y2 > y1 ? -5 : 5;
  return [
    `<path class="arrow ${kind}" d="M${x1} ${y1}L${x2} ${y2}"/>`,
    `<path class="head ${kind}" d="M${x2} ${y2}l-2.6 ${back}h5.2z"/>`,
  ];
}
