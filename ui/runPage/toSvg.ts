/** Renders a run as a compact SVG, in the viewer's light or dark colour scheme. */
import type { ServerId } from '../../machines/state/entry.js';
import type { Film } from '../../sim/analysis/runRecording.js';
import { type PageRun, pageRun } from './runViewModel.js';
import {
  bandShapes,
  barShapes,
  headline,
  labelOverhangPx,
  laneShapes,
  legend,
  markShapes,
  messageShapes,
  runSummary,
  Scale,
  termShapes,
  violationLine,
  violationShapes,
} from './shapes.js';
import { svgStyle } from './svgStyle.js';
import { escapeXml } from './svgText.js';

/** A time range, in virtual ms. */
export interface TimeRange {
  readonly from: number;
  readonly to: number;
}

/** Marks a period in which a server's log contains an entry of interest. */
export interface LogMark extends TimeRange {
  readonly server: ServerId;
  /** A short label for the entry. */
  readonly said: string;
}

export interface Annotations {
  /** Log entries to highlight. They are drawn in red under the logs. */
  readonly marks?: readonly LogMark[];
  /** Lines of text under the diagram. */
  readonly notes?: readonly string[];
}

const diagramWidth = 880;
const margin = 14;
const leftMargin = 54;
/** The right margin, in px. It leaves space for the labels of the last events. */
const rightMargin = margin + labelOverhangPx;
const laneHeight = 76;
const barHeight = 17;
const lineHeight = 18;
const axisHeight = 34;
/** By default, the diagram of a failing run shows only this many of its last events. */
const eventsMax = 600;

/**
 * Returns the SVG diagram of a run, or of the part within `range`. The default range is the whole
 * run. For a failing run, it starts shortly before the first fault and covers at most the last 600
 * events.
 *
 * Messages that changed nothing are omitted. If more than 400 messages remain, those that carry
 * entries are dropped and the rest are sampled. A note then says how many were left out.
 */
export function toSvg(film: Film, range?: TimeRange, annotations: Annotations = {}): string {
  const run = pageRun(film);
  const { from, to } = range ?? defaultRange(run);
  const scale = new Scale({
    from,
    to: Math.max(to, from + 1),
    left: leftMargin,
    right: diagramWidth - rightMargin,
  });
  const edges = { left: margin, right: diagramWidth - margin };
  const heading = headline(run, edges);
  const top = heading.bottom + 46;
  const bands = bandShapes(run, scale, { top, laneHeight });
  const lanesTop = top + bands.height;
  const messages = messageShapes(run, scale, { top: lanesTop, laneHeight });
  const barsTop = lanesTop + run.lanes.length * laneHeight + 18;
  const bars = barShapes(run, scale, { top: barsTop, barHeight });
  const axisTop = barsTop + bars.height + 8;
  const violation = violationLine(run, scale, lanesTop, axisTop);
  const lanes = { top: lanesTop, laneHeight, lines: [...messages.lines, ...violation] };
  const noteLines = [...omissionNote(messages.leftOut), ...(annotations.notes ?? [])];
  const notes = noteShapes(noteLines, axisTop + axisHeight);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${diagramWidth} ${notes.bottom}" ` +
      `width="${diagramWidth}" height="${notes.bottom}" role="img">`,
    `<title>${escapeXml(runSummary(run))}</title>`,
    `<style>${svgStyle()}</style>`,
    `<rect class="paper" width="${diagramWidth}" height="${notes.bottom}"/>`,
    ...heading.shapes,
    ...legend(messages.kinds, edges, heading.bottom + 18),
    ...axisShapes(scale, top, axisTop),
    ...bands.shapes(lanesTop),
    ...laneShapes(run, scale, lanes),
    ...messages.shapes,
    ...termShapes(run, scale, lanes),
    ...markShapes(run, annotations.marks ?? [], scale, lanes),
    ...violationShapes(run, violation, lanes),
    ...bars.shapes,
    ...notes.shapes,
    '</svg>',
    '',
  ].join('\n');
}

function defaultRange({ violation, bands, events, endMs }: PageRun): TimeRange {
  if (violation === undefined) return { from: 0, to: endMs };
  const firstFaultMs = bands[0]?.from ?? 0;
  const earliestShownMs = events.at(-eventsMax)?.at ?? 0;
  return { from: Math.max(earliestShownMs, firstFaultMs - (endMs - firstFaultMs) / 5), to: endMs };
}

function axisShapes(scale: Scale, from: number, to: number): string[] {
  return scale
    .ticks()
    .flatMap(({ x, label }) => [
      `<path class="grid" d="M${x} ${from}V${to}"/>`,
      `<text class="small" text-anchor="middle" x="${x}" y="${to + 16}">${label}</text>`,
    ]);
}

function omissionNote(count: number): string[] {
  if (count === 0) return [];
  return [`${count} messages are omitted for lack of space, those with entries first.`];
}

function noteShapes(notes: readonly string[], top: number) {
  const shapes = notes.map((note, line) => {
    const y = top + (line + 1) * lineHeight;
    return (
      `<text class="note" x="${leftMargin}" y="${y}" ` +
      `xml:space="preserve">${escapeXml(note)}</text>`
    );
  });
  return { shapes, bottom: top + (notes.length === 0 ? 0 : notes.length * lineHeight + 12) };
}
