/** SLOWLOG. Every server runs a write, so an entry names its group in place of a client. */
import { latin1Bytes } from '../protocol/latin1.js';
import { array, bulk, bulkText, errorReply, integer, ok, type Reply } from '../protocol/reply.js';
import { argumentText } from '../protocol/request.js';
import type { CommandHandler, RedisCommand, RedisSession } from '../session.js';
import type { SlowLogEntry } from '../slowLog.js';
import { commandFactory, container } from './command.js';

const invalidCount = errorReply('ERR count should be greater than or equal to -1');

const entriesOf = (session: RedisSession): SlowLogEntry[] =>
  session.frontEnd.port.slowLog?.entries ?? [];

function entryReply({ id, wallMs, durationUs, words, group }: SlowLogEntry): Reply {
  const numbers = [id, Math.floor(wallMs / 1_000), durationUs].map((number) => integer(number));
  const command = array(words.map((word) => bulk(latin1Bytes(word))));
  return array([...numbers, command, bulkText('?:0'), bulkText(group)]);
}

const get: CommandHandler = (request, session) => {
  const count = request.count > 2 ? argumentText(request, 2) : '10';
  if (request.count > 3 || !/^(?:-1|\d+)$/u.test(count)) return session.reply(invalidCount);
  const newest = entriesOf(session).toReversed();
  session.reply(array(newest.slice(0, count === '-1' ? Infinity : Number(count)).map(entryReply)));
};

const length: CommandHandler = (_request, session) =>
  session.reply(integer(entriesOf(session).length));

const reset: CommandHandler = (_request, session) => {
  entriesOf(session).length = 0;
  session.reply(ok);
};

const subcommand = commandFactory('admin noscript loading stale', 'slowlog');

export const slowLogCommand: RedisCommand = container('slowlog', -2, 'The slow data commands.', [
  subcommand('get [count]', -2, 'Returns the newest entries.', get),
  subcommand('len', 2, 'Returns the number of entries.', length),
  subcommand('reset', 2, 'Removes all entries.', reset),
]);
