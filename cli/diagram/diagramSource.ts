/** Resolves an argument of `raftchart diagram`: a built-in chart, or machines from a file. */
import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import type { ChartOptions } from '../../diagram/chart.js';
import { withCode } from '../../diagram/hiddenCode.js';
import { isJson, modulePattern } from '../../diagram/loading/nodeSourceFiles.js';
import { nearestName } from '../../machines/basics/nearestName.js';
import { badInput, type CliError } from '../cliError.js';
import { type BuiltInChart, builtInCharts } from './builtInCharts.js';
import { type BuiltInChartName, builtInChartNames } from './diagramNames.js';
import type { ChartLoader } from './loading/chartLoader.js';
import type {
  LoadedFile,
  LoadedMachine,
  LoadOptions,
  LoadProgress,
} from './loading/loadingProtocol.js';

const blockedNotesMax = 10;

/** A chart to draw. Only the built-in charts have a title. */
export interface DiagramSource extends Omit<BuiltInChart, 'title'> {
  readonly title?: string | undefined;
  readonly origin?: LoadedMachine;
}

/** How a run of the command reads its sources. */
export interface Loading extends LoadOptions {
  readonly loader: ChartLoader;
  /** Called for each source that is read, with its version at that time. */
  readonly onRead?: (file: string, version: string) => void;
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
  return sourceOf(selectMachine(await machinesIn(file, options, loading, name), file, name), file);
}

export function isLoadable(file: string): boolean {
  return modulePattern.test(file) || isJson(file);
}

/** Returns every machine of a file. Throws a usage error if the file cannot be loaded. */
export async function machinesIn(
  file: string,
  { children }: ChartOptions,
  { loader, note, onRead, ...options }: Loading,
  name?: string,
): Promise<LoadedFile> {
  assertLoadable(file);
  const blocked = new Set<string>();
  const onProgress = (progress: LoadProgress): void => {
    if (progress.type === 'read') return onRead?.(progress.file, progress.version);
    const { operation } = progress;
    if (!blocked.has(operation) && blocked.add(operation).size <= blockedNotesMax)
      note(`${file}: blocked ${operation}; --allow-side-effects permits it`);
  };
  const request = { ...options, file: path.resolve(file), name, children };
  const found = await loader.load(request, onProgress).catch((error: Error) => {
    throw badInput(`${file}: it cannot be loaded: ${error.message}`, error);
  });
  for (const [label, code] of found.code) withCode(label, code, {});
  if (blocked.size > blockedNotesMax)
    note(`${file}: blocked ${blocked.size - blockedNotesMax} more operations`);
  if (found.machines.length === 0 || options.purpose === 'lint') return found;
  if (found.replaced.length > 0) note(`${file}: placeholders replace ${found.replaced.join(', ')}`);
  for (const error of found.errors) note(`${file}: a statement was skipped: ${error}`);
  return found;
}

/** Returns the chart of a machine. Throws a usage error if the machine was rejected. */
export function sourceOf(origin: LoadedMachine, file: string): DiagramSource {
  const { chart, problem, names } = origin;
  if (chart === undefined) throw badInput(`${file}#${names[0]} cannot be drawn: ${problem}`);
  return { chart, isSimulated: false, origin };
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
  const hasKnownExtension = isLoadable(file);
  if (!existsSync(file)) {
    if (!hasKnownExtension) throw unknownNameError(file);
    throw badInput(`${file}: there is no such file; name a file that can be read`);
  }
  if (statSync(file).isDirectory())
    throw badInput(`${file}: it is a folder; name a file in it, or a pattern: '${file}/**/*.ts'`);
  if (!hasKnownExtension)
    throw badInput(
      `${file}: not a module; name a JavaScript, TypeScript, Vue, Svelte or JSON file`,
    );
}

/** Returns the named machine, or else the default export, or the only (exported) machine. */
export function selectMachine(
  { machines, exportNames, errors }: LoadedFile,
  file: string,
  name: string | undefined,
): LoadedMachine {
  if (machines.length === 0 && errors.length > 0)
    throw badInput(`${file}: it cannot be loaded: ${errors[0]}`);
  const namesOf = (list: readonly LoadedMachine[]) => list.map(({ names }) => names[0]!);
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
  const own = machines.filter(({ isOwn }) => isOwn);
  const candidates = [exported, own].find(({ length }) => length > 0) ?? machines;
  if (new Set(candidates.map((found) => found.chart ?? found)).size === 1) return candidates[0]!;
  const choicesText = namesOf(machines)
    .map((choice) => `${file}#${choice}`)
    .join(', ');
  throw badInput(
    `${file}: it has several machines; choose one of ${choicesText}, or end --out with a slash`,
  );
}
