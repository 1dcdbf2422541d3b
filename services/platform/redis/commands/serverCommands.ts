/** Server commands: ROLE, INFO, CONFIG, and stubs that tools expect. */

import { syntaxError, wrongArity } from '../protocol/errors.js';
import { patternsTooExpensive } from '../protocol/globMatch.js';
import {
  array,
  bulkText,
  emptyArray,
  errorReply,
  integer,
  mapReply,
  ok,
  verbatim,
} from '../protocol/reply.js';
import { argumentText, keyword, type Request } from '../protocol/request.js';
import {
  type ClientState,
  type CommandHandler,
  type FrontEnd,
  type RedisCommand,
  redisVersion,
} from '../session.js';
import { redisModeOf } from '../slotMap.js';
import { command, commandFactory, container, noKeys } from './command.js';
import { operatorCommands } from './raftchartCommands.js';
import { slowLogCommand } from './slowLogCommands.js';

type InfoLine = readonly [name: string, value: string | number];

const allSectionsKeywords = new Set(['all', 'everything']);

/**
 * Builds the text of INFO from the `requested` sections, or from the default ones. Clients
 * ignore section titles, so a duplicate field name is prefixed with its section's name.
 */
function infoText(frontEnd: FrontEnd, requested: readonly string[]): string {
  const words = requested.length === 0 ? ['default'] : requested.map((word) => word.toLowerCase());
  const isRequested = (section: string) =>
    (words.includes('default') && section !== 'commandstats') ||
    words.some((word) => allSectionsKeywords.has(word) || word === section);
  const usedNames = new Set<string>();
  return infoSections(frontEnd)
    .filter(([title]) => isRequested(title.toLowerCase()))
    .map(([title, lines]) => {
      const text = lines.map(([name, value]) => {
        const uniqueName = usedNames.has(name) ? `${title.toLowerCase()}_${name}` : name;
        usedNames.add(uniqueName);
        return `${uniqueName}:${value}\r\n`;
      });
      return `# ${title}\r\n${text.join('')}`;
    })
    .join('\r\n');
}

const isBlocked = ({ waiter }: ClientState): boolean => waiter?.hasBlocked === true;

/** Counts the keys for which clients wait. With `needsKey`, only waits that end with their key. */
function countBlockingKeys({ clients }: FrontEnd, needsKey: boolean): number {
  const requests = [...clients.values()].filter(isBlocked).map(({ waiter }) => waiter!.request);
  const counted = requests.filter(({ group }) => !needsKey || group !== undefined);
  return new Set(counted.flatMap(({ keys }) => keys)).size;
}

function infoSections(frontEnd: FrontEnd): readonly (readonly [string, readonly InfoLine[]])[] {
  const status = frontEnd.port.status();
  const statusFields = Object.entries(status);
  return [
    ['Server', serverLines(frontEnd)],
    [
      'Clients',
      [
        ['connected_clients', frontEnd.clients.size],
        ['maxclients', frontEnd.limits.clientsMax],
        ['blocked_clients', [...frontEnd.clients.values()].filter(isBlocked).length],
        ['total_blocking_keys', countBlockingKeys(frontEnd, false)],
        ['total_blocking_keys_on_nokey', countBlockingKeys(frontEnd, true)],
      ],
    ],
    ['Memory', memoryLines(frontEnd)],
    ['Persistence', [['loading', 0]]],
    [
      'Stats',
      [
        ['total_connections_received', frontEnd.totals.connections],
        ['total_commands_processed', frontEnd.totals.commands],
        ['rejected_connections', frontEnd.totals.rejectedConnections],
        ['evicted_clients', frontEnd.totals.evictedClients],
        ['total_error_replies', frontEnd.errors.total],
        ['acl_access_denied_auth', frontEnd.totals.failedLogins],
        ['acl_access_denied_cmd', frontEnd.totals.deniedCommands],
      ],
    ],
    // Every server accepts writes, whatever its Raft role, so it reports itself as a master.
    [
      'Replication',
      [
        ['role', 'master'],
        ['connected_slaves', 0],
      ],
    ],
    ['Commandstats', frontEnd.commandStats.infoLines()],
    [
      'Errorstats',
      Array.from(frontEnd.errors.byCode, ([code, count]) => [
        `errorstat_${code}`,
        `count=${count}`,
      ]),
    ],
    [
      'Cluster',
      [
        ['cluster_enabled', redisModeOf(frontEnd.port.slots) === 'cluster' ? 1 : 0],
        ['cluster_serves_all_keys', frontEnd.isForClusters ? 0 : 1],
      ],
    ],
    ['Keyspace', keyspaceLines(status)],
    ['Raftchart', statusFields.map(([name, value]) => [toSingleLine(name), toSingleLine(value)])],
  ];
}

function serverLines(frontEnd: FrontEnd): readonly InfoLine[] {
  const upSeconds = Math.max(0, Math.floor((frontEnd.port.wallMs() - frontEnd.startedMs) / 1000));
  return [
    ['redis_version', redisVersion],
    ['redis_mode', redisModeOf(frontEnd.port.slots)],
    ['arch_bits', 64],
    ['tcp_port', frontEnd.tcpPort()],
    ['uptime_in_seconds', upSeconds],
    ['uptime_in_days', Math.floor(upSeconds / 86_400)],
  ];
}

function memoryLines(frontEnd: FrontEnd): readonly InfoLine[] {
  const { usedBytes: processBytes, residentBytes } = frontEnd.memory();
  // As in Redis, report the memory that counts against the limit. If the port does not track it,
  // report the memory of the whole process.
  const { usedBytes, maxBytes } = frontEnd.port.memory ?? { usedBytes: processBytes, maxBytes: 0 };
  return [
    ['used_memory', usedBytes],
    ['used_memory_human', formatSize(usedBytes)],
    ['used_memory_rss', residentBytes],
    ['maxmemory', maxBytes],
    ['maxmemory_human', formatSize(maxBytes)],
    ['maxmemory_policy', 'noeviction'],
    ['mem_clients_normal', frontEnd.clientMemory.usedBytes],
  ];
}

function keyspaceLines(status: Readonly<Record<string, string | number>>): readonly InfoLine[] {
  const { keys, expires } = status;
  if (keys === undefined || keys === 0) return [];
  return [['db0', `keys=${keys},expires=${expires ?? 0},avg_ttl=0`]];
}

const sizeUnits = ['B', 'K', 'M', 'G', 'T', 'P'];

/** Formats a size as Redis does: `0B`, `1.50M`. */
function formatSize(bytes: number): string {
  const power = sizeUnits.findLastIndex((_, exponent) => bytes >= 1024 ** exponent);
  return power < 1 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(2)}${sizeUnits[power]}`;
}

const toSingleLine = (value: string | number) => String(value).replaceAll(/[\r\n]+/gu, ' ');

const role: CommandHandler = (_request, session) =>
  session.reply(array([bulkText('master'), integer(0), emptyArray]));

const info: CommandHandler = (request, session) =>
  session.reply(verbatim(infoText(session.frontEnd, argumentTexts(request, 1))));

const configGet: CommandHandler = (request, session) => {
  const matchingSettings = session.frontEnd.settings.matching(argumentTexts(request, 2));
  if (matchingSettings === undefined) return session.reply(patternsTooExpensive);
  session.reply(mapReply(matchingSettings.map(([name, value]) => [name, bulkText(value)])));
};

const configSet: CommandHandler = (request, session) => {
  if (request.count % 2 !== 0) return session.reply(wrongArity('config|set'));
  const pairs: [string, string][] = [];
  for (let index = 2; index < request.count; index += 2) {
    pairs.push([keyword(request, index), argumentText(request, index + 1)]);
  }
  const error = session.frontEnd.settings.set(pairs);
  if (error === undefined) return session.reply(ok);
  const text = `CONFIG SET failed (possibly related to argument '${error.name}') - ${error.reason}`;
  session.reply(errorReply(`ERR ${text}`));
};

const configResetStatistics: CommandHandler = (_request, session) => {
  session.frontEnd.totals.connections = 0;
  session.frontEnd.totals.commands = 0;
  session.frontEnd.errors.reset();
  session.frontEnd.commandStats.reset();
  session.reply(ok);
};

/** FUNCTION FLUSH: does nothing, because this server stores no functions. */
const flushFunctions: CommandHandler = (request, session) => {
  const isValidMode = request.count === 2 || ['sync', 'async'].includes(keyword(request, 2));
  session.reply(request.count > 3 || !isValidMode ? syntaxError : ok);
};

/** DEBUG: accepts any subcommand and does nothing, for the sake of Redis test suites. */
const debug: CommandHandler = (_request, session) => session.reply(ok);

function argumentTexts(request: Request, from: number): string[] {
  const texts: string[] = [];
  for (let index = from; index < request.count; index++) texts.push(argumentText(request, index));
  return texts;
}

const infoCommand = commandFactory('loading stale @dangerous');
const adminCommand = commandFactory('admin noscript loading stale');

/** Defines a command that only says what to do instead. */
function refusedCommand(usage: string, arity: number, advice: string): RedisCommand {
  const error = errorReply(`ERR this command is not supported: ${advice}`);
  const run: CommandHandler = (_request, session) => session.reply(error);
  return command(usage, arity, 'admin noscript no_multi', noKeys, `Is refused: ${advice}.`, run);
}

export const serverCommands: readonly RedisCommand[] = [
  command(
    'role',
    1,
    'noscript loading stale fast @admin @dangerous',
    noKeys,
    'Always reports a master.',
    role,
  ),
  infoCommand('info [section...]', -1, 'Returns information about this server.', info),
  container('config', -2, 'The settings of this process.', [
    adminCommand('config|get parameter...', -3, 'Returns the matching settings.', configGet),
    adminCommand(
      'config|set {parameter value}...',
      -4,
      'Changes `maxmemory`, `busy-reply-threshold` or `slowlog-*`, and only stores other settings.',
      configSet,
    ),
    adminCommand('config|resetstat', 2, 'Resets the counters.', configResetStatistics),
  ]),
  container('function', -2, 'There are no functions.', [
    command(
      'function|flush [ASYNC|SYNC]',
      -2,
      'write noscript @scripting',
      noKeys,
      'Does nothing.',
      flushFunctions,
    ),
  ]),
  refusedCommand('save', 1, 'every write is already on disk; for a copy, run raftchart backup'),
  refusedCommand('shutdown [word...]', -1, 'send SIGTERM to the process instead'),
  adminCommand('debug word...', -2, 'Does nothing.', debug),
  slowLogCommand,
  ...operatorCommands,
];
