/** Defines `raftchart dev`. */

import { type Command, Option } from 'commander';
import type { Actions } from '../actions.js';
import { folderValue, portValue } from '../optionValues.js';
import type { DevOptions } from './devProcess.js';

export function addDev(raftchart: Command, actions: Actions): void {
  raftchart
    .command('dev')
    .argument('<module>', 'a module that exports machines, such as ./machines.ts')
    .description('run the machines of a module with the console, and reload them on save')
    .option('--data <folder>', 'folder for the instances', folderValue, '.raftchart')
    .option(
      '--port <number>',
      'loopback port for clients, the console and the web handler',
      portValue,
      7300,
    )
    .option(
      '--origin <origin>',
      'let the pages of this origin use the web handler, such as http://localhost:5173; repeatable',
      (origin: string, earlier?: readonly string[]) => [...(earlier ?? []), origin],
    )
    .option('--reset', 'delete all instances first')
    .addOption(new Option('--supervised').hideHelp())
    .action((module: string, options: DevOptions) =>
      (options.supervised ? actions.runDevModule : actions.dev)(module, options),
    );
}
