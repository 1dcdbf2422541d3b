/**
 * `raftchart diagram`: draws the machines that its arguments name, and then writes, checks or
 * watches the output files.
 *
 * Parts: `diagramFiles.ts` expands patterns, `diagramSource.ts` selects a machine, and `diagram.ts`
 * renders one chart. `loading/` runs an application's modules in a process of their own, in which
 * `diagram/loading` finds the machines.
 */

import { existsSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChartOptions } from '../../diagram/chart.js';
import { diffCharts } from '../../diagram/chartDiff.js';
import { elkSource } from '../../diagram/drawing/layeredLayout.js';
import { badInput, CliError } from '../cliError.js';
import {
  type DiagramOptions,
  extensionOf,
  formatOf,
  hasFormatExtension,
  renderDiagram,
  renderParts,
} from './diagram.js';
import {
  baseFolderOf,
  expandPatterns,
  isPattern,
  type NamedSource,
  noMachineError,
  noteSkippedTests,
  sourcesOfAll,
} from './diagramFiles.js';
import { isMarkdown, markdownOutputs } from './diagramMarkdown.js';
import {
  contentOf,
  isCurrent,
  type Output,
  otherDiagramsIn,
  writeOutput,
} from './diagramOutput.js';
import { type DiagramSource, diagramSource, type Loading, splitSource } from './diagramSource.js';
import { print, printNote } from './diagramTerminal.js';
import { type ChartLoader, withLoader } from './loading/chartLoader.js';
import { fileVersionOf } from './loading/loadingProtocol.js';

/** The poll interval of `--watch`, in ms. Polling also works on mounted and network folders. */
const watchIntervalMs = 300;

/** What loads the charts, where the command's text goes, and what ends `--watch`. */
export interface DiagramPorts {
  readonly loader: ChartLoader;
  readonly note: (text: string) => void;
  readonly signal?: AbortSignal;
}

/** Runs the command, and resolves once the output is written. */
export async function drawDiagrams(
  args: readonly string[],
  options: DiagramOptions,
): Promise<void> {
  await withLoader(options.allowSideEffects, (loader) =>
    drawWith({ loader, note: printNote }, args, options),
  );
}

export async function drawWith(
  ports: DiagramPorts,
  args: readonly string[],
  options: DiagramOptions,
): Promise<void> {
  // npx installs this package elsewhere, and leaves out an `elkjs` that the project has.
  elkSource.fallback = createRequire(path.resolve('package.json'));
  if (options.watch) return watch(args, options, ports);
  const { loader, note } = ports;
  const printed = await drawOnce(args, options, { loader, note, triesNode: true });
  if (printed !== undefined) await print(await contentOf(printed));
}

/** Writes or checks the files. Returns the diagram for standard output, if there is one. */
async function drawOnce(
  args: readonly string[],
  options: DiagramOptions,
  loading: Loading,
): Promise<Output | undefined> {
  const problems: CliError[] = [];
  const { outputs, orphans = [], isSingle } = await outputsOf(args, options, loading, problems);
  let staleCount = 0;
  for (const output of outputs) {
    const { file } = output;
    if (file === undefined) {
      if (options.check || options.watch) throw needsOutError(options);
      if (problems.length === 0) return output;
    } else if (!isCurrent(file, output)) {
      staleCount++;
      if (!options.check) await writeOutput(file, output);
      if (options.check) loading.note(`${file} is stale`);
      else if (!isSingle || options.watch) loading.note(`wrote ${file}`);
    }
  }
  for (const file of orphans) loading.note(`${file} belongs to no machine; delete it`);
  // The last problem becomes the command's error.
  for (const { message } of problems.slice(0, -1)) loading.note(message);
  if (problems.length > 0) throw problems.at(-1)!;
  if (options.check && staleCount > 0) {
    const count = `${staleCount} of ${outputs.length}`;
    throw new CliError(`stale files: ${count}; run the same command without --check`);
  }
  if (options.check && orphans.length > 0)
    throw new CliError(`diagrams without a machine: ${orphans.length}`);
  return undefined;
}

function needsOutError({ check }: DiagramOptions): CliError {
  return badInput(`${check ? '--check' : '--watch'} needs files; add --out`);
}

interface Rendered {
  readonly outputs: readonly Output[];
  /** The diagrams in the output folder that belong to no machine. */
  readonly orphans?: readonly string[];
  readonly isSingle: boolean;
}

/** Renders every diagram. Among several, a machine that fails is added to `problems`. */
async function outputsOf(
  args: readonly string[],
  options: DiagramOptions,
  loading: Loading,
  problems: CliError[],
): Promise<Rendered> {
  const { out } = options;
  const [first = '', ...others] = args;
  const isOneOfMany = others.length > 0 || isPattern(first);
  const isFolder = (first !== 'diff' || options.split === true) && namesFolder(options);
  const extension = extensionOf(options.format ?? 'svg');
  const render = async (source: DiagramSource, file?: string): Promise<Output[]> => {
    const format = options.format ?? formatOf(file);
    const isPng = format === 'png';
    if (!options.split)
      return [{ file, text: await renderDiagram(source, format, options), isPng }];
    if (file === undefined || !(isPng || format === 'svg'))
      throw badInput('--split writes several svg or png files; name one, or a folder, with --out');
    const { dir, name, ext } = path.parse(file);
    return (await renderParts(source, format, options)).map(({ suffix, text, fitsScreen }) => {
      const partFile = path.join(dir, name + suffix + ext);
      if (!fitsScreen) loading.note(`${partFile} is larger than a screen`);
      return { file: partFile, text, isPng };
    });
  };
  if (first === 'diff' || !(isOneOfMany || isFolder || isMarkdown(first))) {
    const source = await (first === 'diff'
      ? diffSource(others, options, loading)
      : diagramSource(first, options, loading));
    if (!isFolder) return { outputs: await render(source, out), isSingle: !options.split };
    const drawn = await render(source, path.join(out!, `diff${extension}`));
    return {
      outputs: drawn.map((output) => ({ ...output, createsFolder: true })),
      isSingle: false,
    };
  }

  const collect = (error: unknown): [] => {
    if (!(error instanceof CliError)) throw error;
    problems.push(error);
    return [];
  };
  const files = expandPatterns(args);
  const place = { base: baseFolderOf(args), isOneOfMany };
  let outputs: readonly Output[] = [];
  for (const file of files.filter(isMarkdown))
    outputs = [...outputs, ...(await markdownOutputs(file, loading).catch(collect))];
  const machineFiles = files.filter((file) => !isMarkdown(file));
  const sources = await sourcesOfAll(machineFiles, place, options, {
    ...loading,
    onError: collect,
    onSkipped: loading.note,
  });
  noteSkippedTests(args, loading.note);
  if (outputs.length + sources.length + problems.length === 0) {
    if (files.length === 0 || !files.every(isMarkdown)) throw noMachineError(args, files.length);
    throw badInput(`${args.join(' ')}: no block is marked with <!-- raftchart diagram FILE -->`);
  }
  const folder = isFolder || (out !== undefined && !hasFormatExtension(out)) ? out : undefined;
  if (folder === undefined && sources.length > 1)
    throw badInput(`there are ${sources.length} machines; name a folder with --out`);
  const draw = async ({ stem, load }: NamedSource): Promise<Output[]> => {
    if (folder === undefined) return render(load(), out);
    const file = path.join(folder, stem + extension);
    if (files.some((source) => path.resolve(source) === path.resolve(file)))
      throw badInput(`${file}: the diagram would replace a source; name another folder with --out`);
    const drawn = await render(load(), file);
    if (outputs.some((other) => drawn.some((output) => output.file === other.file)))
      throw badInput(`${file}: two machines have this name; draw them into separate folders`);
    return drawn.map((output) => ({ ...output, createsFolder: true }));
  };
  for (const source of sources) outputs = [...outputs, ...(await draw(source).catch(collect))];
  // A pattern names all machines, so any other diagram in its folder has lost its machine.
  const isComplete = folder !== undefined && problems.length === 0 && args.some(isPattern);
  const orphans = isComplete ? otherDiagramsIn(folder, extension, outputs) : [];
  return { outputs, orphans, isSingle: false };
}

/** Whether `--out` cannot be meant as a file. */
function namesFolder({ out, format }: DiagramOptions): boolean {
  if (out === undefined) return false;
  const hasNoFormat = format === undefined && path.extname(out) === '';
  return hasNoFormat || /[/\\]$/u.test(out) || statOf(out)?.isDirectory() === true;
}

function statOf(file: string) {
  try {
    return statSync(file);
  } catch {
    return undefined;
  }
}

/** Draws again whenever a file that was read changes, or the patterns match other files. */
async function watch(
  args: readonly string[],
  options: DiagramOptions,
  { loader, note, signal }: DiagramPorts,
): Promise<void> {
  if (options.out === undefined && !args.some(isMarkdown)) throw needsOutError(options);
  const isStopped = () => signal?.aborted === true;
  while (!isStopped()) {
    const files = expandPatterns(args);
    const inputs = [...files, options.coverage ?? [], options.instances ?? []].flat();
    const versions = new Map(inputs.map((file) => [file, fileVersionOf(file)]));
    const onRead = (file: string, version: string): void => {
      if (!versions.has(file)) versions.set(file, version);
    };
    await drawOnce(args, options, { loader, onRead, note, triesNode: false }).catch(
      (error: unknown) => {
        if (!(error instanceof CliError)) throw error;
        note(error.message);
      },
    );
    note('watching for changes');
    const hasChanged = () =>
      [...versions].some(([file, version]) => fileVersionOf(file) !== version) ||
      expandPatterns(args).join() !== files.join();
    do await sleep(watchIntervalMs);
    while (!isStopped() && !hasChanged());
  }
}

/** `raftchart diagram diff OLD NEW`: one chart with the differences between two versions. */
async function diffSource(
  args: readonly string[],
  options: ChartOptions,
  loading: Loading,
): Promise<DiagramSource> {
  if (args.length !== 2) throw badInput('diff: name two machines, as in diagram diff OLD NEW');
  // Both versions take the same loader, so that no difference comes from the compiler.
  const load = (version: string) =>
    loadVersion(version, options, { ...loading, purpose: 'diff', triesNode: false });
  const [before, after] = [await load(args[0]!), await load(args[1]!)];
  const { chart, differences } = diffCharts(before.chart, after.chart);
  for (const line of differences) loading.note(line);
  if (differences.length === 0) loading.note('the two charts do not differ');
  return { chart, title: `The changes of ${after.chart.name}`, isSimulated: false };
}

/** Loads a machine, or with `REVISION:FILE` its version in git, whose imports are as old. */
function loadVersion(
  version: string,
  options: ChartOptions,
  loading: Loading,
): Promise<DiagramSource> {
  const [, revision, source = version] = /^([^-:][^:]*):(.+)$/u.exec(version) ?? [];
  if (revision === undefined || path.isAbsolute(version) || existsSync(splitSource(version).file))
    return diagramSource(version, options, loading);
  return diagramSource(source, options, { ...loading, revision });
}
