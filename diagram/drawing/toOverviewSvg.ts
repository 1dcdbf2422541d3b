/** Draws the overview of a statechart as SVG. */
import type { Chart } from '../chart.js';
import { rowLayout } from './rowLayout.js';
import { type SvgOptions, svgOf } from './svg.js';

/** Draws only the top-level states of a chart, in a row, with the transitions between them. */
export function toOverviewSvg(chart: Chart, options: SvgOptions = {}): string {
  return svgOf(rowLayout(chart), options.title ?? chart.name, options.theme);
}
