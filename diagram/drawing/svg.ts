/**
 * Writes a drawing as SVG, with one element per line and numbers rounded to a tenth, so that the
 * same chart gives the same bytes.
 */

import { xmlText as escaped } from '../xmlText.js';
import {
  type Box,
  type Card,
  type Drawing,
  lineHeight,
  type PlacedEdge,
  type PlacedLine,
  type PlacedState,
  type Point,
  textFontSize,
} from './drawing.js';
import { styleOf, type Theme } from './theme.js';

const cornerRadius = 9;
const headLength = 9;
/** The corner radius of final states. A larger one would clip their text. */
const endRadius = 16;

/** The title and colours of a picture. */
export interface SvgOptions {
  /** The title for screen readers. Default: the name of the machine. */
  readonly title?: string;
  /** Default: `auto`, which follows the viewer's colour scheme. */
  readonly theme?: Theme;
}

/** Renders a drawing as a self-contained SVG, with no external font, script or image. */
export function svgOf(drawing: Drawing, title: string, theme: Theme = 'auto'): string {
  const [width, height] = [Math.ceil(drawing.width), Math.ceil(drawing.height)];
  const size = `viewBox="0 0 ${width} ${height}" width="${width}" height="${height}"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img">`,
    `<title>${escaped(title)}</title>`,
    `<style>\n${styleOf(theme)}\n</style>`,
    `<rect class="paper" width="${width}" height="${height}" rx="8"/>`,
    ...drawing.states.flatMap(svgOfState),
    ...drawing.edges.flatMap(svgOfLine),
    ...drawing.dots.map(
      ({ x, y }) => `<circle class="dot" cx="${rounded(x)}" cy="${rounded(y)}" r="5"/>`,
    ),
    ...drawing.edges.flatMap(svgOfLabel),
    ...drawing.states.filter(isAround).flatMap(svgOfHead),
    '</svg>',
    '',
  ].join('\n');
}

/** Whether a state has children. Its card is then a header above them. */
function isAround({ kind }: PlacedState): boolean {
  return kind === 'around';
}

/** Draws the header on a translucent background, over the edges that enter the state. */
function svgOfHead({ box, card }: PlacedState): readonly string[] {
  const { x, y, width } = box;
  const glass = { x: x + 1, y: y + 1, width: width - 2, height: card.height - 1, rx: 7 };
  return [
    `<rect class="glass" ${placing(glass)}/>`,
    ...svgOfTable(box, card),
    ...svgOfTexts(box, card),
  ];
}

function svgOfTexts({ x, y }: Point, { texts }: Card): readonly string[] {
  return texts.map((text) => svgOfText({ ...text, x: x + text.x, y: y + text.y }));
}

function svgOfState(placed: PlacedState): readonly string[] {
  const { state, kind, isRegion = false, box, card } = placed;
  const { x, y, width, height } = box;
  const radius = kind === 'end' ? Math.min(height / 2, endRadius) : 8;
  const look = [kind, ...(isRegion ? ['region'] : []), ...(state.isActive ? ['active'] : [])];
  const frame = `<rect class="${look.join(' ')}" ${placing({ x, y, width, height, rx: radius })}/>`;
  return isAround(placed) ? [frame] : [frame, ...svgOfTable(box, card), ...svgOfTexts(box, card)];
}

/** Draws the background of a table: the highlights of untaken rows, and the rulers. */
function svgOfTable({ x, y, width }: Box, { neverTaken, rulers }: Card): readonly string[] {
  return [
    ...neverTaken.map(
      ([top, high]) =>
        `<rect class="gap" ${placing({ x: x + 1, y: y + top, width: width - 2, height: high })}/>`,
    ),
    ...rulers.map((below) => {
      const ends = [x + 1, x + width - 1].map((end) => pointOf({ x: end, y: y + below }));
      return `<path class="ruler" d="M${ends.join('L')}"/>`;
    }),
  ];
}

function svgOfLine({ route, isMain, isNeverTaken }: PlacedEdge): readonly string[] {
  const main = (isMain ? ' main' : '') + (isNeverTaken ? ' untaken' : '');
  const tip = route.at(-1)!;
  const before = towards(tip, route.at(-2)!, headLength);
  const across = { x: (before.y - tip.y) / 2.4, y: (tip.x - before.x) / 2.4 };
  const head = [
    tip,
    { x: before.x + across.x, y: before.y + across.y },
    { x: before.x - across.x, y: before.y - across.y },
  ];
  const line = [...route.slice(0, -1), towards(tip, before, headLength - 2)];
  return [
    `<path class="edge${main}" d="${pathOf(line)}"/>`,
    `<path class="head${main}" d="M${head.map(pointOf).join('L')}Z"/>`,
  ];
}

function svgOfLabel({ lines, label, isMain }: PlacedEdge): readonly string[] {
  const x = label.x + label.width / 2;
  const texts = lines.map((line, i) => {
    const y = label.y + i * lineHeight + 12.5;
    return svgOfText({ line, x, y, fontSize: textFontSize, anchor: 'middle' });
  });
  return texts.length === 0 ? [] : [`<g class="label${isMain ? ' main' : ''}">`, ...texts, '</g>'];
}

function svgOfText({ line, x, y, fontSize, anchor }: PlacedLine): string {
  const spans = line.map(({ text, tone }) => `<tspan class="${tone}">${escaped(text)}</tspan>`);
  const middle = anchor === 'middle' ? ' text-anchor="middle"' : '';
  return `<text ${placing({ x, y })} font-size="${fontSize}"${middle}>${spans.join(' ')}</text>`;
}

/** Formats numeric attributes. */
function placing(numbers: Readonly<Record<string, number>>): string {
  return Object.entries(numbers)
    .map(([name, value]) => `${name}="${rounded(value)}"`)
    .join(' ');
}

/** Returns the path data for a route, with rounded corners. */
function pathOf(route: readonly Point[]): string {
  const steps = route.slice(1, -1).map((corner, i) => {
    const radius = Math.min(cornerRadius, half(route[i]!, corner), half(corner, route[i + 2]!));
    const [start, end] = [
      towards(corner, route[i]!, radius),
      towards(corner, route[i + 2]!, radius),
    ];
    return `L${pointOf(start)}Q${pointOf(corner)} ${pointOf(end)}`;
  });
  return `M${pointOf(route[0]!)}${steps.join('')}L${pointOf(route.at(-1)!)}`;
}

function half(a: Point, b: Point): number {
  return Math.hypot(b.x - a.x, b.y - a.y) / 2;
}

/** Returns the point at `distance` from `from`, in the direction of `to`. */
function towards(from: Point, to: Point, distance: number): Point {
  const whole = Math.hypot(to.x - from.x, to.y - from.y);
  const part = whole === 0 ? 0 : distance / whole;
  return { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
}

function pointOf({ x, y }: Point): string {
  return `${rounded(x)} ${rounded(y)}`;
}

function rounded(value: number): string {
  return String(Math.round(value * 10) / 10);
}
