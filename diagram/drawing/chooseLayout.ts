/**
 * Chooses a picture's layout and level of detail by the resulting size. The measure is the scale at
 * which a drawing fits on a screen.
 */
import { type Chart, statesOf } from '../chart.js';
import { oldVersionOf, showsChanges } from '../chartDiff.js';
import { compactLayout, thoroughEdgesMax } from './compactLayout.js';
import { contentOf, type Detail, type Direction, hasDetails } from './detail.js';
import { type Drawing, labelSize, readableScaleMin, screen, screenScale } from './drawing.js';
import { edgesOf } from './edges.js';
import { type ArrangeOptions, layeredLayout, shippedLayout } from './layeredLayout.js';
import { hasManyArrows, withSharedTargets } from './sharedTargets.js';

/** What a picture shows, and how it is arranged. */
export interface LayoutOptions {
  /** What is shown. Default: `auto`: `actions` if that fits on one screen, or else `events`. */
  readonly detail?: Detail | 'auto' | undefined;
  /** The layout's direction. Default: `auto`, which is the direction that fits a screen best. */
  readonly direction?: Direction | 'auto' | undefined;
  /**
   * Whether every change of state is an arrow (default false). Otherwise, in a chart of more than
   * 20 arrows, a state to which three or more states lead keeps one arrow, and the others become
   * rows in their source states.
   */
  readonly allArrows?: boolean | undefined;
}

/** The options that all attempts to lay out one chart share. */
type Style = Pick<ArrangeOptions, 'direction' | 'hasLabelsAtSource'>;

/** With more states than this, a chart is laid out only compactly, with and without tables. */
const layeredStatesMax = { withTables: 24, withoutTables: 40 } as const;
/** The arrows of a compact layout are harder to follow, so it must be smaller by this factor. */
const compactHandicap = 0.87;

/** Boxes and labels fill at most this share of a drawing. The rest is arrows and gaps. */
const densityMax = 0.3;

/**
 * Lays out a chart. Unless an option says otherwise, a chart of this package gets its shipped
 * layout, which has tables. Rejects if `elkjs` is needed but not installed.
 */
export async function chooseLayout(
  whole: Chart,
  { detail = 'auto', direction = 'auto', allArrows = false }: LayoutOptions,
): Promise<Drawing> {
  assertOneOf('detail', detail, ['auto', 'states', 'events', 'actions', 'full']);
  assertOneOf('direction', direction, ['auto', 'down', 'right']);
  const chart = allArrows ? whole : withSharedTargets(whole);
  const style: Style = {
    direction: direction === 'auto' ? undefined : direction,
    hasLabelsAtSource: hasManyArrows(whole),
  };
  const oldChart = oldVersionOf(chart);
  if (oldChart !== undefined) {
    const old = await chooseLayout(oldChart, { detail, direction, allArrows });
    return layoutLike(old, chart, detail === 'auto' ? 'actions' : detail, style);
  }
  const canBeShipped = (detail === 'auto' || detail === 'full') && direction !== 'right';
  const shipped = canBeShipped ? await shippedLayout(chart) : undefined;
  if (shipped !== undefined) return shipped;
  if (detail !== 'auto') return bestLayout(chart, detail, style);
  // The differences between two versions may lie in any detail.
  if (!hasDetails(chart) || showsChanges(statesOf(chart)))
    return bestLayout(chart, 'actions', style);
  if (screenShareOf(chart, 'actions') <= densityMax) {
    const drawing = await bestLayout(chart, 'actions', style);
    if (screenScale(drawing) >= readableScaleMin) return drawing;
  }
  const caption = 'Actions and notes are left out. The detail "actions" shows them.';
  return { ...(await bestLayout(chart, 'events', style)), caption };
}

/** Returns the share of a screen that the boxes and labels fill at the smallest readable scale. */
export function screenShareOf(chart: Chart, detail: Detail): number {
  const content = contentOf(chart, detail === 'full' ? 'actions' : detail);
  const sizes = [
    ...statesOf(chart).map((state) => content.cardOf(state)),
    ...edgesOf(chart).map((edge) => labelSize(content.labelOf(edge).flat())),
  ];
  const area = sizes.reduce((sum, { width, height }) => sum + width * height, 0);
  return (area * readableScaleMin ** 2) / (screen.width * screen.height);
}

function assertOneOf(option: string, value: string, choices: readonly string[]): void {
  if (!choices.includes(value))
    throw new RangeError(`${option}: ${value} is not one of ${choices.join(', ')}`);
}

function isLarge(chart: Chart, detail: Detail): boolean {
  const statesMax = layeredStatesMax[detail === 'full' ? 'withTables' : 'withoutTables'];
  return statesOf(chart).length - 1 > statesMax || edgesOf(chart).length > thoroughEdgesMax;
}

/** Lays out a chart of differences with the directions and order of the old version's drawing. */
function layoutLike(old: Drawing, chart: Chart, detail: Detail, style: Style): Promise<Drawing> {
  const content = detail === 'full' ? undefined : contentOf(chart, detail);
  const arrangement = old.arrangements?.get(chart.id) ?? style.direction;
  return old.isCompact || arrangement === 'rows' || isLarge(chart, detail)
    ? compactLayout(chart, { ...style, content, old })
    : layeredLayout(chart, true, { ...style, content, direction: arrangement, old });
}

/** Returns the first layout that fits a screen at natural size, or else the one that fits best. */
async function bestLayout(chart: Chart, detail: Detail, style: Style): Promise<Drawing> {
  const content = detail === 'full' ? undefined : contentOf(chart, detail);
  const directions: readonly Direction[] = style.direction ? [style.direction] : ['down', 'right'];
  let best: Drawing | undefined;
  for (const candidate of isLarge(chart, detail) ? [] : directions) {
    const drawing = await layeredLayout(chart, true, { ...style, content, direction: candidate });
    if (screenScale(drawing) >= 1) return drawing;
    if (best === undefined || screenScale(drawing) > screenScale(best)) best = drawing;
  }
  if (best !== undefined && screenScale(best) >= readableScaleMin) return best;
  // Tables make the boxes so unequal that a quick layout wastes much space.
  const effort = detail === 'full' && { effort: 'thorough' as const };
  const compact = await compactLayout(chart, { ...style, content, ...effort });
  if (best === undefined) return compact;
  return compactHandicap * screenScale(compact) > screenScale(best) ? compact : best;
}
