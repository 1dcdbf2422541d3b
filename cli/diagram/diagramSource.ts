/** Resolves an argument of `raftchart diagram`: a built-in chart, or machines from a file. */
import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { type ChartOptions, chartOf } from '../../diagram/chart.js';
import { nearestName } from '../../diagram/nearestName.js';
import { importNatively } from '../../services/mapReduce/loading/nodeImportModule.js';
import { badInput, type CliError } from '../cliError.js';
import { type BuiltInChart, builtInCharts } from './builtInCharts.js';
import { type BuiltInChartName, builtInChartNames } from './diagramNames.js';
import {
  type FoundMachine,
  type FoundMachines,
  findMachines,
  isJson,
  isMachine,
  type SearchOptions,
} from './loading/findMachines.js';
import { messageOf, modulePattern } from './loading/moduleRunner.js';
import { withoutMarks } from './loading/placeholder.js';

/** A chart to draw. Only the built-in charts have a title. */
export interface DiagramSource extends Omit<BuiltInChart, 'title'> {
  readonly title?: string | undefined;
}

/** How a run of the command reads its sources. */
export interface Loading extends SearchOptions {
  /** Whether Node's own loader gets the first try. It never reads a module a second time. */
  readonly triesNode: boolean;
  /** Prints a remark for the user. */
  readonly note: (text: string) => void;
}

export function isBuiltInChart(source: string): source is BuiltInChartName {
  return Object.hasOwn(builtInCharts, source);
}

/** Splits `FILE#name`. */
export function splitSource(source: string): { file: string; name: string | undefined } {
  const [, file = source, name] = /^(.+?)#([^#]*)$/u.exec(source) ?? [];
  return { file, name };
}

/**
 * Loads the chart that `source` names: a built-in chart, a file (`FILE`), or one machine of a file
 * (`FILE#name`). Throws a usage error for bad input.
 */
export async function diagramSource(
  source: string,
  options: ChartOptions,
  loading: Loading,
): Promise<DiagramSource> {
  if (isBuiltInChart(source)) return builtInCharts[source];
  const { file, name } = splitSource(source);
  assertLoadable(file);
  const native = loading.triesNode && !isJson(file) ? await exportedMachines(file) : undefined;
  const isFound = native?.machines.some(({ names }) => name === undefined || names.includes(name));
  const found = isFound ? native! : await machinesIn(file, loading, name);
  return sourceOf(selectMachine(found, file, name), file, options);
}

/** Returns every machine of a file. Throws a usage error if the file cannot be loaded. */
export async function machinesIn(
  file: string,
  { note, ...options }: Loading,
  name?: string,
): Promise<FoundMachines> {
  assertLoadable(file);
  const found = await findMachines(path.resolve(file), options, name).catch((error: unknown) => {
    throw badInput(`${file}: it cannot be loaded: ${messageOf(error)}`, error);
  });
  if (found.machines.length === 0) return found;
  if (found.replaced.length > 0) note(`${file}: placeholders replace ${found.replaced.join(', ')}`);
  for (const error of found.errors) note(`${file}: a statement was skipped: ${error}`);
  return found;
}

/** Returns the chart of a machine. Throws a usage error if the machine was rejected. */
export function sourceOf(found: FoundMachine, file: string, options: ChartOptions): DiagramSource {
  const { machine, problem, names } = found;
  if (problem !== undefined) throw badInput(`${file}#${names[0]} cannot be drawn: ${problem}`);
  const chart = chartOf(machine!, options);
  // Built-in actions, such as `raise`, keep their arguments out of the checked configuration.
  return { chart: withoutAnyMarks(chart), isSimulated: false };
}

function withoutAnyMarks<T>(value: T): T {
  if (typeof value === 'string') return withoutMarks(value) as T;
  if (Array.isArray(value)) return value.map(withoutAnyMarks) as T;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, withoutAnyMarks(item)]),
  ) as T;
}

function unknownNameError(source: string): CliError {
  const nearest = nearestName(source, builtInChartNames);
  const hint =
    nearest === undefined
      ? `name one of ${builtInChartNames.join(', ')}`
      : `did you mean ${nearest}?`;
  return badInput(`${source}: there is no such machine here, and no such file; ${hint}`);
}

function assertLoadable(file: string): void {
  const hasKnownExtension = modulePattern.test(file) || isJson(file);
  if (!existsSync(file)) {
    if (!hasKnownExtension) throw unknownNameError(file);
    throw badInput(`${file}: there is no such file; name a file that can be read`);
  }
  if (statSync(file).isDirectory())
    throw badInput(`${file}: it is a folder; name a file in it, or a pattern: '${file}/**/*.ts'`);
  if (!hasKnownExtension)
    throw badInput(`${file}: not a module; name a JavaScript, TypeScript or JSON file`);
}

/** Returns the machines that a module exports, or undefined if Node cannot load it. */
async function exportedMachines(file: string): Promise<FoundMachines | undefined> {
  const exports = await importNatively(path.resolve(file)).catch(() => undefined);
  if (exports === undefined) return undefined;
  const machines = Object.entries(exports).flatMap(([name, machine]) =>
    isMachine(machine) ? { names: [name], isExported: true, isOwn: true, machine } : [],
  );
  return { machines, exportNames: Object.keys(exports), replaced: [], errors: [] };
}

/** Returns the named machine, or else the default export, or the only (exported) machine. */
export function selectMachine(
  { machines, exportNames, errors }: FoundMachines,
  file: string,
  name: string | undefined,
): FoundMachine {
  if (machines.length === 0 && errors.length > 0)
    throw badInput(`${file}: it cannot be loaded: ${errors[0]}`);
  const namesOf = (list: readonly FoundMachine[]) => list.map(({ names }) => names[0]!);
  const availableText =
    machines.length === 0
      ? 'it defines no XState machine'
      : `it has ${namesOf(machines).join(', ')}`;
  const named = machines.find(({ names }) => names.includes(name ?? 'default'));
  if (named !== undefined) return named;
  if (name !== undefined) {
    const problem = exportNames.includes(name)
      ? `${name} is not an XState machine`
      : `there is no machine ${name}`;
    throw badInput(`${file}: ${problem}; ${availableText}`);
  }
  if (machines.length === 0)
    throw badInput(`${file}: ${availableText}; name the file that calls createMachine`);
  const exported = machines.filter(({ isExported }) => isExported);
  const candidates = exported.length > 0 ? exported : machines;
  if (new Set(candidates.map((found) => found.machine ?? found)).size === 1) return candidates[0]!;
  const choicesText = namesOf(machines)
    .map((choice) => `${file}#${choice}`)
    .join(', ');
  throw badInput(
    `${file}: it has several machines; choose one of ${choicesText}, or end --out with a slash`,
  );
}
