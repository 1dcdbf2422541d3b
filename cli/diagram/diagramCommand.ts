/** Declares the `diagram` and `lint` commands, their options and their help texts. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { failingRules, lintRules, warningRules } from '../../diagram/lint/lintRules.js';
import type { DiagramOptions } from './diagram.js';
import { builtInChartNames, diagramFormats } from './diagramNames.js';
import type { LintOptions } from './lint.js';

/** A part of `../actions.ts`, which reaches this file through the diagrams in Markdown. */
interface Actions {
  diagram(machines: string[], options: DiagramOptions): Promise<void>;
  lint(files: string[], options: LintOptions): Promise<void>;
}

const helpText = `
Examples:
  raftchart diagram src/door.ts --out door.svg        the machine of a module or JSON file
  raftchart diagram src/doors.ts#createDoor           one machine or factory of several
  raftchart diagram 'src/**/*.ts' --out docs/charts   every machine that the files define
  raftchart diagram README.md                         update the marked blocks
  raftchart diagram diff OLD NEW --out changes.svg    OLD may be REVISION:FILE in git

Statecharts of raftchart: ${builtInChartNames.join(', ')}`;

const sideEffectsHelp = 'let modules write files, start processes, connect and run actors';

export function addDiagram(raftchart: Command, actions: Actions): void {
  const command = raftchart
    .command('diagram <machine...>')
    .description('draw XState machines from files, or a statechart of raftchart');
  withDrawingOptions(command)
    .option('--split', 'draw an overview, and large states in further files of one screen each')
    .option('--check', 'write nothing, and fail if an output file is stale')
    .addOption(new Option('--watch', 'draw again whenever a source changes').conflicts('check'))
    .option('--allow-side-effects', sideEffectsHelp)
    .addHelpText('after', helpText)
    .action((machines: string[], options: DiagramOptions) => actions.diagram(machines, options));
}

function ruleList(rules: Readonly<Record<string, string>>): string {
  return Object.entries(rules)
    .map(([rule, text]) => `  ${rule.padEnd(21)}${text}`)
    .join('\n');
}

const lintHelpText = `
Rules that fail:
${ruleList(failingRules)}

Rules that warn, or fail with --strict:
${ruleList(warningRules)}

A comment "// raftchart-ignore RULE" in or above a finding's line accepts it.
The exit code is 1 for findings, and 2 if a machine could not be checked.`;

export function addLint(raftchart: Command, actions: Actions): void {
  raftchart
    .command('lint <files...>')
    .description('check the XState machines of files or patterns for common faults')
    .option('--strict', 'fail for warnings and skipped files too')
    .option('--json', 'print the report as JSON')
    .option('--ignore <rule[:state]>', 'accept these findings; can be repeated', parseIgnored)
    .option('--allow-side-effects', sideEffectsHelp)
    .addHelpText('after', lintHelpText)
    .action((files: string[], options: LintOptions) => actions.lint(files, options));
}

function parseIgnored(text: string, earlier: readonly string[] = []): readonly string[] {
  if (Object.hasOwn(lintRules, text.split(':', 1)[0]!)) return [...earlier, text];
  throw new InvalidArgumentError(`The rules are ${Object.keys(lintRules).join(', ')}.`);
}

/** Adds the options that describe one diagram, which a marked block in Markdown also takes. */
export function withDrawingOptions(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--format <format>',
        'output format; default: by the extension of --out, or svg',
      ).choices(diagramFormats),
    )
    .option('--role <state>', 'draw only this top-level state, such as leader')
    .option('--state <state>', 'draw only this state and its descendants, such as leader.serving')
    .option('--depth <levels>', 'draw only this many levels of states', parseDepth)
    .option('--children', 'draw invoked machines inside the states that invoke them')
    .option(
      '--instances <file>',
      'show the counts of instances from this file: machines.count() as JSON',
    )
    .option(
      '--active <states>',
      'mark these states as active: ids or their suffixes, separated by commas',
      parseStateList,
    )
    .option(
      '--coverage <file>',
      'show transition coverage from this file: simulate --json output, or counts',
    )
    .addOption(
      new Option('--theme <theme>', 'colors of svg and html; auto follows the reader')
        .choices(['light', 'dark', 'auto'])
        .default('auto'),
    )
    .addOption(
      new Option('--detail <level>', 'what svg, png and html show; default: auto').choices([
        'auto',
        'states',
        'events',
        'actions',
        'full',
      ]),
    )
    .addOption(
      new Option('--direction <dir>', 'layout of svg, png and html; default: auto').choices([
        'auto',
        'down',
        'right',
      ]),
    )
    .option('--all-arrows', 'in svg, png and html, replace no arrow of a large chart by a row')
    .option('--out <file>', 'output file, or folder for several; default: standard output');
}

function parseDepth(text: string): number {
  if (/^[1-9]\d{0,5}$/u.test(text.trim())) return Number(text);
  throw new InvalidArgumentError('It must be a whole number of at least 1.');
}

function parseStateList(text: string): readonly string[] {
  return text.split(',').map((name) => name.trim());
}
