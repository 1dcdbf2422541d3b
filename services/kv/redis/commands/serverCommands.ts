/** Server commands: TIME, ROLE, INFO, CONFIG, and stubs that tools expect. */

import { syntaxError, wrongArity } from '../../protocol/errors.js';
import {
  array,
  bulkText,
  emptyArray,
  errorReply,
  integer,
  mapReply,
  ok,
  verbatim,
} from '../../protocol/reply.js';
import { argumentText, keyword, type Request } from '../../protocol/request.js';
import { type CommandHandler, command, container, noKeys, type RedisCommand } from './command.js';
import { infoText } from './infoText.js';
import { operatorCommands } from './raftchartCommands.js';

const time: CommandHandler = (_request, session) => {
  const ms = Math.floor(session.frontEnd.port.wallMs());
  const microseconds = (ms % 1000) * 1000;
  session.reply(array([bulkText(String(Math.floor(ms / 1000))), bulkText(String(microseconds))]));
};

/** ROLE: always a master without replicas. */
const role: CommandHandler = (_request, session) =>
  session.reply(array([bulkText('master'), integer(0), emptyArray]));

const info: CommandHandler = (request, session) =>
  session.reply(verbatim(infoText(session.frontEnd, argumentTexts(request, 1).map(toLowerCase))));

const configGet: CommandHandler = (request, session) => {
  const matching = session.frontEnd.settings.matching(argumentTexts(request, 2));
  session.reply(mapReply(matching.map(([name, value]) => [name, bulkText(value)])));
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
  session.reply(ok);
};

/** FUNCTION FLUSH: there are no functions. */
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

const toLowerCase = (text: string) => text.toLowerCase();

const infoFlags = 'loading stale';
const adminFlags = 'admin noscript loading stale';

export const serverCommands: readonly RedisCommand[] = [
  command('time', 1, 'loading stale fast', noKeys, "This server's wall clock.", time),
  command('role', 1, 'noscript loading stale fast', noKeys, 'Always reports a master.', role),
  command('info', -1, infoFlags, noKeys, 'Returns information about this server.', info),
  container('config', -2, 'Settings, which are stored but have no effect.', [
    command('config|get', -3, adminFlags, noKeys, 'Returns the matching settings.', configGet),
    command('config|set', -4, adminFlags, noKeys, 'Stores settings.', configSet),
    command(
      'config|resetstat',
      2,
      adminFlags,
      noKeys,
      'Resets the counters.',
      configResetStatistics,
    ),
  ]),
  container('function', -2, 'There are no functions.', [
    command('function|flush', -2, 'write noscript', noKeys, 'Does nothing.', flushFunctions),
  ]),
  command('debug', -2, adminFlags, noKeys, 'Does nothing.', debug),
  ...operatorCommands,
];
