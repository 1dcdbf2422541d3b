/** `raftchart lint`: finds machines as `raftchart diagram` does, and prints their faults. */
import path from 'node:path';
import { oneLine } from '../../actors/basics/sanitizeText.js';
import { failingRules, type LintRule } from '../../diagram/lint/lintRules.js';
import { readSource } from '../../diagram/loading/nodeSourceFiles.js';
import { badInput, CliError } from '../cliError.js';
import {
  expandPatterns,
  isPattern,
  noMachineError,
  noteSkippedTests,
  sourcesOfAll,
} from './diagramFiles.js';
import { splitSource } from './diagramSource.js';
import { print, printNote } from './diagramTerminal.js';
import { withLoader } from './loading/chartLoader.js';
import type { LoadedMachine } from './loading/loadingProtocol.js';
import { ProjectSources } from './projectSources.js';

export interface LintOptions {
  readonly json?: boolean;
  /** Whether warnings count as findings, and skipped files as errors. */
  readonly strict?: boolean;
  /** The accepted findings, each as `RULE` or `RULE:STATE`. */
  readonly ignore?: readonly string[];
  readonly allowSideEffects?: boolean;
}

interface LocatedFinding {
  readonly file: string;
  readonly line: number;
  readonly machine: string;
  readonly state: string;
  readonly rule: LintRule;
  readonly message: string;
}

interface LintReport {
  /** The number of machines that were checked. */
  readonly machines: number;
  readonly findings: readonly LocatedFinding[];
  readonly warnings: readonly LocatedFinding[];
  readonly accepted: readonly LocatedFinding[];
  /** Why files or machines could not be checked. */
  readonly errors: readonly string[];
  /** Why files that seem to hold a machine were skipped. */
  readonly skipped: readonly string[];
}

const lineCharsMax = 1000;

/** Rejects with exit code 1 if there are findings, and with 2 if something was not checked. */
export async function lint(args: readonly string[], options: LintOptions): Promise<void> {
  const report = await lintReport(args, options);
  const { machines, findings, warnings, accepted, errors, skipped } = report;
  const linesOf = (list: readonly LocatedFinding[], prefix: string) =>
    list.map(({ file, line, state, message, rule }) =>
      oneLine(`${file}:${line}: ${prefix}${state}: ${message} (${rule})`, lineCharsMax),
    );
  const lines = [...linesOf(warnings, 'warning: '), ...linesOf(findings, '')];
  await print([...(options.json ? [JSON.stringify(report, undefined, 2)] : lines), ''].join('\n'));
  for (const error of errors) printNote(error);
  const summary = [
    `machines: ${machines}, findings: ${findings.length}, accepted: ${accepted.length}`,
    ...(warnings.length > 0 ? [`warnings: ${warnings.length}`] : []),
    ...(skipped.length > 0 ? [`skipped files: ${skipped.length}`] : []),
  ].join(', ');
  if (errors.length > 0) throw badInput(`${summary}, not checked: ${errors.length}`);
  if (findings.length > 0) throw new CliError(summary);
  printNote(summary);
}

async function lintReport(
  args: readonly string[],
  { ignore = [], strict, allowSideEffects }: LintOptions,
): Promise<LintReport> {
  const errors: string[] = [];
  const onError = (error: unknown): [] => {
    if (!(error instanceof CliError)) throw error;
    errors.push(error.message.replace(' cannot be drawn: ', ' cannot be checked: '));
    return [];
  };
  const files = expandPatterns(args);
  const selection = { base: '.', isOneOfMany: args.length > 1 || args.some(isPattern) };
  const skipped: string[] = [];
  const onSkipped = (message: string) => void (strict ? errors : skipped).push(message);
  const loading = { note: printNote, triesNode: true, onError, onSkipped };
  const sources = await withLoader(allowSideEffects, (loader) =>
    sourcesOfAll(files, selection, {}, { ...loading, loader, purpose: 'lint' }),
  );
  for (const message of skipped) printNote(message);
  noteSkippedTests(args, printNote);
  if (sources.length + errors.length === 0) throw noMachineError(args, files.length);
  const origins = sources.flatMap(({ stem, load }) => {
    try {
      return load().origin ?? onError(badInput(`${stem}: name a file or a pattern`));
    } catch (error) {
      return onError(error);
    }
  });
  const project = new ProjectSources(files.map((item) => splitSource(item).file));
  const all = origins.flatMap((origin) => findingsOf(origin, project));
  // The machines of one factory have the same findings.
  const unique = [
    ...new Map(all.map((item) => [JSON.stringify({ ...item, machine: '' }), item])).values(),
  ];
  const accepted = unique.filter(
    (item) =>
      ignore.includes(item.rule) ||
      ignore.includes(`${item.rule}:${item.state}`) ||
      hasIgnoreComment(item),
  );
  const open = unique.filter((item) => !accepted.includes(item));
  const fails = ({ rule }: LocatedFinding) => strict === true || rule in failingRules;
  const [findings, warnings] = [open.filter(fails), open.filter((item) => !fails(item))];
  return { machines: origins.length, findings, warnings, accepted, errors, skipped };
}

function findingsOf(
  { findings = [], names }: LoadedMachine,
  project: ProjectSources,
): readonly LocatedFinding[] {
  const valid = findings.filter(({ unless }) => !unless?.every((item) => project.contains(item)));
  return valid.map(({ file, line, state, rule, message }) => {
    return { file: path.relative('.', file), line, machine: names[0]!, state, rule, message };
  });
}

/** Looks for `raftchart-ignore RULE` in the finding's line, and in a comment line just above it. */
function hasIgnoreComment({ file, line, rule }: LocatedFinding): boolean {
  const lines = readSource(file).split(/\r\n|[\n\r\p{Zl}\p{Zp}]/u);
  const above = /^\s*\/[/*].*/u.exec(lines[line - 2] ?? '')?.[0];
  const comment = new RegExp(String.raw`/[/*]+\s*raftchart-ignore[\s\d,a-z-]*\b${rule}\b`, 'u');
  return [above, lines[line - 1]].some((text) => comment.test(text ?? ''));
}
