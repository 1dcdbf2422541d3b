/** The options and administrative commands of the store and its host. */
import { expect, it } from 'vitest';
import { actions } from '../../../cli/actions.js';
import { program } from '../../../cli/program.js';
import type { KvFounding } from '../../../services/host/nodeDataFolder.js';
import type { KvServerOptions } from '../../../services/host/serverOptions.js';
import { redisCommands } from '../../../services/kv/redis/commands/commandTable.js';
import { type CoverageTable, falseClaims, notDrawn, occurs, varies } from './optionCoverage.js';

type Table = CoverageTable<Record<string, unknown>>;

const field = (name: string) => varies('kv1', (schedule) => schedule[name]);
const sent = (command: string) => occurs('kv1', new RegExp(`"${command}`, 'iu'));
const planned = (type: string) => occurs('kv3', new RegExp(`PLAN \\{\\W+type\\W+${type}`, 'u'));
/** Gives the same entry to each of the comma-separated names. */
const each = (names: string, entry: Table[string]): Table =>
  Object.fromEntries(names.split(', ').map((name) => [name, entry]));

const naming = notDrawn(
  'It only names a server, group or folder, and the simulator chooses those.',
);
const address = notDrawn('The simulator has no real sockets. Tests: cli/cluster/serve.');
const encryption = notDrawn('The simulator has no TLS. Tests: tls.all.e2e, nodeRedisTls.e2e.');
const access = notDrawn('It admits or denies requests. Tests: accessControl, redisProtection.');
const observing = notDrawn('It only observes.');

const options: CoverageTable<KvServerOptions & KvFounding> = {
  id: naming,
  cluster: naming,
  folder: naming,
  servers: field('servers'),
  groups: varies('kv3', ({ sites }) => sites),
  listen: address,
  redisHost: address,
  redisPort: address,
  announce: address,
  password: access,
  acl: access,
  noPasswordBeyondLoopback: access,
  clientToken: encryption,
  redisTls: encryption,
  tls: encryption,
  plainTextBeyondLoopback: encryption,
  isForClusters: notDrawn(
    'Simulated clients follow no redirects. They draw READONLY, its form for one connection.',
  ),
  dataBytesMax: field('dataBytes'),
  clientBytesMax: field('clientBytes'),
  drainMs: field('drainMs'),
  settings: field('settings'),
  protocolTrace: observing,
  holdLevel: field('holdLevel'),
};

const founding = notDrawn('The simulator prepares its folders itself. Tests: cli/cluster/serve.');

const flags: Table = {
  ...each('id, cluster, data', naming),
  ...each('port, redis, admin, listen, announce, address, web', address),
  ...each(
    'password, password-file, acl-file, redis-without-password, admin-without-password',
    access,
  ),
  ...each('redis-tls-cert, redis-tls-key, redis-tls-client-ca, client-token-file', encryption),
  ...each('admin-tls-cert, admin-tls-key, admin-tls-client-ca', encryption),
  ...each('tls-ca, tls-cert, tls-key, tls-client-ca, plain-text-beyond-loopback', encryption),
  ...each('log-format, log-level, protocol-trace', observing),
  ...each('http, http-hosts, http-peers, http-token, http-token-file', address),
  ...each('http-admin-token, http-admin-token-file', notDrawn('The simulator has no HTTP port.')),
  ...each('bootstrap, found, wait-for-init', founding),
  supervised: notDrawn('It connects a process to its parent. Tests: cli/cluster/start.'),
  machines: notDrawn('It selects the service that every run of the search `actors` hosts.'),
  servers: options.servers,
  groups: options.groups,
  join: field('founders'),
  'redis-cluster': options.isForClusters,
  maxmemory: options.dataBytesMax,
  'maxmemory-clients': options.clientBytesMax,
  'drain-ms': options.drainMs,
  'hold-level': options.holdLevel,
  'election-timeout-ms': varies('kv1', ({ settings }) => settings.electionTimeoutMaxMs),
};

const sentCommands = [
  ...[
    'status',
    'snapshot',
    'transfer',
    'finalize',
    'members',
    'change',
    'shards',
    'groups',
    'preview',
    'check',
    'script-limit',
  ].map((name) => `raftchart ${name}`),

  'config get',
  'config set',
  'config resetstat',
  'slowlog get',
  'slowlog len',
  'slowlog reset',
  'client list',
  'client unblock',
];

const portCommands: Table = {
  ...Object.fromEntries(sentCommands.map((name) => [name, sent(name)])),
  'raftchart backup': sent('BACKUP'),
  'raftchart plan': planned('leave'),
  // The final reader sends this command if the clients have a memory limit.
  'client no-evict': options.clientBytesMax,
  'client kill': notDrawn('It closes connections, as the drawn maxmemory-clients does.'),
  'script flush': notDrawn('Simulated clients assume that scripts stay. Tests: scriptRouting.'),
  'script kill': notDrawn('It only waits for the running script. Tests: scriptTracker.'),
  'acl load': access,
  ...each('acl dryrun, acl getuser, acl list, acl users', observing),
  ...each('acl deluser, acl setuser, save, shutdown, debug', notDrawn('It has no effect.')),
};

const forActors = notDrawn('It is passed on to a call that actorOptions.test.ts lists.');
const development = notDrawn('It is passed on to `devServer`, which toolOptions.test.ts lists.');

const actorFlags: Table = {
  ...each('prefix, state, context, status, condition, limit, all, dry-run', forActors),
  ...each('input, event, id, counts, deploy, concurrency, lease-ms, drain-ms', forActors),
  ...each('data, port', development),
  ...each('servers, http', address),
  ...each('tls-ca, tls-cert, tls-key, client-token-file, plain-text-beyond-loopback', encryption),
  cluster: naming,
  token: flags['http-admin-token']!,
  json: observing,
  backup: notDrawn('It only reads a real file. Tests: checkActors.all.e2e.'),
  ...each('reset, supervised', notDrawn('It concerns a real process. Tests: dev.all.e2e.')),
};

/** A command counts as drawn if a search sends its request, or calls its procedure. */
const cliCommands: Table = {
  init: founding,
  ...Object.fromEntries(
    ['status', 'transfer', 'snapshot', 'finalize'].map((name) => [name, sent(`raftchart ${name}`)]),
  ),
  'member list': sent('RAFTCHART MEMBERS'),
  'member add': sent('RAFTCHART CHANGE \\W+add[^,]* main'),
  'member remove': sent('RAFTCHART CHANGE \\W+remove'),
  'member replace': sent('RAFTCHART CHANGE \\W+add\\S+remove'),
  'member move': sent('RAFTCHART CHANGE \\W+move'),
  'shards status': sent('RAFTCHART SHARDS'),
  'shards check': sent('RAFTCHART CHECK'),
  'shards add': planned('join'),
  'shards remove': planned('leave'),
  'shards move': varies('kv3', ({ load }) => JSON.stringify(load).match(/type\W+move/gu)),
  ...Object.fromEntries(
    ['rebalance', 'cancel', 'limit', 'locate', 'repair'].map((type) => [
      `shards ${type}`,
      planned(type),
    ]),
  ),
  recover: occurs('kv3', /"survivor"/u),
  ...each('backup, restore', sent('BACKUP')),
  skip: notDrawn('No simulated entry ends every process that applies it. Tests: skip.all.e2e.'),
  ...each('import, export', notDrawn('It is a Redis client of two stores. Tests: copyKeys.')),
  ...each('actors list, actors show, actors history, actors check, actors start', forActors),
  ...each('actors send, actors retry, actors pause, actors resume, actors forget', forActors),
  ...each('actors erase, worker', forActors),
  dev: development,
};

const { commands } = program('', actions);
const namesOf = (table: Table) => new Set(Object.keys(table));

it.each(Object.entries({ options, flags, portCommands, cliCommands }))(
  'the searches draw what the table %s claims',
  (_, table) => {
    expect(falseClaims(table)).toEqual([]);
  },
);

it('lists every flag of serve and start', () => {
  const servers = commands.filter((command) => ['serve', 'start'].includes(command.name()));
  const names = servers.flatMap((command) => command.options.map((option) => option.name()));
  expect(namesOf(flags)).toEqual(new Set(names));
});

it('lists every flag of actors, worker and dev', () => {
  const names = commands
    .filter((command) => ['actors', 'worker', 'dev'].includes(command.name()))
    .flatMap((command) => [command, ...command.commands])
    .flatMap((command) => command.options.map((option) => option.name()));
  expect(namesOf(actorFlags)).toEqual(new Set(names));
});

it('lists every administrative command of the Redis port', () => {
  const names = redisCommands
    .flatMap((command) => (command.subcommands.length > 0 ? command.subcommands : command))
    .filter((command) => command.flags.includes('admin'))
    .map(({ name }) => name.replace('|', ' '));
  expect(namesOf(portCommands)).toEqual(new Set([...names, 'script flush', 'script kill']));
});

it('lists every command with which the command line administers a cluster', () => {
  const others = new Set([
    'start',
    'serve',
    'get',
    'set',
    'mapreduce',
    'diagram',
    'lint',
    'playground',
    'simulate',
    'merge',
    'replay',
    'explore',
    'check',
  ]);
  const names = commands
    .filter((command) => !others.has(command.name()))
    .flatMap((command) =>
      command.commands.length === 0
        ? command.name()
        : command.commands.map((inner) => `${command.name()} ${inner.name()}`),
    );
  expect(namesOf(cliCommands)).toEqual(new Set(names));
});
