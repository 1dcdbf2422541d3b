/** Defines the subcommands, options and help texts of `raftchart mapreduce`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Parameters } from '../../services/mapReduce/job/app.js';
import type { Actions } from '../actions.js';
import { addClientProtection, assertClientTls } from '../cluster/config/securityOptions.js';
import {
  addressesValue,
  bufferSizeValue,
  countValue,
  encodingValue,
  separatorValue,
  serverIdValue,
  timeoutMsValue,
  workersValue,
} from '../optionValues.js';
import type {
  JobClusterOptions,
  MapReduceRunOptions,
  MapReduceWorkerOptions,
  StreamOptions,
} from './mapReduceOptions.js';

const defaultMemoryBytes = 64 * 1024 * 1024;

/** `addServe` adds the subcommand `serve`, whose options are those of any server. */
export function addMapReduce(
  raftchart: Command,
  actions: Actions,
  addServe: (parent: Command, actions: Actions) => void,
): void {
  const mapReduce = raftchart
    .command('mapreduce')
    .description('run a map and a reduce over files, on many workers');
  addRun(mapReduce, actions);
  addWorker(mapReduce, actions);
  addServe(mapReduce, actions);
  addClusterOptions(
    mapReduce.command('status').description('show the jobs of a cluster, or one of them'),
  )
    .argument('[job]')
    .action((job: string | undefined, options: JobClusterOptions) =>
      actions.showJobs(job, options),
    );
  addClusterOptions(mapReduce.command('cancel').description('cancel a job and remove its output'))
    .argument('<job>')
    .action((job: string, options: JobClusterOptions) => actions.cancelJob(job, options));
  for (const type of ['map', 'reduce'] as const) {
    const summary = type === 'map' ? 'lines in, pairs out' : 'sorted pairs in, lines out';
    const filterCommand = addAppOptions(
      mapReduce
        .command(type)
        .description(`run an app as a filter for Hadoop Streaming: ${summary}`),
    );
    const addTextOption = type === 'reduce' ? addSeparatorOption : addEncodingOption;
    addTextOption(filterCommand).action((options: StreamOptions) =>
      actions.runFilter(type, options),
    );
  }
}

function addRun(mapReduce: Command, actions: Actions): void {
  const summary = 'run a job; Ctrl-C cancels it, unless it is on a cluster (see cancel)';
  const run = addAppOptions(mapReduce.command('run').description(summary))
    .argument('<files...>', 'files or folders; - is standard input')
    .option('--reduce <number>', 'number of outputs', countValue, 10)
    .option('--workers <number>', 'worker processes; default: one for each processor', workersValue)
    .option('--out <folder>', 'folder for the outputs: mr-out-0, mr-out-1, ...', '.')
    .option(
      '--split-bytes <number>',
      'size of a map task, if the app reads lines or chunks; default: 16 MiB',
      bufferSizeValue,
    )
    .option(
      '--task-timeout-ms <ms>',
      'reassign a task after this long; default: 10000',
      timeoutMsValue,
    )
    .option(
      '--task-limit-ms <ms>',
      'kill a worker after this long on one task; default: 1 h',
      timeoutMsValue,
    )
    .option(
      '--attempts <number>',
      'fail the job when a task has failed this often; default: 10',
      countValue,
    )
    .option('--skip', 'skip input lines or splits on which the map fails')
    .option('--cluster <addresses>', 'run the job on this cluster', addressesValue);
  addMemoryOption(addConnectionOptions(addEncodingOption(addSeparatorOption(run)))).action(
    (files: string[], options: MapReduceRunOptions) => actions.runJob(files, options),
  );
}

function addWorker(mapReduce: Command, actions: Actions): void {
  const worker = mapReduce.command('worker').description('run tasks for a cluster, until Ctrl-C');
  addMemoryOption(addClusterOptions(worker))
    .option('--workers <number>', 'number of worker processes', workersValue, 1)
    .action((options: MapReduceWorkerOptions) => actions.runWorkers(options));
}

function addClusterOptions(command: Command): Command {
  return addConnectionOptions(
    command.requiredOption('--cluster <addresses>', 'servers of the cluster', addressesValue),
  );
}

function addConnectionOptions(command: Command): Command {
  command
    .option('--cluster-name <name>', 'name of the cluster', serverIdValue, 'main')
    .addOption(
      new Option('--password <password>', 'password of the servers').env('RAFTCHART_PASSWORD'),
    );
  return addClientProtection(command).hook('preAction', () =>
    assertClientTls(command.opts(), command),
  );
}

function addMemoryOption(command: Command): Command {
  const helpText = 'buffer size for pairs in each worker; the excess is spilled to disk';
  return command.option('--memory-bytes <number>', helpText, bufferSizeValue, defaultMemoryBytes);
}

function addSeparatorOption(command: Command): Command {
  const helpText = String.raw`text between a key and its value, such as \t; default: a space`;
  return command.option('--separator <text>', helpText, separatorValue);
}

function addEncodingOption(command: Command): Command {
  const helpText = 'encoding of input without a byte-order mark, such as latin1; default: utf-8';
  return command.option('--encoding <name>', helpText, encodingValue);
}

function addAppOptions(command: Command): Command {
  return command
    .requiredOption('--app <module>', 'path of the app module, or a built-in app such as wordCount')
    .addOption(
      new Option('--set <name=value>', 'parameter of the app; may be repeated')
        .argParser(parameterValue)
        .default({}, 'none'),
    );
}

/** Parses one `--set name=value`, and returns a copy of `previous` with that parameter. */
function parameterValue(text: string, previous: Parameters): Parameters {
  const [name = '', value] = text.split(/=(.*)/su);
  if (name === '' || value === undefined) {
    throw new InvalidArgumentError('Write a parameter as name=value.');
  }
  return { ...previous, [name]: value };
}
