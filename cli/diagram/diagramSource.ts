/** Resolves an argument of `raftchart diagram`: a built-in chart, or machines from a file. */
import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { type AnyStateMachine, type ChartOptions, chartOf } from '../../diagram/chart.js';
import { withCodeOf } from '../../diagram/hiddenCode.js';
import { nearestName } from '../../diagram/nearestName.js';
import {
  definesMachine,
  type FoundMachine,
  type FoundMachines,
  findMachines,
  importMachines,
  isJson,
  type SearchOptions,
} from '../../services/loading/charts/nodeFindMachines.js';
import { messageOf, modulePattern } from '../../services/loading/charts/nodeModuleRunner.js';
import { restricted } from '../../services/loading/charts/nodeRestriction.js';
import { withoutMarks } from '../../services/loading/charts/placeholder.js';
import { badInput, type CliError } from '../cliError.js';
import { type BuiltInChart, builtInCharts } from './builtInCharts.js';
import { type BuiltInChartName, builtInChartNames } from './diagramNames.js';

const blockedNotesMax = 10;

/** A chart to draw. Only the built-in charts have a title. */
export interface DiagramSource extends Omit<BuiltInChart, 'title'> {
  readonly title?: string | undefined;
  readonly origin?: MachineOrigin;
}

/** The machine behind a chart, and the file that it was loaded from. */
export interface MachineOrigin {
  readonly machine: AnyStateMachine;
  readonly file: string;
  readonly name: string;
}

/** How a run of the command reads its sources. */
export interface Loading extends SearchOptions {
  /** Whether Node may import a module that the search fails on. Node reads a module only once. */
  readonly triesNode: boolean;
  readonly allowSideEffects?: boolean | undefined;
  /** Whether to leave out the remarks about placeholders. */
  readonly isBrief?: boolean;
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
  return sourceOf(selectMachine(await machinesIn(file, loading, name), file, name), file, options);
}

/** Whether a file that a pattern has matched is worth running. */
export function isMachineFile(file: string, loading: Loading): boolean {
  if (!modulePattern.test(file) && !isJson(file)) return false;
  try {
    return definesMachine(path.resolve(file), loading);
  } catch (error) {
    throw loadError(file, error);
  }
}

/** Returns every machine of a file. Throws a usage error if the file cannot be loaded. */
export async function machinesIn(
  file: string,
  loading: Loading,
  name?: string,
): Promise<FoundMachines> {
  assertLoadable(file);
  const { note, allowSideEffects } = loading;
  const blocked = new Set<string>();
  const onBlocked = (operation: string) => {
    if (!blocked.has(operation) && blocked.add(operation).size <= blockedNotesMax)
      note(`${file}: blocked ${operation}; --allow-side-effects permits it`);
  };
  const search = () => searchFile(path.resolve(file), loading, name);
  const found = await (allowSideEffects ? search() : restricted(search, onBlocked)).catch(
    (error: unknown) => Promise.reject(loadError(file, error)),
  );
  if (blocked.size > blockedNotesMax)
    note(`${file}: blocked ${blocked.size - blockedNotesMax} more operations`);
  if (found.machines.length === 0 || loading.isBrief) return found;
  if (found.replaced.length > 0) note(`${file}: placeholders replace ${found.replaced.join(', ')}`);
  for (const error of found.errors) note(`${file}: a statement was skipped: ${error}`);
  return found;
}

async function searchFile(file: string, loading: Loading, name?: string): Promise<FoundMachines> {
  const hasWanted = ({ machines }: FoundMachines) =>
    machines.some(({ names, problem }) => !problem && (!name || names.includes(name)));
  const found = await findMachines(file, loading, name);
  const lacksExport = found.machines.some(({ isExported, problem }) => isExported && problem);
  const isDone = hasWanted(found) && (name !== undefined || !lacksExport);
  if (isDone || !loading.triesNode || found.exportNames.length === 0) return found;
  const imported = await importMachines(file);
  if (imported === undefined || !hasWanted(imported)) return found;
  // Node sees only the exported machines.
  const others = found.machines.filter(
    ({ names }) => !imported.machines.some((other) => names.includes(other.names[0]!)),
  );
  return { ...imported, machines: [...imported.machines, ...others] };
}

function loadError(file: string, cause: unknown): CliError {
  return badInput(`${file}: it cannot be loaded: ${messageOf(cause)}`, cause);
}

/** Returns the chart of a machine. Throws a usage error if the machine was rejected. */
export function sourceOf(found: FoundMachine, file: string, options: ChartOptions): DiagramSource {
  const { machine, problem, names } = found;
  if (problem !== undefined) throw badInput(`${file}#${names[0]} cannot be drawn: ${problem}`);
  const chart = chartOf(machine!, options);
  // Built-in actions, such as `raise`, keep their arguments out of the checked configuration.
  return {
    chart: withoutAnyMarks(chart),
    isSimulated: false,
    origin: { machine: machine!, file, name: names[0]! },
  };
}

function withoutAnyMarks<T>(value: T): T {
  if (typeof value === 'string') return withoutMarks(value) as T;
  if (typeof value !== 'object' || value === null) return value;
  const copy = Array.isArray(value)
    ? value.map(withoutAnyMarks)
    : Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withoutAnyMarks(item)]));
  return withCodeOf(value, copy) as T;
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
