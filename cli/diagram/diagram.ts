/** Renders one diagram: applies the options of `raftchart diagram`, and writes the format. */

import path from 'node:path';
import process from 'node:process';
import { type Chart, statesOf } from '../../diagram/chart.js';
import type { LayoutOptions } from '../../diagram/drawing/chooseLayout.js';
import { fitsScreen, splitChart } from '../../diagram/drawing/splitChart.js';
import { svgOf } from '../../diagram/drawing/svg.js';
import type { Theme } from '../../diagram/drawing/theme.js';
import { type PictureOptions, toOverviewSvg, toSvg } from '../../diagram/drawing/toSvg.js';
import { toDot } from '../../diagram/formats/toDot.js';
import { toJson } from '../../diagram/formats/toJson.js';
import { mermaidSizeProblem, toMermaid } from '../../diagram/formats/toMermaid.js';
import { toPlantUml } from '../../diagram/formats/toPlantUml.js';
import { toScxml } from '../../diagram/formats/toScxml.js';
import { toHtml } from '../../diagram/page/toHtml.js';
import { subtreeOf, withDepth } from '../../diagram/subtree.js';
import { partOf } from '../../diagram/topLevelState.js';
import { withActive } from '../../diagram/withActive.js';
import { type TransitionCounts, withCoverage, withUntaken } from '../../diagram/withCoverage.js';
import { type InstancesByState, withInstances } from '../../diagram/withInstances.js';
import { BadInput, parseJson } from '../../sim/format/parseJson.js';
import { resultSchema } from '../../sim/format/resultFormat.js';
import type { Schema } from '../../sim/format/schema.js';
import { badInput, throwAsCliError } from '../cliError.js';
import { inputJson, inputName, inputText, parseInput } from '../inputFile.js';
import type { CampaignResult } from '../simulator/simulationReport.js';
import { fileNameOf } from './diagramFiles.js';
import type { DiagramFormat } from './diagramNames.js';
import type { DiagramSource } from './diagramSource.js';

export interface DiagramOptions extends LayoutOptions {
  /** The output format. Default: inferred from the extension of `out`, or else `svg`. */
  readonly format?: DiagramFormat;
  /** The name of a top-level state. If set, only that state is drawn. */
  readonly role?: string;
  /** The id of a state, or a suffix of it. Only that state and its descendants are drawn. */
  readonly state?: string;
  readonly depth?: number;
  /** Whether invoked machines are drawn. */
  readonly children?: boolean;
  /** The path of a file with counts of instances by state. */
  readonly instances?: string;
  readonly active?: readonly string[];
  /** The path of a file with transition coverage. */
  readonly coverage?: string;
  readonly theme: Theme;
  /** The output file, or the folder for several diagrams. Default: standard output. */
  readonly out?: string;
  /** Whether to draw an overview, and further pictures that each fit on one screen. */
  readonly split?: boolean;
  /** Whether to compare the output files with what would be written, instead of writing. */
  readonly check?: boolean;
  /** Whether to draw again whenever a source changes. */
  readonly watch?: boolean;
  /** Whether loaded modules may write files, start processes, connect and run actors. */
  readonly allowSideEffects?: boolean;
}

type FormatWriter = (
  chart: Chart,
  source: DiagramSource,
  style: PictureOptions,
) => string | Promise<string>;

const writers: Readonly<Record<Exclude<DiagramFormat, 'png'>, FormatWriter>> = {
  svg: (chart, { title, isOverview }, style) => {
    const options = { ...style, ...(title !== undefined && { title }) };
    const { detail: _detail, direction: _direction, allArrows: _allArrows, ...plain } = options;
    return isOverview ? toOverviewSvg(chart, plain) : toSvg(chart, options);
  },
  html: (chart, { title }, style) =>
    toHtml(chart, { ...style, ...(title !== undefined && { title }) }),
  mermaid(chart) {
    const text = toMermaid(chart);
    const problem = mermaidSizeProblem(chart, text);
    const remedy = 'draw a part with --depth or --state, or use --format html';
    if (problem !== undefined)
      process.stderr.write(
        `raftchart: ${chart.id} is too large for Mermaid: ${problem}; ${remedy}\n`,
      );
    return text;
  },
  dot: toDot,
  json: toJson,
  scxml: toScxml,
  plantuml: toPlantUml,
};

const formatsByExtension: Readonly<Record<string, DiagramFormat>> = {
  '.svg': 'svg',
  '.png': 'png',
  '.html': 'html',
  '.htm': 'html',
  '.mmd': 'mermaid',
  '.mermaid': 'mermaid',
  '.dot': 'dot',
  '.gv': 'dot',
  '.json': 'json',
  '.scxml': 'scxml',
  '.puml': 'plantuml',
  '.plantuml': 'plantuml',
};

/** Returns the text of a diagram. For PNG, that is the SVG from which the image is made. */
export async function renderDiagram(
  source: DiagramSource,
  format: DiagramFormat,
  options: DiagramOptions,
): Promise<string> {
  const { role, detail, direction, allArrows } = options;
  if (source.isOverview && format !== 'svg' && format !== 'png')
    throw badInput('overview: available only as --format svg or png; use server for other formats');
  const theme = themeOf(format, options);
  const chart = transformedChart(source, options);
  const write = writers[format === 'png' ? 'svg' : format];
  const title = role === undefined ? source.title : `${chart.name}: ${role}`;
  const style = { theme, detail, direction, allArrows };
  return Promise.resolve(write(chart, { ...source, title }, style)).catch(throwAsCliError);
}

/** One picture of `--split`. */
export interface RenderedPart {
  /** What the name of its file has before the extension, such as `.paying.card`. */
  readonly suffix: string;
  readonly text: string;
  readonly fitsScreen: boolean;
}

export async function renderParts(
  source: DiagramSource,
  format: DiagramFormat,
  options: DiagramOptions,
): Promise<readonly RenderedPart[]> {
  const chart = transformedChart(source, options);
  const parts = await splitChart(chart, options).catch(throwAsCliError);
  const used = new Set<string>();
  return parts.map(({ path: names, drawing }) => {
    let suffix = names.map((name) => `.${fileNameOf(name)}`).join('');
    while (used.has(suffix.toLowerCase())) suffix += '_';
    used.add(suffix.toLowerCase());
    const text = svgOf(drawing, [chart.name, ...names].join('.'), themeOf(format, options));
    return { suffix, text, fitsScreen: fitsScreen(drawing) };
  });
}

/** An image cannot follow the reader's color scheme. */
function themeOf(format: DiagramFormat, { theme }: DiagramOptions): Theme {
  return format === 'png' && theme === 'auto' ? 'light' : theme;
}

function transformedChart(source: DiagramSource, options: DiagramOptions): Chart {
  const { role, state, depth, active, coverage, instances } = options;
  let chart = coverage === undefined ? source.chart : withCoverageFile(source, coverage);
  if (instances !== undefined) chart = withInstancesFile(chart, instances);
  if (role !== undefined) chart = withOptionErrors('--role', () => partOf(chart, role));
  if (state !== undefined) chart = withOptionErrors('--state', () => subtreeOf(chart, state));
  if (active !== undefined) chart = withOptionErrors('--active', () => withActive(chart, active));
  // With `--state`, add one level, so that the selected state does not count towards the depth.
  return depth === undefined ? chart : withDepth(chart, depth + Number(state !== undefined));
}

/** Calls `transform`, and reports an unknown state name as bad input for `option`. */
function withOptionErrors(option: string, transform: () => Chart): Chart {
  try {
    return transform();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw badInput(`${option}: ${error.message}`, error);
  }
}

/** Returns the usual extension of a format's files, with the dot. */
export function extensionOf(format: DiagramFormat): string {
  return Object.keys(formatsByExtension).find((key) => formatsByExtension[key] === format)!;
}

export function hasFormatExtension(file: string): boolean {
  return Object.hasOwn(formatsByExtension, path.extname(file).toLowerCase());
}

export function formatOf(out: string | undefined): DiagramFormat {
  if (out === undefined) return 'svg';
  const format = formatsByExtension[path.extname(out).toLowerCase()];
  if (format !== undefined) return format;
  throw badInput(`${out}: cannot infer the format from the extension; add --format`);
}

const countsSchema: Schema = {
  type: 'object',
  additionalProperties: { type: 'integer', minimum: 0 },
};

const instancesSchema: Schema = {
  type: 'object',
  properties: { byState: countsSchema },
  required: ['byState'],
};

/** Annotates a chart with the instance counts in `file`. Throws a usage error for bad input. */
function withInstancesFile(chart: Chart, file: string): Chart {
  const counts = inputJson(file, instancesSchema) as InstancesByState;
  const chartWithCounts = withInstances(chart, counts);
  const hasCounts = Object.values(counts.byState).some((count) => count > 0);
  if (!hasCounts || statesOf(chartWithCounts).some(({ instances = 0 }) => instances > 0))
    return chartWithCounts;
  throw badInput(`${inputName(file)}: no state of ${chart.id} is listed in byState`);
}

/**
 * Annotates a chart with the coverage in `file`. The file holds either the output of `simulate
 * --json` or a count for each transition name. Throws a usage error (exit code 2) for bad input.
 */
function withCoverageFile({ chart, isSimulated }: DiagramSource, file: string): Chart {
  const text = inputText(file);
  const fileName = inputName(file);
  if (!isSimulationResult(text)) {
    const counts = parseCounts(text, fileName);
    assertCountsMatch(chart, counts, fileName);
    return withCoverage(chart, counts);
  }
  const result = parseInput(() => parseJson(text, resultSchema, fileName)) as CampaignResult;
  if (isSimulated) return withUntaken(chart, result.transitions.untaken);
  throw badInput(
    `${fileName}: the simulator does not cover ${chart.id}; give counts by transition instead`,
  );
}

function parseCounts(text: string, fileName: string): TransitionCounts {
  try {
    return parseJson(text, countsSchema, fileName) as TransitionCounts;
  } catch (error) {
    if (!(error instanceof BadInput)) throw error;
    throw badInput(`${error.message}; expected the output of "simulate --json"`, error);
  }
}

/** Throws if `counts` has entries, but none that names a transition of this chart. */
function assertCountsMatch(chart: Chart, counts: TransitionCounts, fileName: string): void {
  const transitionNames = statesOf(chart).flatMap(({ transitions }) =>
    transitions.map(({ line }) => line),
  );
  const isEmpty = transitionNames.length === 0 || Object.keys(counts).length === 0;
  if (isEmpty || transitionNames.some((line) => Object.hasOwn(counts, line))) return;
  throw badInput(
    `${fileName}: no transition of ${chart.id} is listed; names look like "${transitionNames[0]}"`,
  );
}

function isSimulationResult(text: string): boolean {
  try {
    return typeof JSON.parse(text).transitions === 'object';
  } catch {
    // Invalid JSON is reported later by the coverage parser, which also gives the position.
    return false;
  }
}
