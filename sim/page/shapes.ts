/** Draws the lanes, faults, client operations and violation in the SVG diagram of a run. */
import type { Bar } from './bars.js';
import { freeLabelX, type Segment } from './labelRoom.js';
import type { Lane, RoleSpan } from './lanes.js';
import type { PageRun } from './pageRun.js';
import type { Scale } from './scale.js';
import { text, textWidth } from './svgText.js';

/** The vertical layout of the lanes, in px. */
export interface LaneLayout {
  readonly top: number;
  readonly laneHeight: number;
}

/** The offset of a log below the middle of its lane, and its height, in px. */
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
  const indexMax = Math.max(1, ...visiblePoints.map(({ lastIndex }) => lastIndex));
  return run.lanes.flatMap((lane, laneIndex) => {
    const y = laneY(layout, laneIndex);
    return [
      `<text class="name" x="12" y="${y + 4}">${text(lane.id)}</text>`,
      `<path class="grid" d="M${scale.left} ${y}H${scale.right}"/>`,
      ...lane.spans.flatMap((span) => spanShape(span, scale, y)),
      ...logShapes(lane, scale, y + logTop, indexMax),
    ];
  });
}

/** Draws marks under the logs, with labels that avoid the message arrows where possible. */
export function markShapes(
  run: PageRun,
  marks: readonly { server: string; from: number; to: number; said: string }[],
  scale: Scale,
  layout: LaneLayout & { readonly lines: readonly Segment[] },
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
      `<text class="small broken term" x="${shiftedX}" y="${y + 13}">${text(label)}</text>`,
    ];
  });
}

function spanShape({ from, to, role }: RoleSpan, scale: Scale, y: number): string[] {
  if (!scale.shows(from, to)) return [];
  const [x1, x2] = [scale.x(from), scale.x(to)];
  return [`<path class="role ${role}" d="M${x1} ${y}H${Math.max(x2, x1 + 1)}"/>`];
}

/** Labels each term above its start, clear of the message arrows. */
export function termShapes(
  run: PageRun,
  scale: Scale,
  layout: LaneLayout & { readonly lines: readonly Segment[] },
): string[] {
  return run.lanes.flatMap(({ spans }, lane) => {
    let lastTerm = 0;
    let labelledTo = 0;
    return spans.flatMap(({ from, to, term }) => {
      const label = `term ${term}`;
      const width = textWidth(label);
      const y = laneY(layout, lane) - 10;
      const x = freeLabelX(layout.lines, { x: scale.x(from), width, top: y - 9, bottom: y + 2 });
      if (!scale.shows(from, to) || term === lastTerm || x < labelledTo) return [];
      lastTerm = term;
      labelledTo = x + width;
      return [`<text class="small term" x="${x}" y="${y}">${label}</text>`];
    });
  });
}

/** Draws the log length over time as an area, and the committed part on top of it. */
function logShapes({ log }: Lane, scale: Scale, y: number, indexMax: number): string[] {
  const area = (field: 'lastIndex' | 'commitIndex', name: string) => {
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
  return [...area('lastIndex', 'log'), ...area('commitIndex', 'committed')];
}

/** Draws the faults: their names in rows above the lanes, and a tint over the affected lanes. */
export function bandShapes(run: PageRun, scale: Scale, { top, laneHeight }: LaneLayout) {
  const visible = run.bands.filter(({ from, to }) => scale.shows(from, to));
  const rowEnds: number[] = [];
  const rows = visible.map(({ name, from, to }) => {
    const [x1, x2] = [scale.x(from), scale.x(to)];
    const freeRow = rowEnds.findIndex((end) => end <= x1);
    const row = freeRow < 0 ? rowEnds.length : freeRow;
    rowEnds[row] = Math.max(x2, labelX(x1, name, scale) + textWidth(name)) + 8;
    return row;
  });
  const height = rowEnds.length * bandRowHeight;
  const shapes = (lanesTop: number) =>
    visible.flatMap(({ name, from, to, lanes }, index) => {
      const [x1, x2] = [scale.x(from), scale.x(to)];
      const y = top + rows[index]! * bandRowHeight + 8;
      const bandWidth = Math.max(x2 - x1, 1.5);
      return [
        `<text class="said fault" x="${labelX(x1, name, scale)}" y="${y}">${text(name)}</text>`,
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
  const rows = Math.max(-1, ...run.bars.map(({ row }) => row)) + 1;
  return { height: rows * barHeight, shapes: [...names, ...shapes] };
}

/** The label is drawn only if it ends before `labelLimitX`. */
function barShape(
  { outcome, from, to, title, output, moment, isStuck }: Bar,
  scale: Scale,
  {
    y,
    end,
    labelLimitX,
  }: { readonly y: number; readonly end: number; readonly labelLimitX: number },
): string[] {
  const [x1, x2] = [scale.x(from), scale.x(to ?? end)];
  const size = `width="${Math.max(Math.round((x2 - x1) * 10) / 10, 2)}" height="9" rx="2"`;
  const stuck = isStuck === true ? ' stuck' : '';
  const shapes = [`<rect class="${outcome}${stuck}" x="${x1}" y="${y}" ${size}/>`];
  if (moment !== undefined && scale.shows(moment, moment)) {
    shapes.push(`<circle class="mark" cx="${scale.x(moment)}" cy="${y + 4.5}" r="2.6"/>`);
  }
  const label = output === undefined ? title : `${title} → ${output}`;
  if (x2 + 8 + textWidth(label) > labelLimitX) return shapes;
  return [...shapes, `<text class="small" x="${x2 + 4}" y="${y + 8.5}">${text(label)}</text>`];
}

/** Returns a vertical line through all lanes at the time of the violation, if visible. */
export function violationLine({ violation }: PageRun, scale: Scale, top: number, bottom: number) {
  if (violation === undefined || !scale.shows(violation.at, violation.at)) return [];
  const x = scale.x(violation.at);
  return [{ x1: x, y1: top, x2: x, y2: bottom }];
}

export function violationShapes(
  { violation, lanes }: PageRun,
  [line]: readonly Segment[],
  layout: LaneLayout,
): string[] {
  if (line === undefined) return [];
  const { x1: x, y1, y2 } = line;
  const shape = `<path class="line broken" d="M${x} ${y1}V${y2}"/>`;
  const lane = lanes.findIndex(({ id }) => id === violation?.server);
  if (lane < 0) return [shape];
  return [shape, `<circle class="line broken" cx="${x}" cy="${laneY(layout, lane)}" r="9"/>`];
}
