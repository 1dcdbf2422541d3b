/** Server commands: TIME, ROLE, INFO, CONFIG, and stubs that tools expect. */

import { syntaxError, wrongArity } from '../errors.js';
import { array, bulkText, emptyArray, failure, integer, map, ok, verbatim } from '../reply.js';
import { argumentText, keyword, type Request } from '../request.js';
import { type Command, command, container, noKeys, type Run } from './command.js';
import { infoText } from './infoText.js';
import { operatorCommands } from './operatorCommands.js';

const time: Run = (_request, session) => {
  const ms = Math.floor(session.front.port.wallMs());
  const microseconds = (ms % 1000) * 1000;
  session.answer(array([bulkText(String(Math.floor(ms / 1000))), bulkText(String(microseconds))]));
};

/** ROLE: always a master without replicas. */
const role: Run = (_request, session) =>
  session.answer(array([bulkText('master'), integer(0), emptyArray]));

const info: Run = (request, session) =>
  session.answer(verbatim(infoText(session.front, words(request, 1).map(lower))));

const configGet: Run = (request, session) => {
  const matching = session.front.settings.matching(words(request, 2));
  session.answer(map(matching.map(([name, value]) => [name, bulkText(value)])));
};

const configSet: Run = (request, session) => {
  if (request.count % 2 !== 0) return session.answer(wrongArity('config|set'));
  const pairs: [string, string][] = [];
  for (let index = 2; index < request.count; index += 2) {
    pairs.push([keyword(request, index), argumentText(request, index + 1)]);
  }
  const wrong = session.front.settings.set(pairs);
  if (wrong === undefined) return session.answer(ok);
  const what = `CONFIG SET failed (possibly related to argument '${wrong.name}') - ${wrong.why}`;
  session.answer(failure(`ERR ${what}`));
};

const configResetStatistics: Run = (_request, session) => {
  session.front.totals.connections = 0;
  session.front.totals.commands = 0;
  session.answer(ok);
};

/** FUNCTION FLUSH: there are no functions. */
const flushFunctions: Run = (request, session) => {
  const isKnown = request.count === 2 || ['sync', 'async'].includes(keyword(request, 2));
  session.answer(request.count > 3 || !isKnown ? syntaxError : ok);
};

/** DEBUG: accepts any subcommand and does nothing, for the sake of Redis test suites. */
const debug: Run = (_request, session) => session.answer(ok);

function words(request: Request, from: number): string[] {
  const all: string[] = [];
  for (let index = from; index < request.count; index++) all.push(argumentText(request, index));
  return all;
}

const lower = (text: string) => text.toLowerCase();

const always = 'loading stale';
const admin = 'admin noscript loading stale';

export const serverCommands: readonly Command[] = [
  command('time', 1, 'loading stale fast', noKeys, "This server's wall clock.", time),
  command('role', 1, 'noscript loading stale fast', noKeys, 'Always reports a master.', role),
  command('info', -1, always, noKeys, 'Returns information about this server.', info),
  container('config', -2, 'Settings, which are stored but have no effect.', [
    command('config|get', -3, admin, noKeys, 'Returns the matching settings.', configGet),
    command('config|set', -4, admin, noKeys, 'Stores settings.', configSet),
    command('config|resetstat', 2, admin, noKeys, 'Resets the counters.', configResetStatistics),
  ]),
  container('function', -2, 'There are no functions.', [
    command('function|flush', -2, 'write noscript', noKeys, 'Does nothing.', flushFunctions),
  ]),
  command('debug', -2, admin, noKeys, 'Does nothing.', debug),
  ...operatorCommands,
];
