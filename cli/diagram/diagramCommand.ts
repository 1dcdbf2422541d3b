/** Declares the `diagram` command, its options and its help text. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Actions } from '../actions.js';
import type { DiagramOptions } from './diagram.js';
import { builtInChartNames, diagramFormats } from './diagramNames.js';

export function addDiagram(raftchart: Command, actions: Actions): void {
  raftchart
    .command('diagram <machine>')
    .description('draw a statechart of raftchart, or any XState 5 machine: FILE or FILE#export')
    .addOption(
      new Option('--format <format>', 'default: by the extension of --out, or svg').choices(
        diagramFormats,
      ),
    )
    .option('--role <state>', 'draw only this top-level state, such as leader')
    .option('--state <state>', 'draw only this state and its descendants, such as leader.serving')
    .option('--depth <levels>', 'draw only this many levels of states', parseDepth)
    .option('--children', 'draw invoked machines inside the states that invoke them')
    .option('--instances <file>', 'show the counts of instances by state from this JSON file')
    .option(
      '--active <states>',
      'mark these states as active, such as leader.serving',
      parseStateList,
    )
    .option(
      '--coverage <file>',
      'show transition coverage from this file: simulate --json output, or counts',
    )
    .addOption(
      new Option('--theme <theme>', 'colors of svg and html')
        .choices(['light', 'dark', 'auto'])
        .default('auto'),
    )
    .option('--out <file>', 'output file; default: standard output')
    .addHelpText('after', `\nStatecharts of raftchart: ${builtInChartNames.join(', ')}`)
    .action((machine: string, options: DiagramOptions) => actions.diagram(machine, options));
}

function parseDepth(text: string): number {
  if (/^[1-9]\d{0,5}$/u.test(text.trim())) return Number(text);
  throw new InvalidArgumentError('It must be a whole number of at least 1.');
}

function parseStateList(text: string): readonly string[] {
  return text.split(',').map((name) => name.trim());
}
