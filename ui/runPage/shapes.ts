/** Draws and labels the parts of a run's SVG: axis, messages, lanes, faults and operations. */

import { maxOf } from '../../machines/basics/arrays.js';
import type { Arrow, Lane, OperationBar, PageRun, RoleSpan } from './runViewModel.js';
import { escapeXml, textWidth, wrapText } from './svgText.js';

const tickSpacingPx = 110;

/** Maps virtual time to x coordinates. */
export class Scale {
  /** The time range, in virtual ms. */
  readonly from: number;
  readonly to: number;
  /** The x range, in px. */
  readonly left: number;
  readonly right: number;

  constructor({ from, to, left, right }: Pick<Scale, 'from' | 'to' | 'left' | 'right'>) {
    this.from = from;
    this.to = to;
    this.left = left;
    this.right = right;
  }

  /** Returns the x of a time, rounded to 0.1 px and clamped to the range. */
  x(ms: number): number {
    const clamped = Math.min(Math.max(ms, this.from), this.to);
    const fraction = (clamped - this.from) / (this.to - this.from);
    return Math.round((this.left + fraction * (this.right - this.left)) * 10) / 10;
  }

  /** Whether any part of the time range from `from` to `to` lies within the displayed range. */
  shows(from: number, to: number): boolean {
    return to >= this.from && from <= this.to;
  }

  /** Returns the ticks of the axis, at round times. */
  ticks(): { readonly x: number; readonly label: string }[] {
    const step = roundUpStep(((this.to - this.from) * tickSpacingPx) / (this.right - this.left));
    const ticks: { x: number; label: string }[] = [];
    for (let ms = Math.ceil(this.from / step) * step; ms <= this.to; ms += step) {
      ticks.push({ x: this.x(ms), label: `${Math.round(ms * 1_000) / 1_000} ms` });
    }
    return ticks;
  }
}

/** Rounds a tick interval up to the next value in the series 1, 2, 5, 10, 20, ... */
function roundUpStep(minimum: number): number {
  let unit = 0.001;
  while (unit * 10 < minimum) unit *= 10;
  return unit * ([1, 2, 5].find((factor) => unit * factor >= minimum) ?? 10);
}

export interface LineSegment {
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

/** How far a label may shift to avoid lines, and its minimum distance from a line. */
const shiftMaxPx = 90;
const clearancePx = 4;

/**
 * Returns an x at which the label crosses no line, searching up to `shiftMaxPx` to the right of the
 * preferred x. Falls back to the preferred x.
 */
export function freeLabelX(
  lines: readonly LineSegment[],
  { x, width, top, bottom }: LabelBox,
): number {
  const blockedRanges = lines
    .flatMap((line) => xRangeInStrip(line, top, bottom))
    .sort((a, b) => a[0] - b[0]);
  let freeX = x;
  for (const [from, to] of blockedRanges) {
    if (from - clearancePx < freeX + width && to + clearancePx > freeX) freeX = to + clearancePx;
  }
  return freeX - x > shiftMaxPx ? x : Math.round(freeX * 10) / 10;
}

/** Returns the x range in which a line crosses a horizontal strip; empty if it does not. */
function xRangeInStrip(
  { x1, y1, x2, y2 }: LineSegment,
  top: number,
  bottom: number,
): [number, number][] {
  const [upper, lower] = [Math.max(Math.min(y1, y2), top), Math.min(Math.max(y1, y2), bottom)];
  if (upper > lower) return [];
  const xAt = (y: number) => (y1 === y2 ? x2 : x1 + ((y - y1) / (y2 - y1)) * (x2 - x1));
  const [upperX, lowerX] = [xAt(upper), xAt(lower)];
  return [[Math.min(upperX, lowerX), Math.max(upperX, lowerX)]];
}

/** The horizontal extent of the heading, in px. */
export interface HeadlineBounds {
  readonly left: number;
  readonly right: number;
}

const lineHeight = 18;
/** The line limit for a violation's detail, which may contain user values of any length. */
const detailLinesMax = 2;

export function runSummary({ violation, seed, endMs }: PageRun): string {
  const verdict = violation === undefined ? 'All invariants held' : `Violated: ${violation.law}`;
  return `${verdict}; seed ${seed}, ${Math.round(endMs)} virtual ms`;
}

/** Draws the run's verdict. For a violation, also draws the invariant and what went wrong. */
export function headline(run: PageRun, { left, right }: HeadlineBounds) {
  const { violation } = run;
  const textLine = (kind: string, line: string, row: number) =>
    `<text class="${kind}" x="${left}" y="${30 + (row + 1) * lineHeight}">` +
    `${escapeXml(line)}</text>`;
  if (violation === undefined) {
    const summary = escapeXml(runSummary(run));
    const title = `<text class="title held" x="${left}" y="28">${summary}</text>`;
    return { shapes: [title], bottom: 36 };
  }
  const verdict = `${violation.law} is violated`;
  const sentence = wrapText(violation.sentence, right - left);
  const detail = truncateLines(wrapText(violationDetail(violation), right - left));
  return {
    shapes: [
      `<text class="title broken" x="${left}" y="28">${escapeXml(verdict)}</text>`,
      ...sentence.map((line, row) => textLine('sentence', line, row)),
      ...detail.map((line, row) => textLine('said broken', line, sentence.length + row)),
    ],
    bottom: 36 + (sentence.length + detail.length) * lineHeight,
  };
}

function violationDetail({ at, server, detail }: NonNullable<PageRun['violation']>): string {
  return `At ${Math.round(at * 10) / 10} ms ${server}: ${detail}`;
}

function truncateLines(lines: readonly string[]): readonly string[] {
  if (lines.length <= detailLinesMax) return lines;
  return [...lines.slice(0, detailLinesMax - 1), `${lines[detailLinesMax - 1]} ...`];
}

/** Draws the legend of roles, logs and the given kinds of messages, in one row. */
export function legend(kinds: ReadonlySet<string>, { left }: HeadlineBounds, y: number): string[] {
  const roles = ['follower', 'preCandidate', 'candidate', 'leader'];
  const entries: (readonly [said: string, sign: (x: number) => string])[] = [
    ...roles.map((role) => {
      return [role, (x: number) => `<path class="role ${role}" d="M${x} ${y - 4}h16"/>`] as const;
    }),
    ['log', (x) => `<rect class="log" x="${x}" y="${y - 10}" width="16" height="11"/>`],
    ['committed', (x) => `<rect class="committed" x="${x}" y="${y - 10}" width="16" height="11"/>`],
    ...(['election', 'entries', 'snapshot', 'lost'] as const)
      .filter((kind) => kinds.has(kind))
      .map((kind) => [kind, (x: number) => messageSymbol(kind, x, y - 4)] as const),
  ];
  let x = left;
  return entries.flatMap(([label, drawSymbol]) => {
    const shapes = [drawSymbol(x), `<text class="small" x="${x + 21}" y="${y}">${label}</text>`];
    x = Math.round(x + 21 + textWidth(label) + 14);
    return shapes;
  });
}

function messageSymbol(kind: string, x: number, y: number): string {
  const line = `<path class="arrow ${kind}" d="M${x} ${y}h13`;
  if (kind === 'lost') return `${line}m-3 -3l6 6m0 -6l-6 6"/>`;
  return `${line}"/><path class="head ${kind}" d="M${x + 16} ${y}l-5 -2.6v5.2z"/>`;
}

const arrowsMax = 400;

export interface MessageShapes {
  readonly shapes: readonly string[];
  /** The segments of the arrows, which labels must avoid. */
  readonly lines: readonly LineSegment[];
  /** The kinds of messages drawn, for the legend. */
  readonly kinds: ReadonlySet<string>;
  /** The number of messages that were left out only to stay within `arrowsMax`. */
  readonly leftOut: number;
}

export function messageShapes(run: PageRun, scale: Scale, layout: LaneLayout): MessageShapes {
  const significantArrows = run.arrows.filter(({ event, at, sentAt, isLost, about }) => {
    const isSignificant = run.events[event]!.summary !== undefined || about === 'election';
    return scale.shows(sentAt, at) && (isSignificant || (isLost && about !== 'entries'));
  });
  const drawnArrows = downsample(significantArrows).map(
    (arrow) => [arrow, segmentOf(arrow, scale, layout)] as const,
  );
  return {
    shapes: drawnArrows.flatMap(([arrow, line]) => arrowShape(arrow, line)),
    lines: drawnArrows.map(([, line]) => line),
    kinds: new Set(drawnArrows.map(([arrow]) => kindOf(arrow))),
    leftOut: significantArrows.length - drawnArrows.length,
  };
}

/**
 * Reduces the number of arrows to `arrowsMax`. First drops messages that carry entries, since the
 * drawn logs show the same information. Then samples the rest evenly, to keep their density.
 */
function downsample(significantArrows: readonly Arrow[]): readonly Arrow[] {
  if (significantArrows.length <= arrowsMax) return significantArrows;
  const rest = significantArrows.filter(({ about }) => about !== 'entries');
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
): LineSegment {
  const direction = to > from ? 1 : -1;
  const y1 = laneY(layout, from) + 5 * direction;
  // A lost message is drawn as a short stub that reaches no lane.
  const y2 =
    isLost === true
      ? Math.round(y1 + layout.laneHeight * 0.34 * direction)
      : laneY(layout, to) - 5 * direction;
  return { x1: scale.x(sentAt), y1, x2: scale.x(at), y2 };
}

function arrowShape(arrow: Arrow, { x1, y1, x2, y2 }: LineSegment): string[] {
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

/** The vertical layout of the lanes, in px. */
export interface LaneLayout {
  readonly top: number;
  readonly laneHeight: number;
}

/** The distance from a lane's middle down to its log chart, and the chart's height, in px. */
const logTop = 10;
const logHeight = 14;
/** The height of a row of fault labels above the lanes, in px. */
const bandRowHeight = 19;
/** How far labels may extend beyond the end of the run, in px. */
export const labelOverhangPx = 44;

/** Returns the y of the middle of a lane. */
export function laneY({ top, laneHeight }: LaneLayout, lane: number): number {
  return top + lane * laneHeight + laneHeight / 2;
}

export function laneShapes(run: PageRun, scale: Scale, layout: LaneLayout): string[] {
  const visiblePoints = run.lanes.flatMap(({ log }) => log.filter(({ at }) => at <= scale.to));
  const indexMax = maxOf([1, ...visiblePoints.map(({ lastIndex }) => lastIndex)]);
  return run.lanes.flatMap((lane, laneIndex) => {
    const y = laneY(layout, laneIndex);
    return [
      `<text class="name" x="12" y="${y + 4}">${escapeXml(lane.id)}</text>`,
      `<path class="grid" d="M${scale.left} ${y}H${scale.right}"/>`,
      ...lane.spans.flatMap((span) => spanShape(span, scale, y)),
      ...logShapes(lane, scale, y + logTop, indexMax),
    ];
  });
}

/** Draws the marks under highlighted log entries. Their labels avoid the message arrows. */
export function markShapes(
  run: PageRun,
  marks: readonly { server: string; from: number; to: number; said: string }[],
  scale: Scale,
  layout: LaneLayout & { readonly lines: readonly LineSegment[] },
): string[] {
  return marks.flatMap(({ server, from, to, said: label }) => {
    const lane = run.lanes.findIndex(({ id }) => id === server);
    if (lane < 0 || !scale.shows(from, to)) return [];
    const y = laneY(layout, lane) + logTop + logHeight + 2;
    const x = scale.x(from);
    const strip = { x, width: textWidth(label), top: y + 3, bottom: y + 15 };
    const lastX = Math.floor(scale.right + labelOverhangPx - strip.width);
    const shiftedX = Math.min(freeLabelX(layout.lines, strip), lastX);
    return [
      `<path class="entry" d="M${x} ${y}H${scale.x(to)}"/>`,
      `<text class="small broken term" x="${shiftedX}" y="${y + 13}">${escapeXml(label)}</text>`,
    ];
  });
}

function spanShape({ from, to, role }: RoleSpan, scale: Scale, y: number): string[] {
  if (!scale.shows(from, to)) return [];
  const [x1, x2] = [scale.x(from), scale.x(to)];
  return [`<path class="role ${role}" d="M${x1} ${y}H${Math.max(x2, x1 + 1)}"/>`];
}

/** Draws "term N" above the start of each term in a lane, avoiding the message arrows. */
export function termShapes(
  run: PageRun,
  scale: Scale,
  layout: LaneLayout & { readonly lines: readonly LineSegment[] },
): string[] {
  return run.lanes.flatMap(({ spans }, lane) => {
    let lastTerm = 0;
    let lastLabelEndX = 0;
    return spans.flatMap(({ from, to, term }) => {
      const label = `term ${term}`;
      const width = textWidth(label);
      const y = laneY(layout, lane) - 10;
      const x = freeLabelX(layout.lines, { x: scale.x(from), width, top: y - 9, bottom: y + 2 });
      if (!scale.shows(from, to) || term === lastTerm || x < lastLabelEndX) return [];
      lastTerm = term;
      lastLabelEndX = x + width;
      return [`<text class="small term" x="${x}" y="${y}">${label}</text>`];
    });
  });
}

/** Draws the log length over time as an area, and the committed part on top of it. */
function logShapes({ log }: Lane, scale: Scale, y: number, indexMax: number): string[] {
  const areaShape = (field: 'lastIndex' | 'commitIndex', name: string) => {
    const bottom = y + logHeight;
    const yOf = (index: number) => Math.round((bottom - (logHeight * index) / indexMax) * 10) / 10;
    let pathData = `M${scale.left} ${bottom}`;
    let index = 0;
    let isFlat = true;
    for (const point of log) {
      if (point[field] === index || point.at > scale.to) continue;
      index = point[field];
      isFlat = false;
      pathData += `H${scale.x(point.at)}V${yOf(index)}`;
    }
    return isFlat ? [] : [`<path class="${name}Area" d="${pathData}H${scale.right}V${bottom}Z"/>`];
  };
  return [...areaShape('lastIndex', 'log'), ...areaShape('commitIndex', 'committed')];
}

/** Draws the faults: their names in rows above the lanes, and a tint over the affected lanes. */
export function bandShapes(run: PageRun, scale: Scale, { top, laneHeight }: LaneLayout) {
  const visibleBands = run.bands.filter(({ from, to }) => scale.shows(from, to));
  const rowEnds: number[] = [];
  const rows = visibleBands.map(({ name, from, to }) => {
    const [x1, x2] = [scale.x(from), scale.x(to)];
    const freeRow = rowEnds.findIndex((end) => end <= x1);
    const row = freeRow < 0 ? rowEnds.length : freeRow;
    rowEnds[row] = Math.max(x2, labelX(x1, name, scale) + textWidth(name)) + 8;
    return row;
  });
  const height = rowEnds.length * bandRowHeight;
  const shapes = (lanesTop: number) =>
    visibleBands.flatMap(({ name, from, to, lanes }, index) => {
      const [x1, x2] = [scale.x(from), scale.x(to)];
      const y = top + rows[index]! * bandRowHeight + 8;
      const bandWidth = Math.max(x2 - x1, 1.5);
      return [
        `<text class="said fault" x="${labelX(x1, name, scale)}" y="${y}">` +
          `${escapeXml(name)}</text>`,
        `<path class="line fault" d="M${x1} ${y + 4}H${x1 + bandWidth}"/>`,
        ...lanes.map(
          (lane) =>
            `<rect class="fault" x="${x1}" y="${lanesTop + lane * laneHeight + 4}" ` +
            `width="${Math.round(bandWidth * 10) / 10}" height="${laneHeight - 8}"/>`,
        ),
      ];
    });
  return { height, shapes };
}

function labelX(x: number, name: string, { left, right }: Scale): number {
  return Math.max(left, Math.min(x, Math.round(right + labelOverhangPx - textWidth(name))));
}

/** Draws each client operation: a bar, its input and result, and its linearization point. */
export function barShapes(
  run: PageRun,
  scale: Scale,
  { top, barHeight }: { readonly top: number; readonly barHeight: number },
) {
  const firstRows = new Map<number, number>();
  for (const { row, client } of run.bars) {
    firstRows.set(client, Math.min(row, firstRows.get(client) ?? row));
  }
  const names = [...firstRows].map(([client, row]) => {
    const y = top + row * barHeight + 9;
    return `<text class="small" x="12" y="${y}">client ${client}</text>`;
  });
  const shapes = run.bars.flatMap((bar, index) => {
    if (!scale.shows(bar.from, bar.to ?? run.endMs)) return [];
    const next = run.bars.find((other, otherIndex) => otherIndex > index && other.row === bar.row);
    const labelLimitX = next === undefined ? scale.right : scale.x(next.from);
    return barShape(bar, scale, { y: top + bar.row * barHeight, end: run.endMs, labelLimitX });
  });
  const rowCount = maxOf([-1, ...run.bars.map(({ row }) => row)]) + 1;
  return { height: rowCount * barHeight, shapes: [...names, ...shapes] };
}

/** Draws one operation. The label is omitted if its text would extend beyond `labelLimitX`. */
function barShape(
  { outcome, from, to, title, output, moment, isStuck }: OperationBar,
  scale: Scale,
  {
    y,
    end,
    labelLimitX,
  }: { readonly y: number; readonly end: number; readonly labelLimitX: number },
): string[] {
  const [x1, x2] = [scale.x(from), scale.x(to ?? end)];
  const size = `width="${Math.max(Math.round((x2 - x1) * 10) / 10, 2)}" height="9" rx="2"`;
  const stuckClass = isStuck === true ? ' stuck' : '';
  const shapes = [`<rect class="${outcome}${stuckClass}" x="${x1}" y="${y}" ${size}/>`];
  if (moment !== undefined && scale.shows(moment, moment)) {
    shapes.push(`<circle class="mark" cx="${scale.x(moment)}" cy="${y + 4.5}" r="2.6"/>`);
  }
  const label = output === undefined ? title : `${title} → ${output}`;
  if (x2 + 8 + textWidth(label) > labelLimitX) return shapes;
  return [...shapes, `<text class="small" x="${x2 + 4}" y="${y + 8.5}">${escapeXml(label)}</text>`];
}

/** Returns a vertical line through all lanes at the time of the violation, if visible. */
export function violationLine({ violation }: PageRun, scale: Scale, top: number, bottom: number) {
  if (violation === undefined || !scale.shows(violation.at, violation.at)) return [];
  const x = scale.x(violation.at);
  return [{ x1: x, y1: top, x2: x, y2: bottom }];
}

export function violationShapes(
  { violation, lanes }: PageRun,
  [line]: readonly LineSegment[],
  layout: LaneLayout,
): string[] {
  if (line === undefined) return [];
  const { x1: x, y1, y2 } = line;
  const shape = `<path class="line broken" d="M${x} ${y1}V${y2}"/>`;
  const lane = lanes.findIndex(({ id }) => id === violation?.server);
  if (lane < 0) return [shape];
  return [shape, `<circle class="line broken" cx="${x}" cy="${laneY(layout, lane)}" r="9"/>`];
}
