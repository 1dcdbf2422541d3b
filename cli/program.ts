/** Defines the commands, options and help of `raftchart`. `Actions` implements the commands. */
import { Command, Option } from 'commander';
import { addressText } from '../actors/transport/address.js';
import { logFormats, logLevels } from '../services/platform/operations/monitoring/logger.js';
import type { Actions } from './actions.js';
import { addActorsCommands } from './actors/actorsCommands.js';
import type { KeyOptions } from './cluster/admin/keyCommands.js';
import type { StatusOptions } from './cluster/admin/status.js';
import type { TransferOptions } from './cluster/admin/transfer.js';
import { addBackupCommands } from './cluster/backup/backupCommands.js';
import { addRedisLogin, addRedisProtection } from './cluster/client/redisOptions.js';
import type { ServersOptions } from './cluster/client/serverReports.js';
import { addLiveViewOptions } from './cluster/config/liveViewOptions.js';
import {
  addClientProtection,
  addServerProtection,
  assertClientTls,
  assertServerTls,
  type ProtectionOptions,
} from './cluster/config/securityOptions.js';
import {
  addAdminPortOptions,
  addBootstrapOption,
  addServerCommand,
  assertListedInServers,
} from './cluster/config/serverOptions.js';
import { addMemberCommands } from './cluster/members/memberCommands.js';
import type { RecoverOptions } from './cluster/members/recover.js';
import type { SkipOptions } from './cluster/members/skip.js';
import type { InitOptions } from './cluster/serve/init.js';
import type { ServeOptions } from './cluster/serve/serve.js';
import { addShardsCommands } from './cluster/shards/shardsCommands.js';
import type { StartOptions } from './cluster/start/startCluster.js';
import { addDiagram, addLint } from './diagram/diagramCommand.js';
import { environmentHelp, unknownVariableWarnings, useEnvironment } from './environment.js';
import { addDev } from './machines/devCommand.js';
import { addMapReduce } from './mapReduce/mapReduceCommands.js';
import {
  addressesValue,
  addressValue,
  announcedAddressValue,
  basePortValue,
  drainMsValue,
  electionTimeoutMsValue,
  folderValue,
  groupCountValue,
  groupValue,
  holdLevelValue,
  hostedGroupsMax,
  indexValue,
  listenAddressValue,
  liveViewPortOffset,
  memorySizeValue,
  serverCountValue,
  serverIdValue,
  serversMax,
  serversValue,
} from './optionValues.js';
import { addSimulatorCommands } from './simulator/simulatorCommands.js';
import { addWorker } from './worker/workerCommand.js';

const exitCodesHelp =
  'Exit codes: 0 success, 1 failure or violated invariant, 2 wrong usage or input, 3 ' +
  'undecided.';

const groupsHelp =
  `number of Raft groups that share the data, up to ${hostedGroupsMax}, ` +
  'each on ports 10 above the previous';

const adminHelp = 'address for commands such as status, member and backup';

/** The default of `--connect` and `--redis`: the first server of `raftchart start`. */
const defaultAddress = '127.0.0.1:7001';
const defaultAddresses = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003';

/** Builds the command-line parser, which throws a CommanderError instead of exiting. */
export function program(version: string, actions: Actions): Command {
  const raftchart: Command = new Command('raftchart')
    .description(
      'Raft as XState statecharts, with replicated actors, a Redis-compatible store, a fault ' +
        'simulator, and tools that test and draw statecharts.',
    )
    .version(version, '--version', 'print the version')
    .helpCommand('help [command]', 'show the help of a command')
    .helpOption('-h, --help', 'show this help')
    .addHelpText('after', `\n${exitCodesHelp}`)
    .exitOverride()
    // Subcommands inherit these output settings, so they must be set before any subcommand is
    // added.
    .configureOutput({
      outputError(text, write) {
        // A misspelled variable may be the cause of the error.
        for (const warning of unknownVariableWarnings(raftchart)) write(`raftchart: ${warning}\n`);
        write(text.replace(/^error: /u, 'raftchart: '));
      },
    });
  raftchart.commandsGroup('Replicated actors:');
  addDev(raftchart, actions);
  addWorker(raftchart, actions);
  addActorsCommands(raftchart, actions);
  raftchart.commandsGroup('Run servers:');
  addStart(raftchart, actions);
  addInit(raftchart, actions);
  addServe(raftchart, actions);
  raftchart.commandsGroup('Administer a cluster:');
  addAdminCommands(raftchart, actions);
  addMemberCommands(raftchart, actions, addConnectOptions);
  addShardsCommands(raftchart, actions, addConnectOptions);
  raftchart.commandsGroup('Back up, copy and recover data:');
  addBackupCommands(raftchart, actions, addConnectOptions);
  addRecover(raftchart, actions);
  addSkip(raftchart, actions);
  raftchart.commandsGroup('Read and write keys:');
  addKeyCommands(raftchart, actions);
  raftchart.commandsGroup('Draw and check statecharts:');
  addDiagram(raftchart, actions);
  addLint(raftchart, actions);
  raftchart.commandsGroup('Simulate faults:');
  addSimulatorCommands(raftchart, actions);
  raftchart.commandsGroup('Process files:');
  addMapReduce(raftchart, actions, addJobsServe);
  // The subcommands have inherited the first help command, and list it without this heading.
  raftchart.commandsGroup('Help:').helpCommand('help [command]', 'show the help of a command');
  return useEnvironment(raftchart);
}

function addStart(raftchart: Command, actions: Actions): void {
  const start = raftchart
    .command('start')
    .description('run a cluster of the Redis-compatible store on this machine, until Ctrl-C')
    .option('--data <folder>', 'folder for the data of all servers', folderValue, './data')
    .option(
      '--port <number>',
      'Redis port of the first server; the next servers use the next ports, and all talk to ' +
        'each other 100 ports higher',
      basePortValue,
      7001,
    )
    .option('--servers <number>', `number of servers, up to ${serversMax}`, serverCountValue, 3)
    .option(
      '--groups <number>',
      `${groupsHelp}; default: as in the existing data, or 1`,
      groupCountValue,
    )
    .option('--cluster <name>', 'name of the cluster', serverIdValue, 'main')
    .addOption(redisClusterOption())
    .addOption(maxMemoryOption())
    .addOption(clientMemoryOption())
    .addOption(holdLevelOption())
    .addOption(passwordOption('password of every port that has no credential of its own'))
    .option(
      '--client-token-file <file>',
      'file with the secret of the Raft port; default: the password',
    )
    .addOption(
      httpOption(
        'the next servers use the next ports; ' +
          `default: ${liveViewPortOffset} above --port on loopback, or off with any secret`,
      ),
    )
    .addOption(logFormatOption('print log lines in this format instead of the table'))
    .addOption(logLevelOption());
  addLiveViewOptions(start);
  addRedisProtection(start).action((options: StartOptions) => actions.start(options));
}

const httpOption = (details: string) =>
  new Option(
    '--http <address>',
    `address for the live view, /metrics, /live and /ready; ${details}`,
  ).argParser(listenAddressValue);

const logFormatOption = (description: string) =>
  new Option('--log-format <format>', description).choices(logFormats);

const logLevelOption = () =>
  new Option('--log-level <level>', 'least severe level to log; default: info').choices(logLevels);

const holdLevelOption = () =>
  new Option(
    '--hold-level <level>',
    'stay at this feature level until "raftchart finalize", so that a downgrade is possible',
  ).argParser(holdLevelValue);

const redisClusterOption = () =>
  new Option('--redis-cluster', 'behave like Redis Cluster: clients must be cluster-aware');

function addInit(raftchart: Command, actions: Actions): void {
  const description = 'create one server of a new or running cluster, without starting it';
  const init = addServerCommand(raftchart, 'init', description)
    .option(
      '--servers <list>',
      'all servers and their addresses: s1=host:port,s2=...',
      serversValue,
    )
    .addOption(groupsOption())
    .addOption(joinOption().conflicts(['servers', 'groups']))
    .option('--address <address>', 'with --join: where other servers reach it', addressValue)
    .addOption(passwordOption('with --join: password of the servers'))
    .addHelpText('after', `\n${environmentHelp}`);
  addClientProtection(init).action((options: InitOptions, command: Command) => {
    if ('join' in options) {
      if (!('address' in options)) command.error('error: --join needs --address');
      assertClientTls(options as ProtectionOptions, command);
    } else if (options.servers === undefined) {
      command.error("error: required option '--servers <list>' not specified");
    }
    assertListedInServers(options, command);
    return actions.init(options);
  });
}

const joinOption = () =>
  new Option(
    '--join <addresses>',
    'join the running cluster of these servers as a new server: host:port,... as in --servers',
  ).argParser(addressesValue);

function addServe(raftchart: Command, actions: Actions): void {
  const description = 'run one server of the store or, with --machines, of replicated actors';
  const serve = addServerCommand(raftchart, 'serve', description)
    .addOption(
      optionWithDefault(
        '--redis <address>',
        'address for Redis clients of the store',
        listenAddressValue,
        defaultAddress,
      ),
    )
    .addOption(redisClusterOption())
    .option(
      '--redis-without-password',
      'accept Redis clients from other machines without a password: they have full control',
    )
    .addOption(clientMemoryOption())
    .addOption(
      new Option(
        '--machines <module>',
        'host the machines of this module instead of keys',
      ).conflicts('redisCluster'),
    )
    .option('--web <address>', 'with --machines: address for the web handler', listenAddressValue)
    .addOption(new Option('--supervised').hideHelp())
    .addHelpText('after', `\n${environmentHelp}`);
  addAdminPortOptions(serve, `with --machines: ${adminHelp}; default: ${defaultAddress}`);
  addServerOptions(addRedisProtection(serve), actions.serve);
}

function addJobsServe(mapReduce: Command, actions: Actions): void {
  const description = 'run one server of a cluster that coordinates jobs';
  const serve = addServerCommand(mapReduce, 'serve', description);
  serve.addHelpText('after', `\n${environmentHelp}`);
  addAdminPortOptions(serve, `${adminHelp}; default: off`);
  addServerOptions(serve, actions.serveJobs);
}

/** Adds the options that every server has, whatever it hosts, and the action. */
function addServerOptions(serve: Command, run: Actions['serve']): void {
  serve
    .option(
      '--servers <list>',
      'all servers: s1=host:port,s2=...; default: as stored in the data folder, which ' +
        'takes precedence once the members have changed',
      serversValue,
    )
    .option(
      '--announce <host[:port]>',
      'address given to commands and clients, for NAT and containers; default: --admin or --redis',
      announcedAddressValue,
    )
    .option(
      '--listen <address>',
      'address to listen on for other servers; default: its address in --servers',
      listenAddressValue,
    )
    .addOption(passwordOption('password of every port that has no credential of its own'))
    .option(
      '--previous-secret <secret>',
      'earlier password or client token, which the Raft port accepts while you replace it',
    )
    .addOption(maxMemoryOption())
    .option(
      '--drain-ms <ms>',
      'when stopping, wait up to this long for clients and activities; 0 to 600000',
      drainMsValue,
      5_000,
    )
    .addOption(holdLevelOption())
    .option('--protocol-trace <file>', 'append every protocol step to this file, which is slow')
    .option(
      '--election-timeout-ms <ms>',
      'start an election after 1 to 2 times this long without a leader; 40 to 60000; ' +
        'default: 200',
      electionTimeoutMsValue,
    )
    .addOption(httpOption('default: off'))
    .addOption(logFormatOption('format of the log; plain omits time and level; default: text'))
    .addOption(logLevelOption());
  addLiveViewOptions(serve);
  serve.options.find((option) => option.name() === 'id')!.makeOptionMandatory(false);
  addServerProtection(addFirstStartOptions(serve)).action(
    (options: ServeOptions, command: Command) => {
      const { id, waitForInit } = options;
      if (id !== undefined) assertListedInServers({ ...options, id }, command);
      else if (!waitForInit) command.error("error: required option '--id <id>' not specified");
      if (options.web && !options.machines) command.error('error: --web needs --machines');
      assertFirstStartOptions(options, command);
      assertServerTls(options, command);
      return run(options);
    },
  );
}

function addFirstStartOptions(serve: Command): Command {
  return addBootstrapOption(serve)
    .addOption(groupsOption('with --bootstrap: '))
    .addOption(joinOption().conflicts(['bootstrap', 'servers']))
    .option(
      '--address <address>',
      'with --join: the address advertised to other servers; default: --listen',
      addressValue,
    )
    .addOption(
      new Option(
        '--wait-for-init',
        'if the data folder is empty, wait until "raftchart init" has run; --id is then optional',
      ).conflicts(['bootstrap', 'join']),
    );
}

/** Fails with a usage error if the bootstrap or join options are incomplete. */
function assertFirstStartOptions(options: ServeOptions, command: Command): void {
  const { bootstrap, servers, join, address, listen } = options;
  // The variable may be meant for `init`, which shares the environment of a container.
  if (!bootstrap && command.getOptionValueSource('groups') === 'cli')
    command.error('error: --groups needs --bootstrap');
  if (bootstrap && servers === undefined) command.error('error: --bootstrap needs --servers');
  if (join === undefined || address !== undefined) return;
  if (listen === undefined)
    command.error('error: --join needs --listen, the address for other servers');
  if (!['0.0.0.0', '::'].includes(listen.host)) return;
  command.error(`error: other servers cannot connect to ${addressText(listen)}: add --address`);
}

function addAdminCommands(raftchart: Command, actions: Actions): void {
  const adminCommand = (name: string, description: string): Command =>
    addConnectOptions(raftchart.command(name).description(description));
  adminCommand('status', 'show the state of each server')
    .option('--json', 'print one JSON document (with --watch: one per line)')
    .option('--watch', 'repeat every second, until Ctrl-C')
    .action((options: StatusOptions) => actions.status(options));
  adminCommand('transfer', 'transfer leadership to another server')
    .option('--to <id>', 'the new leader; default: the server with the longest log', serverIdValue)
    .option('--group <name>', 'the group, such as main/2; default: the first', groupValue)
    .action((options: TransferOptions) => actions.transfer(options));
  adminCommand('snapshot', 'make the servers write a snapshot of their state now')
    .option('--group <name>', 'only this group, such as main/2; default: all', groupValue)
    .action((options: ServersOptions) => actions.snapshot(options));
  adminCommand(
    'finalize',
    'complete an upgrade that --hold-level has held; this prevents a downgrade',
  ).action((options: ServersOptions) => actions.finalize(options));
}

/** Adds the options of a command that queries all servers. */
function addConnectOptions(command: Command): Command {
  const description = 'addresses of the servers, as in their --admin or --redis';
  command
    .addOption(
      optionWithDefault('--connect <addresses>', description, addressesValue, defaultAddresses),
    )
    .addOption(passwordOption('password of the servers'));
  return addRedisLogin(command);
}

function addRecover(raftchart: Command, actions: Actions): void {
  raftchart
    .command('recover')
    .description('after the loss of a majority: make one server the only member')
    .requiredOption(
      '--data <folder>',
      'folder of the surviving server, which must be stopped',
      folderValue,
    )
    .option('--group <name>', 'only this group, such as main/2; default: all', groupValue)
    .option('--accept-loss', 'perform the recovery; without this, only report what would be lost')
    .option('--json', 'print one JSON document')
    .action((options: RecoverOptions) => actions.recover(options));
}

function addSkip(raftchart: Command, actions: Actions): void {
  raftchart
    .command('skip')
    .description('if one log entry stops every server: take it out of the log')
    .requiredOption('--data <folder>', 'folder of a member, which must be stopped', folderValue)
    .requiredOption('--entry <index>', 'the entry that the server names at its start', indexValue)
    .option('--group <name>', 'the group, such as main/2; default: the one that died', groupValue)
    .option('--force', 'accept an entry although the folder shows that it did not stop the server')
    .option('--accept-loss', 'skip the entry; without this, only show it')
    .action((options: SkipOptions) => actions.skip(options));
}

function addKeyCommands(raftchart: Command, actions: Actions): void {
  const keyCommand = (usage: string, description: string): Command =>
    addRedisLogin(
      raftchart
        .command(usage)
        .description(description)
        .addOption(
          optionWithDefault(
            '--connect <address>',
            'Redis address of any server',
            addressValue,
            defaultAddress,
          ),
        )
        .addOption(passwordOption('password of the servers')),
    );
  keyCommand('get <key>', 'print the value of a key').action((key: string, options: KeyOptions) =>
    actions.get(key, options),
  );
  keyCommand('set <key> <value>', 'set a key, durable on a majority of the servers').action(
    (key: string, value: string, options: KeyOptions) => actions.set(key, value, options),
  );
}

function groupsOption(helpPrefix = ''): Option {
  const text = `${helpPrefix}${groupsHelp}; default: 1`;
  return new Option('--groups <number>', text).argParser(groupCountValue);
}

/** Returns an option whose help shows the default as it would be typed. */
function optionWithDefault(
  flags: string,
  text: string,
  parse: (value: string) => unknown,
  defaultText: string,
): Option {
  return new Option(flags, text).argParser(parse).default(parse(defaultText), defaultText);
}

function maxMemoryOption(): Option {
  const description = 'memory limit for the data of a server';
  const details = 'writes beyond it are rejected; 0: no limit; default: based on available memory';
  return new Option('--maxmemory <size>', `${description}, such as 1gb; ${details}`).argParser(
    memorySizeValue,
  );
}

function clientMemoryOption(): Option {
  const description =
    'memory limit for the buffers of all Redis clients; beyond it, those that hold the most are ' +
    'closed; 0: no limit; default: a quarter of --maxmemory, at least 128mb';
  return new Option('--maxmemory-clients <size>', description).argParser(memorySizeValue);
}

function passwordOption(description: string): Option {
  return new Option('--password <password>', description).env('RAFTCHART_PASSWORD');
}
