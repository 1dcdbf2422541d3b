/** Defines the simulator's commands, with their help. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { defaultForkCount } from '../../sim/analysis/defaultForkCount.js';
import { type Bounds, defaultBounds } from '../../sim/explore/bounds.js';
import { historySchemas } from '../../sim/format/historySchema.js';
import type { Actions } from '../actions.js';
import {
  clusterSizesValue,
  countValue,
  durationValue,
  exploredServersValue,
  faultKindsValue,
  nonNegativeValue,
  seedValue,
  shardValue,
} from '../optionValues.js';
import type { JsonOption } from '../terminal/printResult.js';
import type { CheckOptions } from './check.js';
import type { ExploreOptions } from './explore.js';
import type { PlaygroundOptions } from './playground.js';
import type { ReplayOptions } from './replay.js';
import type { SimulateOptions } from './simulate.js';

export function addSimulatorCommands(raftchart: Command, actions: Actions): void {
  addPlayground(raftchart, actions);
  addSimulate(raftchart, actions);
  raftchart
    .command('merge <results...>')
    .description('combine the results of all shards of one search (simulate --shard --json)')
    .option('--json', 'print one JSON document')
    .action((files: string[], options: JsonOption) => actions.merge(files, options));
  addReplay(raftchart, actions);
  addExplore(raftchart, actions);
  raftchart
    .command('check <history>')
    .description('check whether a history (JSON lines; - for standard input) is linearizable')
    .addOption(
      new Option('--model <model>', 'the data type that the operations act on')
        .choices(Object.keys(historySchemas))
        .makeOptionMandatory(),
    )
    .option('--states <number>', 'give up after this many states', countValue, 1_000_000)
    .option('--json', 'print the verdict as one JSON document')
    .action((file: string, options: CheckOptions) => actions.check(file, options));
}

function portValue(text: string): number {
  if (/^\d{1,5}$/u.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('Give a whole number from 0 to 65535.');
}

function addPlayground(raftchart: Command, actions: Actions): void {
  raftchart
    .command('playground')
    .description('serve a page on which you can watch a simulated cluster, and break it')
    .option('--port <number>', 'port to listen on; default: 7400, or any if it is taken', portValue)
    .option('--host <address>', 'address to listen on', '127.0.0.1')
    .addOption(
      new Option('--out <file>', 'write the page as one HTML file that works offline').conflicts([
        'port',
        'host',
      ]),
    )
    .action((options: PlaygroundOptions) => actions.playground(options));
}

function addReplay(raftchart: Command, actions: Actions): void {
  raftchart
    .command('replay <schedule>')
    .description('run one schedule, from a file or a link of the playground, and show its trace')
    .option('--until <ms>', 'stop at this virtual time', durationValue('ms'))
    .option('--lines <number>', 'show this many lines from the end of the diagram', countValue, 60)
    .option('--html <file>', 'write an HTML page for stepping through the run')
    .option(
      '--futures <number>',
      'with --html: fork the run this many times at each of 60 points, and show how many fail',
      countValue,
    )
    .option('--svg <file>', 'write a diagram of the run')
    .option('--guards', 'with --json: include the result of each guard')
    .option('--json', 'print the trace as JSON lines, and the result as the last line')
    .action((file: string, options: ReplayOptions, command: Command) => {
      const { futures, html, guards, json } = options;
      if (futures !== undefined && html === undefined)
        command.error('error: --futures requires --html <file>');
      if (guards === true && json !== true) command.error('error: --guards requires --json');
      return actions.replay(file, options);
    });
}

function groupsValue(text: string): number {
  if (/^[1-9]$/u.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a whole number from 1 to 9.');
}

function addSimulate(raftchart: Command, actions: Actions): void {
  raftchart
    .command('simulate')
    .description('inject faults into simulated clusters and check the invariants of Raft')
    .option('--runs <number>', 'number of runs, each with its own schedule', countValue, 100)
    .option(
      '--seed <number>',
      'the same seed gives the same runs; default: from the clock',
      seedValue,
    )
    .option(
      '--groups <number>',
      'simulate the whole key-value service with this many groups, up to 9',
      groupsValue,
    )
    .option(
      '--servers <range>',
      'cluster sizes, such as 3 or 1..7; default: mostly 3 and 5',
      clusterSizesValue,
    )
    .option(
      '--faults <kinds>',
      'kinds of faults to use, such as crash,partition; default: all that Raft tolerates',
      faultKindsValue,
    )
    .option('--minutes <number>', 'stop after this many virtual minutes', durationValue('min'))
    .addOption(
      new Option(
        '--schedule <file>',
        'run this schedule with many seeds, instead of generated schedules',
      ).conflicts(['groups', 'servers', 'faults']),
    )
    .option('--shard <i/n>', 'run only part i of n, counted from 0', shardValue)
    .option('--out <folder>', 'folder for failures', 'raftchart-failures')
    .option(
      '--futures <number>',
      'for the page of a failure: fork the run this many times at each of 60 points ' +
        `(default: ${defaultForkCount}; with --groups, 0)`,
      nonNegativeValue,
    )
    .option('--json', 'print the result as one JSON document')
    .action((options: SimulateOptions) => actions.simulate(options));
}

function limitHelp(bound: keyof Bounds, subject: string): string {
  return `limit: ${subject}; default: ${defaultBounds[bound]}`;
}

function addExplore(raftchart: Command, actions: Actions): void {
  raftchart
    .command('explore')
    .description('check every state that a small cluster can reach, within bounds')
    .option('--servers <number>', 'number of servers, up to 5', exploredServersValue, 3)
    .option('--prefix <file>', 'start with these actions, one per line, as printed in a trace')
    .option('--slow-disk', 'let writes complete later than other events')
    .option(
      '--new-terms <number>',
      limitHelp('newTerms', 'terms after the start'),
      nonNegativeValue,
    )
    .option(
      '--new-entries <number>',
      limitHelp('newEntries', 'log entries after the start'),
      nonNegativeValue,
    )
    .option('--messages <number>', limitHelp('messages', 'messages in flight'), nonNegativeValue)
    .option('--requests <number>', limitHelp('requests', 'client requests'), nonNegativeValue)
    .option('--crashes <number>', limitHelp('crashes', 'crashes'), nonNegativeValue)
    .option(
      '--duplicates <number>',
      limitHelp('duplicates', 'messages delivered twice'),
      nonNegativeValue,
    )
    .option('--drops <number>', limitHelp('drops', 'dropped messages'), nonNegativeValue)
    .option(
      '--step-downs <number>',
      limitHelp('stepDowns', 'leaders that step down without a quorum'),
      nonNegativeValue,
    )
    .option('--depth <number>', limitHelp('depth', 'actions after the start'), nonNegativeValue)
    .option('--states <number>', limitHelp('states', 'states of the cluster'), countValue)
    .option('--seconds <number>', 'limit: running time', durationValue('s'), 60)
    .option('--json', 'print the result as one JSON document')
    .action((options: ExploreOptions) => actions.explore(options));
}
