/** Expands the patterns of `raftchart diagram`, and finds every machine in the files. */

import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { globSync, isDynamicPattern } from 'tinyglobby';
import { bomEncoding } from '../../actors/basics/textEncoding.js';
import type { ChartOptions } from '../../diagram/chart.js';
import { modulePattern, seemsToHoldMachine } from '../../diagram/loading/nodeSourceFiles.js';
import { parameterReason } from '../../diagram/loading/placeholder.js';
import { badInput } from '../cliError.js';
import { builtInCharts } from './builtInCharts.js';
import {
  type DiagramSource,
  diagramSource,
  isBuiltInChart,
  isLoadable,
  type Loading,
  machinesIn,
  selectMachine,
  sourceOf,
  splitSource,
} from './diagramSource.js';

/** Test files create machines of their own, and fail outside their test runner. */
const testFilePattern = /\.(?:test|spec|stories|d)\.[cm]?[jt]sx?$|(?:^|\/)__(?:tests|mocks)__\//u;

const sourceBytesMax = 16 * 2 ** 20;

export function isPattern(argument: string): boolean {
  return isDynamicPattern(argument) && !existsSync(splitSource(argument).file);
}

/** Returns the arguments with each pattern replaced by its files. `!pattern` excludes files. */
export function expandPatterns(args: readonly string[], includesTests = false): readonly string[] {
  const exclusions = args.filter((argument) => argument.startsWith('!') && isPattern(argument));
  const ignore = ['**/node_modules/**', ...exclusions.map((pattern) => pattern.slice(1))];
  const expand = (pattern: string) =>
    globSync(pattern, { ignore, expandDirectories: false, absolute: path.isAbsolute(pattern) })
      .filter(
        (file) => includesTests || testFilePattern.test(pattern) || !testFilePattern.test(file),
      )
      .sort();
  const included = args.filter((argument) => !exclusions.includes(argument));
  return [...new Set(included.flatMap((item) => (isPattern(item) ? expand(item) : item)))];
}

/** Names the tests and stories with machines that the patterns leave out. */
export function noteSkippedTests(args: readonly string[], note: Loading['note']): void {
  const included = new Set(expandPatterns(args));
  const tests = expandPatterns(args, true).filter(
    (file) => !included.has(file) && !/\.d\.\w+$/u.test(file) && seemsToHoldMachine(textOf(file)),
  );
  if (tests.length > 0)
    note(`tests and stories are skipped unless named (${tests.length}): ${tests.join(', ')}`);
}

/**
 * Returns the text of a file to search in, or an empty text if it is unreadable or too large for a
 * source. Invalid bytes are replaced, so that such a file with a machine is found, and refused.
 */
export function textOf(file: string): string {
  try {
    if (statSync(file).size > sourceBytesMax) return '';
    const bytes = readFileSync(file);
    return new TextDecoder(bomEncoding(bytes)).decode(bytes);
  } catch {
    return '';
  }
}

/** A chart with the path of its diagram in the output folder, without an extension. */
export interface NamedSource {
  readonly stem: string;
  /** Throws a usage error if the machine cannot be drawn. */
  readonly load: () => DiagramSource;
  /** The name of the exported function, if the machine's states depend on its arguments. */
  readonly factory?: string | undefined;
}

/** Returns the deepest folder that contains everything that the arguments can name. */
export function baseFolderOf(args: readonly string[]): string {
  const folders = args
    .filter((argument) => !argument.startsWith('!') && !isBuiltInChart(argument))
    .map((argument) => {
      const fixed = isPattern(argument) ? argument.replace(/[*?[{(].*/su, '_') : argument;
      return path.dirname(path.resolve(splitSource(fixed).file)).split(path.sep);
    });
  const [first = []] = folders;
  const depth = first.findIndex((name, i) => folders.some((other) => other[i] !== name));
  return (depth < 0 ? first : first.slice(0, depth)).join(path.sep) + path.sep;
}

interface Selection {
  /** The folder that the output folder mirrors. */
  readonly base: string;
  readonly isOneOfMany: boolean;
}

interface LoadingOfAll extends Loading {
  /** Gets the error of each file that cannot be loaded. */
  readonly onError: (error: unknown) => [];
  /** Gets a message for each file that seems to hold a machine, but yields none. */
  readonly onSkipped: (message: string) => void;
}

/**
 * Returns the charts of several files. A factory whose states depend on its arguments is drawn
 * where the other files call it.
 */
export async function sourcesOfAll(
  files: readonly string[],
  selection: Selection,
  options: ChartOptions,
  { onError, onSkipped, ...loading }: LoadingOfAll,
): Promise<readonly NamedSource[]> {
  const failed = new Set<string>();
  /** The real paths of the files that ran as a part of another file's machines. */
  const imported = new Set<string>();
  const load = async (file: string, factories: readonly string[] = []) => {
    const read: string[] = [];
    const onRead = (name: string, version: string): void => {
      read.push(name);
      loading.onRead?.(name, version);
    };
    try {
      const sources = await sourcesOf(file, selection, options, { ...loading, factories, onRead });
      if (sources.length > 0) for (const name of read) imported.add(name);
      return sources;
    } catch (error) {
      failed.add(file);
      return onError(error);
    }
  };
  const byFile = new Map<string, readonly NamedSource[]>();
  for (const file of files) byFile.set(file, await load(file));
  const factoriesOf = (file: string) => byFile.get(file)!.flatMap(({ factory }) => factory ?? []);
  const allFactories = files.flatMap(factoriesOf).filter((name) => name !== 'default');
  const drawnFactories = new Set<string | undefined>();
  const modules = files.filter((file) => modulePattern.test(file) && existsSync(file));
  for (const file of allFactories.length === 0 ? [] : modules) {
    const text = textOf(file);
    const calls = [...text.matchAll(/([\w$]+)\s*[(<]/gu)].map(([, name]) => name);
    const factories = allFactories.filter(
      (name) => calls.includes(name) && !factoriesOf(file).includes(name),
    );
    if (factories.length === 0) continue;
    const sources = await load(file, factories);
    if (sources.length <= byFile.get(file)!.length) continue;
    byFile.set(file, sources);
    for (const name of factories) drawnFactories.add(name);
  }
  for (const [file, sources] of byFile) {
    if (sources.length > 0 || failed.has(file)) continue;
    const reason = skipReasonOf(file, imported);
    if (reason !== undefined) onSkipped(`${file}: skipped, because ${reason}`);
  }
  return [...byFile.values()].flat().filter(({ factory }) => !drawnFactories.has(factory));
}

/** Explains why a file has yielded no machine. Returns undefined if it seems to hold none. */
function skipReasonOf(file: string, imported: ReadonlySet<string>): string | undefined {
  if (statSync(file, { throwIfNoEntry: false })?.isDirectory())
    return `it is a folder; use a quoted pattern, such as '${file}/**/*.ts'`;
  const text = textOf(file);
  if (!seemsToHoldMachine(text)) return undefined;
  if (imported.has(realpathSync(file)) && !/\bcreateMachine\b/u.test(text)) return undefined;
  if (!isLoadable(file))
    return 'machines are read only from JavaScript, TypeScript, Vue, Svelte and JSON';
  return modulePattern.test(file)
    ? "it has states, but no call of XState's createMachine; name it alone to load its exports"
    : 'it is not valid JSON with "initial" and "states" at the top';
}

/**
 * Returns the charts of one argument. With `isOneOfMany`, a file runs only if its syntax shows that
 * it creates a machine, and a file without machines is no error.
 */
async function sourcesOf(
  argument: string,
  { base, isOneOfMany }: Selection,
  options: ChartOptions,
  loading: Loading,
): Promise<readonly NamedSource[]> {
  if (isBuiltInChart(argument)) return [{ stem: argument, load: () => builtInCharts[argument] }];
  const { file, name } = splitSource(argument);
  const stem = path.relative(base, file).replace(/\.[^./\\]+$/u, '');
  const stemOf = (suffix: string) => `${stem}.${fileNameOf(suffix)}`;
  if (name !== undefined) {
    const source = await diagramSource(argument, options, loading);
    return [{ stem: stemOf(name), load: () => source }];
  }
  if (isOneOfMany && existsSync(file) && !isLoadable(file)) return [];
  const found = await machinesIn(file, options, {
    ...loading,
    checksSyntaxFirst: isOneOfMany,
    triesNode: loading.triesNode && !isOneOfMany,
  });
  // A machine that the file only passes on is drawn with the file that creates it. But a module
  // that is named alone stands for all the machines that it replicates.
  const own = found.machines.filter(({ isOwn }) => isOwn);
  const takesAll = own.length === 0 || found.replicates;
  const machines = takesAll && !isOneOfMany ? found.machines : own;
  if (machines.length === 0 && !isOneOfMany) selectMachine(found, file, undefined);
  return machines.map((machine) => ({
    stem: machines.length === 1 ? stem : stemOf(machine.names[0]!),
    load: () => sourceOf(machine, file),
    factory:
      machine.isExported && machine.problem?.endsWith(parameterReason)
        ? machine.names[0]
        : undefined,
  }));
}

export function fileNameOf(name: string): string {
  return name.replaceAll(/[^\p{L}\p{N}_-]+/gu, '_');
}

export function noMachineError(args: readonly string[], fileCount: number): Error {
  const problem = fileCount === 0 ? 'no file matches' : 'no file calls createMachine';
  return badInput(`${args.join(' ')}: ${problem}; check the pattern and the current folder`);
}
