/** `raftchart diagram`: exports a built-in statechart or any XState 5 machine. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { Chart } from '../../diagram/chart.js';
import type { Theme } from '../../diagram/drawing/theme.js';
import { toOverviewSvg } from '../../diagram/drawing/toOverviewSvg.js';
import { toSvg } from '../../diagram/drawing/toSvg.js';
import { toDot } from '../../diagram/formats/toDot.js';
import { toJson } from '../../diagram/formats/toJson.js';
import { toMermaid } from '../../diagram/formats/toMermaid.js';
import { toPlantUml } from '../../diagram/formats/toPlantUml.js';
import { toScxml } from '../../diagram/formats/toScxml.js';
import { partOf } from '../../diagram/partOf.js';
import { withActive } from '../../diagram/withActive.js';
import { Refusal, refuse } from '../refusal.js';
import { withCoverageFile } from './diagramCoverage.js';
import type { DiagramFormat } from './diagramNames.js';
import { badInput, type DiagramSource, diagramSource } from './diagramSource.js';

export interface DiagramOptions {
  /** Default: inferred from the extension of `out`, or svg. */
  readonly format?: DiagramFormat;
  /** Draw only this top-level state. */
  readonly role?: string;
  /** The names of the states to mark as active. */
  readonly active?: readonly string[];
  /** The path of a file with transition coverage. */
  readonly coverage?: string;
  readonly theme: Theme;
  /** The output file. Default: standard output. */
  readonly out?: string;
}

type FormatWriter = (chart: Chart, source: DiagramSource, theme: Theme) => string | Promise<string>;

const writers: Readonly<Record<DiagramFormat, FormatWriter>> = {
  svg: (chart, { title, isOverview }, theme) => {
    const options = { theme, ...(title !== undefined && { title }) };
    return isOverview ? toOverviewSvg(chart, options) : toSvg(chart, options);
  },
  mermaid: toMermaid,
  dot: toDot,
  json: toJson,
  scxml: toScxml,
  plantuml: toPlantUml,
};

/** The format for each file extension. */
const formatsByExtension: Readonly<Record<string, DiagramFormat>> = {
  '.svg': 'svg',
  '.mmd': 'mermaid',
  '.mermaid': 'mermaid',
  '.dot': 'dot',
  '.gv': 'dot',
  '.json': 'json',
  '.scxml': 'scxml',
  '.puml': 'plantuml',
  '.plantuml': 'plantuml',
};

/** Resolves once the output is written. */
export async function diagram(name: string, options: DiagramOptions): Promise<void> {
  const { out, theme, role } = options;
  const format = options.format ?? formatOf(out);
  const source = await diagramSource(name);
  if (source.isOverview && format !== 'svg') {
    throw badInput(`${name}: available only as --format svg; use server for other formats`);
  }
  const chart = transformedChart(source, options);
  const write = writers[format];
  const title = role === undefined ? source.title : `${chart.name}: ${role}`;
  const text = await Promise.resolve(write(chart, { ...source, title }, theme)).catch(refuse);
  if (out !== undefined) return writeOut(out, text);
  // Ignore write errors: the reader may have closed the pipe.
  await new Promise<void>((resolve) => process.stdout.write(text, () => resolve()));
}

function transformedChart(
  source: DiagramSource,
  { role, active, coverage }: DiagramOptions,
): Chart {
  const counted = coverage === undefined ? source.chart : withCoverageFile(source, coverage);
  const part =
    role === undefined ? counted : withOptionErrors('--role', () => partOf(counted, role));
  return active === undefined ? part : withOptionErrors('--active', () => withActive(part, active));
}

/** Reports an unknown state name as bad input for `option`. */
function withOptionErrors(option: string, transform: () => Chart): Chart {
  try {
    return transform();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw badInput(`${option}: ${error.message}`, error);
  }
}

function formatOf(out: string | undefined): DiagramFormat {
  if (out === undefined) return 'svg';
  const format = formatsByExtension[path.extname(out).toLowerCase()];
  if (format !== undefined) return format;
  throw badInput(`${out}: cannot infer the format from the extension; add --format`);
}

function writeOut(out: string, text: string): void {
  try {
    writeFileSync(out, text);
  } catch (error) {
    const { code = 'an error' } = error as NodeJS.ErrnoException;
    const reason = { ENOENT: 'there is no such folder', EISDIR: 'it is a folder' }[code] ?? code;
    throw new Refusal(`${out}: ${reason}; name a file that can be written`, { cause: error });
  }
}
