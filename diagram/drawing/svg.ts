/** Writes a drawing as SVG. Numbers are rounded to one decimal, so the output is reproducible. */

import { type Chart, statesOf } from '../chart.js';
import { showsChanges } from '../chartDiff.js';
import { historySymbols, takenCountText } from '../descriptions.js';
import { escapeXml as escapeText } from '../escaping.js';
import {
  type Box,
  type Card,
  type Drawing,
  historyCircleOffset,
  lineHeight,
  type PlacedEdge,
  type PlacedLine,
  type PlacedRow,
  type PlacedState,
  type Point,
  textFontSize,
} from './drawing.js';
import { rowSourceText } from './stateBoxLayout.js';
import { charactersWidth } from './textLayout.js';
import { styleOf, type Theme } from './theme.js';

const cornerRadius = 9;
const labelPadding = 2.5;
const arrowheadLength = 9;
/** The corner radius of final states. A larger radius would clip their text. */
const finalStateRadius = 16;

/** The title and colours of a picture. */
export interface SvgOptions {
  /** The title for screen readers. Default: the name of the machine. */
  readonly title?: string;
  /** The colours. Default: `auto`, which follows the viewer's colour scheme. */
  readonly theme?: Theme;
}

/**
 * Renders a drawing as a self-contained SVG, with no external font, script or image. If
 * `indexedChart` is given, each box gets the index of its state in that chart, and each row
 * those of its targets, so that a script can look the states up.
 */
export function svgOf(
  drawing: Drawing,
  title: string,
  theme: Theme = 'auto',
  indexedChart?: Chart,
): string {
  const indexes = new Map((indexedChart ? statesOf(indexedChart) : []).map(({ id }, i) => [id, i]));
  const indexOf = ({ state }: PlacedState) => indexes.get(state.id);
  const { caption = '' } = drawing;
  const captionWidth = caption === '' ? 0 : charactersWidth(caption.length + 4, textFontSize);
  const width = Math.ceil(Math.max(drawing.width, captionWidth));
  const height = Math.ceil(drawing.height + (caption === '' ? 0 : lineHeight));
  const size = `viewBox="0 0 ${width} ${height}" width="${width}" height="${height}"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img">`,
    `<title>${escapeText(title)}</title>`,
    `<style>\n${styleOf(theme, showsChanges(drawing.states.map(({ state }) => state)))}\n</style>`,
    `<rect class="paper" width="${width}" height="${height}" rx="8"/>`,
    ...drawing.states.flatMap((placed) => svgOfState(placed, indexOf(placed))),
    ...drawing.edges.flatMap(svgOfEdge),
    ...drawing.dots.map(
      ({ x, y }) => `<circle class="dot" cx="${formatNumber(x)}" cy="${formatNumber(y)}" r="5"/>`,
    ),
    ...drawing.edges.flatMap(svgOfLabel),
    ...drawing.states.filter(hasChildren).flatMap((placed) => svgOfHeader(placed, indexOf(placed))),
    ...drawing.states.flatMap(svgOfInstances),
    ...(indexedChart ? drawing.states.flatMap((placed) => svgOfLinks(placed, indexes)) : []),
    ...(caption === '' ? [] : [svgOfCaption(caption, height)]),
    '</svg>',
    '',
  ].join('\n');
}

function svgOfCaption(text: string, bottom: number): string {
  const position = { x: charactersWidth(2, textFontSize), y: bottom - 9, anchor: 'start' } as const;
  return svgOfText({ line: [{ text, tone: 'hint' }], fontSize: textFontSize, ...position });
}

/** Whether a state has children. If so, its name and transition table form a header above them. */
function hasChildren({ kind }: PlacedState): boolean {
  return kind === 'around';
}

/** Draws a compound state's header. Its translucent background dims edges that pass under it. */
function svgOfHeader({ box, card }: PlacedState, index: number | undefined): readonly string[] {
  const { x, y, width } = box;
  const backgroundRect = { x: x + 1, y: y + 1, width: width - 2, height: card.height - 1, rx: 7 };
  return [
    `<rect class="glass" ${numericAttributes({ ...backgroundRect, ...indexAttribute(index) })}/>`,
    ...svgOfTable(box, card),
    ...svgOfTexts(box, card),
  ];
}

function svgOfTexts({ x, y }: Point, { texts }: Card): readonly string[] {
  return texts.map((text) => svgOfText({ ...text, x: x + text.x, y: y + text.y }));
}

function indexAttribute(index: number | undefined): Readonly<Record<string, number>> {
  return index === undefined ? {} : { 'data-state': index };
}

/** Draws a state's instance count on its top right corner. The layout reserves no room for it. */
function svgOfInstances({ state: { instances }, kind, box }: PlacedState): readonly string[] {
  if (instances === undefined || instances === 0 || kind === 'connector') return [];
  const text = takenCountText(instances);
  const width = charactersWidth(text.length, textFontSize) + 12;
  const [x, y] = [box.x + box.width - width + 6, box.y - 8];
  const position = numericAttributes({ x: x + width / 2, y: y + 13, 'font-size': textFontSize });
  return [
    `<rect class="badge" ${numericAttributes({ x, y, width, height: 18, rx: 9 })}/>`,
    `<text class="count" ${position} text-anchor="middle">${text}</text>`,
  ];
}

function svgOfState(placed: PlacedState, index: number | undefined): readonly string[] {
  const { state, kind, isRegion = false, box, card } = placed;
  const { x, y, width, height } = box;
  const radius = kind === 'end' ? Math.min(height / 2, finalStateRadius) : 8;
  const classes = [
    kind,
    ...(isRegion || state.isInvoked ? ['region'] : []),
    ...(state.isActive ? ['active'] : []),
    ...(state.change === undefined || kind === 'connector' ? [] : [state.change]),
    ...(index === undefined ? [] : ['frame']),
  ];
  const header = index !== undefined && hasChildren(placed) && { 'data-header': card.height };
  const geometry = numericAttributes({
    x,
    y,
    width,
    height,
    rx: radius,
    ...indexAttribute(index),
    ...header,
  });
  const frame = `<rect class="${classes.join(' ')}" ${geometry}/>`;
  return hasChildren(placed)
    ? [frame]
    : [frame, ...svgOfHistory(placed), ...svgOfTable(box, card), ...svgOfTexts(box, card)];
}

/** Draws the circle around a history state's H, because many fonts lack the character Ⓗ. */
function svgOfHistory({ state: { history }, kind, box }: PlacedState): readonly string[] {
  if (history === undefined || kind !== 'end') return [];
  const circle = numericAttributes({
    cx: box.x + historyCircleOffset,
    cy: box.y + historyCircleOffset,
    r: 12.5,
  });
  return [`<circle class="state" ${circle} aria-label="${historySymbols[history]}"/>`];
}

/**
 * Covers each row that has a target, and the line that counts the sources of a shared target, with
 * an invisible box, which a page makes clickable.
 */
function svgOfLinks(
  { state, box, card }: PlacedState,
  indexes: ReadonlyMap<string, number>,
): readonly string[] {
  const link = (band: Band, data: string) =>
    `<rect class="link" ${rowAttributes(box, band)} ${data}/>`;
  const sources = rowSourceText(state);
  return [
    ...card.texts
      .filter(({ line }) => sources !== undefined && line[0]?.text === sources)
      .map(({ y }) =>
        link({ top: y - 13, height: lineHeight }, `data-sources-of="${indexes.get(state.id)}"`),
      ),
    ...card.rows
      .filter(({ targets }) => targets.length > 0)
      .map((row) =>
        link(row, `data-targets="${row.targets.map((id) => indexes.get(id)).join(' ')}"`),
      ),
  ];
}

type Band = Pick<PlacedRow, 'top' | 'height'>;

function rowAttributes({ x, y, width }: Box, { top, height }: Band): string {
  return numericAttributes({ x: x + 1, y: y + top, width: width - 2, height });
}

/** Draws a table's separator lines, and highlights the rows that changed or were never taken. */
function svgOfTable(box: Box, { rows, rulers }: Card): readonly string[] {
  const { x, y, width } = box;
  return [
    ...rows
      .filter(({ isNeverTaken, change }) => isNeverTaken || change !== undefined)
      .map(
        (row) =>
          `<rect class="gap${row.change ? ` ${row.change}` : ''}" ${rowAttributes(box, row)}/>`,
      ),
    ...rulers.map((offsetY) => {
      const ends = [x + 1, x + width - 1].map((end) => formatPoint({ x: end, y: y + offsetY }));
      return `<path class="ruler" d="M${ends.join('L')}"/>`;
    }),
  ];
}

function svgOfEdge({ route, isNeverTaken, change }: PlacedEdge): readonly string[] {
  const modifiers = (isNeverTaken ? ' untaken' : '') + (change ? ` ${change}` : '');
  const tip = route.at(-1)!;
  const base = pointTowards(tip, route.at(-2)!, arrowheadLength);
  const halfWidthOffset = { x: (base.y - tip.y) / 2.4, y: (tip.x - base.x) / 2.4 };
  const arrowhead = [
    tip,
    { x: base.x + halfWidthOffset.x, y: base.y + halfWidthOffset.y },
    { x: base.x - halfWidthOffset.x, y: base.y - halfWidthOffset.y },
  ];
  const line = [...route.slice(0, -1), pointTowards(tip, base, arrowheadLength - 2)];
  return [
    `<path class="edge${modifiers}" d="${pathOf(line)}"/>`,
    `<path class="head${modifiers}" d="M${arrowhead.map(formatPoint).join('L')}Z"/>`,
  ];
}

/** Draws a label in a frame that lies on its arrow, or is tied to it by a short line. */
function svgOfLabel(edge: PlacedEdge): readonly string[] {
  const { lines, dividers = [], label, route, change } = edge;
  if (lines.length === 0) return [];
  const x = label.x + label.width / 2;
  const texts = lines.map((line, i) => {
    const y = label.y + i * lineHeight + 12.5;
    return svgOfText({ line, x, y, fontSize: textFontSize, anchor: 'middle' });
  });
  const frame = { ...label, x: label.x - labelPadding, width: label.width + 2 * labelPadding };
  const [start, end] = tieOf(frame, route);
  const tie = [
    `<path class="tie" d="M${formatPoint(start)}L${formatPoint(end)}"/>`,
    `<circle class="knot" ${numericAttributes({ cx: end.x, cy: end.y, r: 2.5 })}/>`,
  ];
  return [
    `<g class="label${change ? ` ${change}` : ''}">`,
    `<rect class="tag" ${numericAttributes({ ...frame, rx: 4 })}/>`,
    ...(halfDistance(start, end) > 0 ? tie : []),
    ...dividers.map((index) => {
      const y = label.y + index * lineHeight;
      const ends = [frame.x, frame.x + frame.width].map((side) => formatPoint({ x: side, y }));
      return `<path class="tag" d="M${ends.join('L')}"/>`;
    }),
    ...texts,
    '</g>',
  ];
}

/** Returns the nearest points of a box and of a route whose segments are parallel to the axes. */
function tieOf(box: Box, route: readonly Point[]): readonly [Point, Point] {
  const between = (value: number, a: number, b: number) =>
    Math.max(Math.min(a, b), Math.min(Math.max(a, b), value));
  const clamp = ({ x, y }: Point, a: Point, b: Point) => ({
    x: between(x, a.x, b.x),
    y: between(y, a.y, b.y),
  });
  const corner = { x: box.x + box.width, y: box.y + box.height };
  const centre = { x: box.x + box.width / 2, y: box.y + box.height / 2 };
  return route
    .slice(1)
    .map((end, i) => clamp(centre, route[i]!, end))
    .sort((a, b) => halfDistance(a, centre) - halfDistance(b, centre))
    .map((point) => [clamp(point, box, corner), point] as const)
    .reduce((a, b) => (halfDistance(b[0], b[1]) < halfDistance(a[0], a[1]) ? b : a));
}

function svgOfText({ line, x, y, fontSize, anchor }: PlacedLine): string {
  const spans = line.map(({ text, tone }) => `<tspan class="${tone}">${escapeText(text)}</tspan>`);
  const anchorAttribute = anchor === 'middle' ? ' text-anchor="middle"' : '';
  return (
    `<text ${numericAttributes({ x, y })} ` +
    `font-size="${fontSize}"${anchorAttribute}>${spans.join(' ')}</text>`
  );
}

/** Formats numbers as SVG attributes, such as `x="1.5" y="2"`. */
function numericAttributes(numbers: Readonly<Record<string, number>>): string {
  return Object.entries(numbers)
    .map(([name, value]) => `${name}="${formatNumber(value)}"`)
    .join(' ');
}

/** Returns the path data for a route, with rounded corners. */
function pathOf(route: readonly Point[]): string {
  const steps = route.slice(1, -1).map((corner, i) => {
    const radius = Math.min(
      cornerRadius,
      halfDistance(route[i]!, corner),
      halfDistance(corner, route[i + 2]!),
    );
    const [start, end] = [
      pointTowards(corner, route[i]!, radius),
      pointTowards(corner, route[i + 2]!, radius),
    ];
    return `L${formatPoint(start)}Q${formatPoint(corner)} ${formatPoint(end)}`;
  });
  return `M${formatPoint(route[0]!)}${steps.join('')}L${formatPoint(route.at(-1)!)}`;
}

function halfDistance(a: Point, b: Point): number {
  return Math.hypot(b.x - a.x, b.y - a.y) / 2;
}

function pointTowards(from: Point, to: Point, distance: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const fraction = length === 0 ? 0 : distance / length;
  return { x: from.x + (to.x - from.x) * fraction, y: from.y + (to.y - from.y) * fraction };
}

function formatPoint({ x, y }: Point): string {
  return `${formatNumber(x)} ${formatNumber(y)}`;
}

function formatNumber(value: number): string {
  return String(Math.round(value * 10) / 10);
}
