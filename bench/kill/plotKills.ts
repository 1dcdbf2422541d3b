/**
 * Plots the leader kills as SVG: one row per kill, with the acknowledgements per 10 ms from 0.25 s
 * before the kill to 1.5 s after it. The rows are also stored as JSON Lines, so the plot can be
 * redrawn.
 */

import { maxOf } from '../../machines/basics/arrays.js';
import { median, percentile } from '../percentile.js';
import type { PlotTheme } from '../plotTheme.js';
import { countsPerBin, type Gap, gapMs } from './availabilityGaps.js';
import type { RoundGaps } from './rounds.js';

/** The width of a histogram bin, and how much time a row shows before and after its kill, in ms. */
const [binMs, beforeMs, afterMs] = [10, 250, 1_500];

/** One leader kill, as stored in kill.jsonl. Times are in ms since the kill. */
export interface KillRow {
  readonly number: number;
  /** Acknowledged appends per bin. The first bin starts `beforeMs` before the kill. */
  readonly counts: readonly number[];
  /** The longest interval without an acknowledgement. */
  readonly gap: Gap;
  /** The time at which the killed server had restarted and caught up. */
  readonly wholeMs: number;
  /** The leaders before and after the kill. */
  readonly leaders: readonly [string, string];
}

/** Returns a row for each round that killed the leader. `acknowledgedMs` must be ascending. */
export function killRows(acknowledgedMs: readonly number[], gaps: readonly RoundGaps[]): KillRow[] {
  const kills = gaps.filter(({ round }) => round.fault === 'kill leader');
  return kills.map(({ round, longestGap }) => {
    const { beganMs, endedMs } = round;
    const sinceKill = (ms: number) => roundPixels(ms - beganMs);
    return {
      number: round.number,
      counts: countsPerBin(acknowledgedMs, beganMs - beforeMs, binMs, binCount(endedMs - beganMs)),
      gap: { fromMs: sinceKill(longestGap.fromMs), toMs: sinceKill(longestGap.toMs) },
      wholeMs: sinceKill(round.recoveredMs),
      leaders: [leaderIdOf(round.leaderBefore), leaderIdOf(round.leaderAfter)],
    };
  });
}

export function serializeRows(rows: readonly KillRow[]): string {
  return rows.map((row) => `${JSON.stringify(row)}\n`).join('');
}

/** Returns the number of histogram bins for one kill. There are fewer if its round ends early. */
function binCount(endedMs: number): number {
  return Math.floor((beforeMs + Math.min(endedMs, afterMs)) / binMs);
}

function leaderIdOf(leaderAndTerm: string): string {
  return leaderAndTerm.split(' ')[0]!;
}

/** The dimensions of the plot, in pixels. */
const width = 960;
const marginLeft = 84;
const marginRight = 92;
const marginTop = 96;
const rowHeight = 26;
const curveHeight = 21;
const marginBottom = 56;
const pixelsPerMs = (width - marginLeft - marginRight) / (beforeMs + afterMs);

/** Returns a self-contained SVG, without external fonts, scripts or images. */
export function plotKills(kills: readonly KillRow[], theme: PlotTheme): string {
  const counts = kills.flatMap((kill) => kill.counts);
  // Scale the plot to the 99th percentile. Scaling to the maximum would flatten the other bars.
  const countMax = Math.max(1, percentile(Float64Array.from(counts).sort(), 99));
  const height = marginTop + kills.length * rowHeight + marginBottom;
  const { title, figures } = captionsOf(kills);
  const description = `${title}. ${kills.map(altTextOf).join(' ')}`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" ` +
      `height="${height}" role="img" aria-labelledby="title description">`,
    `<title id="title">${title}: ${figures}</title>`,
    `<desc id="description">${description}</desc>`,
    `<style>${styleOf(theme)}</style>`,
    `<rect class="paper" width="${width}" height="${height}" rx="8"/>`,
    `<text class="title" x="24" y="36">${title}</text>`,
    `<text class="hint" x="24" y="58">${figures}</text>`,
    ...kills.flatMap((kill, i) => drawRow(kill, countMax, marginTop + (i + 1) * rowHeight)),
    ...drawAxis(marginTop + kills.length * rowHeight, countMax),
    '</svg>',
    '',
  ].join('\n');
}

function captionsOf(kills: readonly KillRow[]) {
  const gaps = kills.map(({ gap }) => gapMs(gap));
  const medianMs = gaps.length === 0 ? 0 : median(gaps);
  const longestMs = maxOf([0, ...gaps]);
  const times = kills.length === 1 ? 'once' : `${kills.length} times`;
  return {
    title: `kill -9 of the leader, ${times}`,
    figures:
      `appends acknowledged per ${binMs} ms, one row per kill; gap: median ` +
      `${medianMs.toFixed(0)} ms, longest ${longestMs.toFixed(0)} ms`,
  };
}

function altTextOf({ number: killNumber, gap }: KillRow): string {
  return `Kill ${killNumber}: nothing acknowledged for ${gapMs(gap).toFixed(0)} ms.`;
}

function drawRow(kill: KillRow, countMax: number, baselineY: number): string[] {
  const { number: killNumber, counts, gap, wholeMs, leaders } = kill;
  const [gapStartX, gapEndX] = [timeToX(gap.fromMs), timeToX(gap.toMs)];
  const scale =
    `scale(${roundPixels(binMs * pixelsPerMs, 1_000)} ` +
    `${roundPixels(-curveHeight / countMax, 10_000)})`;
  return [
    `<rect class="gap" x="${roundPixels(gapStartX)}" y="${baselineY - curveHeight}" ` +
      `width="${roundPixels(gapEndX - gapStartX)}" height="${curveHeight}"/>`,
    `<path class="ink" transform="translate(${marginLeft} ${baselineY}) ${scale}" ` +
      `d="${histogramPath(counts, countMax)}"/>`,
    `<path class="rule" d="M${marginLeft} ${baselineY}H${width - marginRight}"/>`,
    `<text class="label end" x="${marginLeft - 14}" y="${baselineY - 6}">kill ${killNumber}</text>`,
    `<text class="gapText" x="${roundPixels((gapStartX + gapEndX) / 2)}" y="${baselineY - 6}">` +
      `${gapMs(gap).toFixed(0)} ms</text>`,
    ...(wholeMs <= afterMs
      ? [`<circle class="whole" cx="${roundPixels(timeToX(wholeMs))}" cy="${baselineY}" r="3"/>`]
      : []),
    `<text class="label" x="${width - marginRight + 14}" ` +
      `y="${baselineY - 6}">${leaders.join(' → ')}</text>`,
  ];
}

/** Returns the histogram's SVG path, clipped at `countMax`. Its units are bins and counts. */
function histogramPath(counts: readonly number[], countMax: number): string {
  let path = 'M0 0';
  let [previousHeight, runLength] = [0, 0];
  for (const count of [...counts, 0]) {
    const height = Math.min(count, countMax);
    if (height !== previousHeight) {
      if (runLength > 0) path += `h${runLength}`;
      path += `v${height - previousHeight}`;
      [previousHeight, runLength] = [height, 0];
    }
    runLength++;
  }
  return `${path}z`;
}

function drawAxis(baselineY: number, countMax: number): string[] {
  const tickTimesMs = [500, 1_000, 1_500];
  const killX = roundPixels(timeToX(0));
  return [
    `<path class="kill" d="M${killX} ${marginTop - 6}V${baselineY}"/>`,
    `<text class="killText" x="${killX}" y="${marginTop - 12}">kill -9</text>`,
    `<text class="label" x="${width - marginRight + 14}" y="${marginTop - 12}">leaders</text>`,
    ...tickTimesMs.map(
      (ms) =>
        `<text class="label middle" x="${roundPixels(timeToX(ms))}" y="${baselineY + 20}">` +
        `+${ms / 1_000} s</text>`,
    ),
    `<circle class="whole" cx="${marginLeft + 3}" cy="${baselineY + 38}" r="3"/>`,
    `<text class="label" x="${marginLeft + 14}" y="${baselineY + 42}">the killed server has ` +
      `restarted and caught up; full height is ${countMax} or more appends per ${binMs} ` +
      'ms</text>',
  ];
}

function timeToX(ms: number): number {
  const clampedMs = Math.min(Math.max(ms, -beforeMs), afterMs);
  return marginLeft + (clampedMs + beforeMs) * pixelsPerMs;
}

/** Rounds to a multiple of `1 / steps`. */
function roundPixels(value: number, steps = 10): number {
  return Math.round(value * steps) / steps;
}

function styleOf(theme: PlotTheme): string {
  const { background, text, hint, rule, histogram, kill, gap, recovered } = theme;
  return [
    'text{font:12px sans-serif}',
    `.paper{fill:${background}}`,
    `.title{font-size:19px;font-weight:700;fill:${text}}`,
    `.hint{font-size:13.5px;fill:${hint}}`,
    `.label{fill:${hint}}`,
    '.end{text-anchor:end}.middle,.gapText,.killText{text-anchor:middle}',
    `.gap{fill:${gap}}`,
    `.gapText,.killText{font-weight:600;fill:${kill}}`,
    `.kill{stroke:${kill};stroke-width:1.5}`,
    `.ink{fill:${histogram}}`,
    `.rule{stroke:${rule}}`,
    `.whole{fill:${recovered}}`,
  ].join('');
}
