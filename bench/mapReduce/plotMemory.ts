/** Plots workers' peak memory against input size, as an SVG in the viewer's colour scheme. */
import { type PlotTheme, themes } from '../plotTheme.js';

export interface MemoryPoint {
  readonly megabytes: number;
  /** The highest peak memory of any worker, in MB. */
  readonly workerMb: number;
}

export interface MemorySeries {
  readonly title: string;
  readonly points: readonly MemoryPoint[];
}

/** The dimensions of the picture and of its plot area, in pixels. */
const pictureSize = { width: 960, height: 460 } as const;
const plotArea = { left: 84, right: 720, top: 96, bottom: 396 } as const;
const memoryAxisMaxMb = 300;
const memoryTicksMb = [0, 100, 200, 300];
const labelHeight = 20;

/** Returns a self-contained SVG. The first series' input sizes become the ticks of the x axis. */
export function plotMemory(series: readonly MemorySeries[], limitMb: number): string {
  const sizes = series[0]!.points.map(({ megabytes }) => megabytes);
  const x = logScale(sizes[0]!, sizes.at(-1)!);
  const { width, height } = pictureSize;
  const title = 'Memory of a MapReduce worker, by the size of the input';
  const range = `${formatSize(sizes[0]!)} to ${formatSize(sizes.at(-1)!)} of text`;
  const hint = `the most that either of two workers has had, in MB; ${range}`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" ` +
      `height="${height}" role="img" aria-labelledby="title description">`,
    `<title id="title">${title}</title>`,
    `<desc id="description">${series.map(altTextOf).join(' ')} Bound: ${limitMb} MB.</desc>`,
    `<style>${styles()}</style>`,
    `<rect class="paper" width="${width}" height="${height}" rx="8"/>`,
    `<text class="title" x="24" y="36">${title}</text>`,
    `<text class="hint" x="24" y="58">${hint}</text>`,
    ...drawGrid(sizes, x),
    drawInputCurve(sizes, x),
    ...drawLimit(limitMb),
    ...series.map(({ points }, index) => drawCurve(points, index, x)),
    ...drawLabels(series),
    '</svg>',
    '',
  ].join('\n');
}

type Scale = (value: number) => number;

function logScale(from: number, to: number): Scale {
  const { left, right } = plotArea;
  return (value) =>
    roundToTenths(left + ((right - left) * Math.log(value / from)) / Math.log(to / from));
}

function toY(megabytes: number): number {
  return roundToTenths(
    plotArea.bottom - ((plotArea.bottom - plotArea.top) * megabytes) / memoryAxisMaxMb,
  );
}

function drawGrid(sizes: readonly number[], x: Scale): string[] {
  const { left, right, bottom } = plotArea;
  return [
    ...memoryTicksMb.flatMap((mark) => [
      `<path class="rule" d="M${left} ${toY(mark)}H${right}"/>`,
      `<text class="label end" x="${left - 12}" y="${toY(mark) + 4}">${mark} MB</text>`,
    ]),
    ...sizes.map(
      (mark) =>
        `<text class="label middle" x="${x(mark)}" y="${bottom + 24}">${formatSize(mark)}</text>`,
    ),
    `<text class="label middle" x="${(left + right) / 2}" y="${bottom + 48}">input</text>`,
  ];
}

/** Draws a reference curve: the memory needed to hold the whole input. */
function drawInputCurve(sizes: readonly number[], x: Scale): string {
  const [from, steps] = [sizes[0]!, 40];
  const path = Array.from({ length: steps + 1 }, (_, step) => {
    const megabytes = from * (memoryAxisMaxMb / from) ** (step / steps);
    return `${step === 0 ? 'M' : 'L'}${x(megabytes)} ${toY(megabytes)}`;
  }).join('');
  const labelMb = 45;
  return (
    `<path class="input" d="${path}"/>` +
    `<text class="label" x="${x(labelMb) + 12}" y="${toY(labelMb) + 12}">the input itself</text>`
  );
}

function drawLimit(limitMb: number): string[] {
  const { left, right } = plotArea;
  return [
    `<path class="bound" d="M${left} ${toY(limitMb)}H${right}"/>`,
    `<text class="boundText" x="${left + 8}" y="${toY(limitMb) - 8}">` +
      `the bound: 64 MiB of pairs, and 160 MB for all else</text>`,
  ];
}

function drawCurve(points: readonly MemoryPoint[], index: number, x: Scale): string {
  const path = points
    .map(({ megabytes, workerMb }) => `${x(megabytes)} ${toY(workerMb)}`)
    .join('L');
  const dots = points.map(
    ({ megabytes, workerMb }) => `<circle cx="${x(megabytes)}" cy="${toY(workerMb)}" r="3.5"/>`,
  );
  return `<g class="series s${index}"><path d="M${path}"/>${dots.join('')}</g>`;
}

/** Places a label at the end of each curve, without overlaps. */
function drawLabels(series: readonly MemorySeries[]): string[] {
  const curveEnds = series
    .map(({ title, points }, index) => ({ title, index, worker: points.at(-1)!.workerMb }))
    .sort((a, b) => b.worker - a.worker);
  let labelY = -Infinity;
  return curveEnds.map(({ title, index, worker: workerMb }) => {
    labelY = Math.max(toY(workerMb) + 4, labelY + labelHeight);
    const label = `${title}: ${Math.round(workerMb)} MB`;
    return `<text class="name s${index}" x="${plotArea.right + 16}" y="${labelY}">${label}</text>`;
  });
}

function altTextOf({ title, points }: MemorySeries): string {
  const descriptions = points.map(
    ({ megabytes, workerMb }) => `${Math.round(workerMb)} MB for ${formatSize(megabytes)}`,
  );
  return `${title}: ${descriptions.join(', ')}.`;
}

function formatSize(megabytes: number): string {
  return megabytes < 1_000 ? `${megabytes} MB` : `${megabytes / 1_000} GB`;
}

function roundToTenths(value: number): number {
  return Math.round(value * 10) / 10;
}

function styles(): string {
  return [
    'text{font:12px sans-serif}',
    '.title{font-size:19px;font-weight:700}.hint{font-size:13.5px}.name{font-size:13px}',
    '.end{text-anchor:end}.middle{text-anchor:middle}.name,.boundText{font-weight:600}',
    '.series path,.input,.bound{fill:none}.series path{stroke-width:2.5;stroke-linejoin:round}',
    '.bound{stroke-width:1.5;stroke-dasharray:7 5}.input{stroke-width:1.5;stroke-dasharray:2 4}',
    coloursOf(themes.light),
    `@media(prefers-color-scheme:dark){${coloursOf(themes.dark)}}`,
  ].join('');
}

function coloursOf(theme: PlotTheme): string {
  const { background, text, hint, rule, histogram, kill, recovered } = theme;
  const lines = [histogram, recovered, text].map(
    (colour, index) =>
      `.s${index} path{stroke:${colour}}.s${index} circle,.name.s${index}{fill:${colour}}`,
  );
  return (
    `.paper{fill:${background}}.title{fill:${text}}.hint,.label{fill:${hint}}` +
    `.rule{stroke:${rule}}` +
    `.input{stroke:${hint}}.bound{stroke:${kill}}.boundText{fill:${kill}}${lines.join('')}`
  );
}
