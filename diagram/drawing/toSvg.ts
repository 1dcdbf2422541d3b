/** Draws a statechart as SVG, in full or as an overview. */
import { type Chart, statesOf } from '../chart.js';
import { compactLayout } from './compactLayout.js';
import type { Drawing } from './drawing.js';
import { layeredLayout } from './layeredLayout.js';
import { rowLayout } from './rowLayout.js';
import { type SvgOptions, svgOf } from './svg.js';

/** A chart with more states than this gets the compact layout. */
const layeredStatesMax = 24;

export function layoutOf(chart: Chart): Promise<Drawing> {
  return statesOf(chart).length - 1 > layeredStatesMax
    ? compactLayout(chart)
    : layeredLayout(chart);
}

/**
 * Draws a chart in full: every state with its table, and every change of state as an arrow. Rejects
 * if the layout needs the optional peer dependency `elkjs` but `elkjs` is not installed.
 */
export async function toSvg(chart: Chart, options: SvgOptions = {}): Promise<string> {
  return svgOf(await layoutOf(chart), options.title ?? chart.name, options.theme);
}

/** Draws only the top-level states of a chart, in a row, with the transitions between them. */
export function toOverviewSvg(chart: Chart, options: SvgOptions = {}): string {
  return svgOf(rowLayout(chart), options.title ?? chart.name, options.theme);
}
