/** Draws a statechart as SVG, in full or as an overview. */

import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { Chart } from '../chart.js';
import { chooseLayout, type LayoutOptions } from './chooseLayout.js';
import type { Drawing } from './drawing.js';
import { rowLayout } from './rowLayout.js';
import { type SvgOptions, svgOf } from './svg.js';

/** The title, colours, level of detail and direction of a picture. */
export interface PictureOptions extends SvgOptions, LayoutOptions {}

/** Lays out a chart with a table in each state. */
export function layoutOf(chart: Chart): Promise<Drawing> {
  return chooseLayout(chart, { detail: 'full' });
}

const knownSvgOptions: KnownOptions<SvgOptions> = { title: true, theme: true };

export const knownPictureOptions: KnownOptions<PictureOptions> = {
  ...knownSvgOptions,
  detail: true,
  direction: true,
  allArrows: true,
};

/**
 * Draws every state of a chart, and every change of state as an arrow or, in a large chart, as a
 * row of its source. By default, actions are left out if the picture would not fit on one screen
 * with them. Rejects if the layout needs `elkjs`, and that dependency is missing.
 *
 * @example
 * ```ts
 * import { writeFileSync } from 'node:fs';
 * import { chartOf, toHtml, toSvg, withActive, withCoverage } from 'raftchart/diagram';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * writeFileSync('order.svg', await toSvg(withActive(chartOf(order), ['paid'])));
 * const counted = withCoverage(chartOf(order), { 'open: pay line 1': 3 });
 * writeFileSync('order.html', await toHtml(counted));
 * ```
 */
export async function toSvg(chart: Chart, options: PictureOptions = {}): Promise<string> {
  assertKnownOptions('toSvg', options, knownPictureOptions);
  return svgOf(await chooseLayout(chart, options), options.title ?? chart.name, options.theme);
}

/** Draws only the top-level states of a chart, in a row, with the transitions between them. */
export function toOverviewSvg(chart: Chart, options: SvgOptions = {}): string {
  assertKnownOptions('toOverviewSvg', options, knownSvgOptions);
  return svgOf(rowLayout(chart), options.title ?? chart.name, options.theme);
}
