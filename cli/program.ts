/**
 * The commands and options of `raftchart`, and their help. What they do is given, so that they can
 * be read alone.
 */
import { Command, Option } from 'commander';
import type { Actions } from './actions.js';
import type { InitOptions } from './cluster/init.js';
import type { KeyOptions } from './cluster/keyCommands.js';
import { addMember } from './cluster/members/memberCommands.js';
import type { RecoverOptions } from './cluster/members/recover.js';
import { addServerProtection, assertWholeTls } from './cluster/protection.js';
import type { ServeOptions } from './cluster/serve.js';
import type { ServersOptions } from './cluster/serverAnswer.js';
import {
  addBootstrapOption,
  assertNamed,
  namingServers,
  serverCommand,
} from './cluster/serverCommand.js';
import { addShards } from './cluster/shards/shardsCommands.js';
import type { StartOptions } from './cluster/startCluster.js';
import type { StatusOptions } from './cluster/status.js';
import type { TransferOptions } from './cluster/transfer.js';
import { addDiagram } from './diagram/diagramCommand.js';
import { addMapReduce } from './mapReduce/mapReduceCommands.js';
import {
  addressesValue,
  addressText,
  addressValue,
  basePortValue,
  drainMsValue,
  electionTimeoutMsValue,
  folderValue,
  groupCountValue,
  groupValue,
  memorySizeValue,
  serverCountValue,
  serverIdValue,
  serversMax,
  serversValue,
} from './optionValues.js';
import { addSimulating } from './simulator/simulatingCommands.js';

export type { Actions } from './actions.js';

const exitCodes =
  'Exit codes: 0 success, 1 refused, failed or a law broke, 2 wrong usage or input, 3 undecided.';

/** Where `start` lets its servers take Redis clients, unless it is told otherwise. */
const usualAddress = '127.0.0.1:7001';
const usualAddresses = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003';

/** The program. It throws a CommanderError instead of ending the process. */
export function program(version: string, actions: Actions): Command {
  const raftchart = new Command('raftchart')
    .description(
      'A replicated key-value store for Redis clients, and a simulator for its Raft protocol.',
    )
    .version(version, '--version', 'print the version')
    .helpCommand('help [command]', 'explain a command')
    .helpOption('-h, --help', 'print this')
    .addHelpText('after', `\n${exitCodes}`)
    .exitOverride()
    // Commands copy what is set here, so it comes before them.
    .configureOutput({
      outputError: (text, write) => write(text.replace(/^error: /u, 'raftchart: ')),
    });
  addStart(raftchart, actions);
  addInit(raftchart, actions);
  addServe(raftchart, actions);
  addOperating(raftchart, actions);
  addMember(raftchart, actions, reaching);
  addShards(raftchart, actions, reaching);
  addRecover(raftchart, actions);
  addKeyCommands(raftchart, actions);
  addSimulating(raftchart, actions);
  addMapReduce(raftchart, actions);
  addDiagram(raftchart, actions);
  return raftchart;
}

function addStart(raftchart: Command, actions: Actions): void {
  raftchart
    .command('start')
    .description('run a cluster on this machine, one process for each server; Ctrl-C stops it')
    .option('--data <folder>', 'folder for the data of all servers', folderValue, './data')
    .option(
      '--port <number>',
      'Redis port of the first server; the next servers use the next ports',
      basePortValue,
      7001,
    )
    .option('--servers <number>', `number of servers, up to ${serversMax}`, serverCountValue, 3)
    .option(
      '--groups <number>',
      'divide the keys among so many groups of servers, each on ports 10 above those before; ' +
        'default: as the data has them, or 1',
      groupCountValue,
    )
    .option('--cluster <name>', 'name of the cluster', serverIdValue, 'main')
    .addOption(redisCluster())
    .addOption(maxMemory('memory for the data of each server'))
    .addOption(password('password for Redis clients (AUTH)'))
    .action((options: StartOptions) => actions.start(options));
}

const redisCluster = () =>
  new Option('--redis-cluster', 'treat Redis clients as Redis Cluster does: all must know slots');

function addInit(raftchart: Command, actions: Actions): void {
  const description = 'create one server of a new cluster, without starting it';
  namingServers(serverCommand(raftchart, 'init', description))
    .addOption(hostingGroups())
    .action((options: InitOptions, command: Command) => {
      assertNamed(options, command);
      return actions.init(options);
    });
}

function addServe(raftchart: Command, actions: Actions): void {
  const serve = serverCommand(raftchart, 'serve', 'run one server of a cluster in this process')
    .option(
      '--servers <list>',
      'all servers: s1=host:port,s2=...; default: as its data has them, which alone counts once ' +
        'members have changed',
      serversValue,
    )
    .addOption(usual('--redis <address>', 'address for Redis clients', addressValue, usualAddress))
    .option(
      '--listen <address>',
      'listen here for the other servers, if not at its own address',
      addressValue,
    )
    .addOption(redisCluster())
    .addOption(password('password for Redis clients (AUTH)'))
    .option(
      '--redis-without-password',
      'take Redis clients from other machines without a password: they have full control',
    )
    .addOption(maxMemory('memory for the data'))
    .option(
      '--drain-ms <ms>',
      'when stopping, wait up to this long for Redis clients',
      drainMsValue,
      5_000,
    )
    .option(
      '--election-timeout-ms <ms>',
      'start an election after 1 to 2 times this long without a leader; default: 200',
      electionTimeoutMsValue,
    )
    .addOption(new Option('--supervised').hideHelp());
  addServerProtection(beginning(serve)).action((options: ServeOptions, command: Command) => {
    assertNamed(options, command);
    assertReachable(options, command);
    assertWholeTls(options, command);
    return actions.serve(options);
  });
}

/** Adds how a server comes to its data. */
function beginning(serve: Command): Command {
  return addBootstrapOption(serve)
    .addOption(hostingGroups('with --bootstrap: '))
    .addOption(
      new Option('--join <addresses>', 'join the running cluster of these servers, as a new one')
        .argParser(addressesValue)
        .conflicts(['bootstrap', 'servers']),
    )
    .option(
      '--address <address>',
      'with --join: where the others reach this server, if not at --listen',
      addressValue,
    );
}

/** Ends the command with an error where a server is to begin, and others could not find it. */
function assertReachable(options: ServeOptions, command: Command): void {
  const { bootstrap, servers, join, address, listen, groups } = options;
  if (!bootstrap && groups !== undefined) command.error('error: --groups needs --bootstrap');
  if (bootstrap && servers === undefined) command.error('error: --bootstrap needs --servers');
  if (join === undefined || address !== undefined) return;
  if (listen === undefined)
    command.error('error: --join needs --listen, its address for the others');
  if (!['0.0.0.0', '::'].includes(listen.host)) return;
  command.error(`error: others cannot reach it at ${addressText(listen)}: give --address, too`);
}

function addOperating(raftchart: Command, actions: Actions): void {
  const operating = (name: string, description: string): Command =>
    reaching(raftchart.command(name).description(description));
  operating('status', 'show the state of each server')
    .option('--json', 'print one JSON document (with --watch: one for each line)')
    .option('--watch', 'repeat every second, until Ctrl-C')
    .action((options: StatusOptions) => actions.status(options));
  operating('transfer', 'hand leadership over to another server')
    .option('--to <id>', 'the new leader; default: the server with the longest log', serverIdValue)
    .option(
      '--group <name>',
      'leader of which group, such as main/2; default: the first',
      groupValue,
    )
    .action((options: TransferOptions) => actions.transfer(options));
  operating('snapshot', 'make the servers write a snapshot of their state now').action(
    (options: ServersOptions) => actions.snapshot(options),
  );
}

/** Adds the options of a command that asks all servers. */
function reaching(command: Command): Command {
  const where = 'Redis addresses of the servers';
  return command
    .addOption(usual('--connect <addresses>', where, addressesValue, usualAddresses))
    .addOption(password('password of the servers'));
}

function addRecover(raftchart: Command, actions: Actions): void {
  raftchart
    .command('recover')
    .description('after the loss of a majority: let one server go on alone')
    .requiredOption('--data <folder>', 'folder of the server that is left, stopped', folderValue)
    .option('--accept-loss', 'do it; without this, only say what is there and what is lost')
    .option('--json', 'print one JSON document')
    .action((options: RecoverOptions) => actions.recover(options));
}

function addKeyCommands(raftchart: Command, actions: Actions): void {
  const keyCommand = (usage: string, description: string): Command =>
    raftchart
      .command(usage)
      .description(description)
      .addOption(
        usual('--connect <address>', 'Redis address of any server', addressValue, usualAddress),
      )
      .addOption(password('password of the server'));
  keyCommand('get <key>', 'print the value of a key').action((key: string, options: KeyOptions) =>
    actions.get(key, options),
  );
  keyCommand('set <key> <value>', 'set a key, durable on a majority of the servers').action(
    (key: string, value: string, options: KeyOptions) => actions.set(key, value, options),
  );
}

/** Of a server that is created. */
function hostingGroups(when = ''): Option {
  const ports = 'each further one uses a port 10 above the one before';
  const text = `${when}make it a server of so many groups, which divide the keys; ${ports}`;
  return new Option('--groups <number>', text).argParser(groupCountValue);
}

/** An option whose help shows its default as a person would type it. */
function usual(
  flags: string,
  text: string,
  parse: (value: string) => unknown,
  value: string,
): Option {
  return new Option(flags, text).argParser(parse).default(parse(value), value);
}

function maxMemory(what: string): Option {
  const rest = 'beyond it writes are refused; 0: no limit; default: from the memory there is';
  return new Option('--maxmemory <size>', `${what}, such as 1gb; ${rest}`).argParser(
    memorySizeValue,
  );
}

function password(description: string): Option {
  return new Option('--password <password>', description).env('RAFTCHART_PASSWORD');
}
