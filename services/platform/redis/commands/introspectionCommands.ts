/** COMMAND and its subcommands, with which clients discover the supported commands. */

import { hasArity } from '../protocol/commandInfo.js';
import { syntaxError } from '../protocol/errors.js';
import { filterByGlobs, patternsTooExpensive } from '../protocol/globMatch.js';
import { keyIndexes } from '../protocol/keyPositions.js';
import {
  array,
  bulk,
  bulkText,
  emptyArray,
  errorReply,
  integer,
  mapReply,
  nil,
  type Reply,
  setReply,
  statusReply,
} from '../protocol/reply.js';
import {
  argument,
  argumentText,
  keyword,
  type Request,
  skipArguments,
} from '../protocol/request.js';
import type { CommandHandler, RedisCommand } from '../session.js';
import { commandFactory, container, noKeys, subcommandOf, withSubcommands } from './command.js';
import { commandArguments, documentedArguments } from './commandSyntax.js';

/** The most names in COMMAND INFO or COMMAND DOCS. The reply is built without a pause. */
const namesMax = 1_024;
const tooManyNames = errorReply(`ERR at most ${namesMax} commands can be described at once`);

/** Defines COMMAND. `table` is lazy because the command table contains COMMAND itself. */
export function introspectionCommands(
  table: () => readonly RedisCommand[],
): readonly RedisCommand[] {
  const describeAll: CommandHandler = (_request, session) =>
    session.reply(array(table().map(describeCommand)));
  const handleCount: CommandHandler = (_request, session) => session.reply(integer(table().length));
  const handleList: CommandHandler = (request, session) =>
    session.reply(listReply(table(), request));
  const handleInfo: CommandHandler = (request, session) => {
    if (request.count === 2) return describeAll(request, session);
    if (request.count - 2 > namesMax) return session.reply(tooManyNames);
    const found = namedCommands(table(), request);
    session.reply(
      array(found.map((entry) => (entry === undefined ? nil : describeCommand(entry)))),
    );
  };
  const handleDocs: CommandHandler = (request, session) => {
    if (request.count - 2 > namesMax) return session.reply(tooManyNames);
    const entries = request.count === 2 ? table() : [...new Set(namedCommands(table(), request))];
    session.reply(docsReply(entries.filter((entry) => entry !== undefined)));
  };
  const handleGetKeys: CommandHandler = (request, session) =>
    session.reply(getKeysReply(table(), request));
  const subcommand = commandFactory('loading stale @connection', 'command');
  const subcommands = [
    subcommand('count', 2, 'Returns the number of commands.', handleCount),
    subcommand('docs [command-name...]', -2, 'Returns the documentation of commands.', handleDocs),
    subcommand('info [command-name...]', -2, 'Arity, flags and keys of commands.', handleInfo),
    subcommand('list [FILTERBY filter]', -2, 'The names of the commands.', handleList),
    subcommand(
      'getkeys command [arg...]',
      -3,
      'Which arguments of a command are keys.',
      handleGetKeys,
    ),
  ];
  return [container('command', -1, 'The commands of this server.', subcommands, describeAll)];
}

/** Looks up each command name that follows the subcommand. Unknown names yield undefined. */
function namedCommands(
  table: readonly RedisCommand[],
  request: Request,
): (RedisCommand | undefined)[] {
  const byName = new Map(withSubcommands(table).map((entry) => [entry.name, entry]));
  return Array.from({ length: request.count - 2 }, (_, i) => byName.get(keyword(request, i + 2)));
}

/**
 * Builds a command's entry in COMMAND INFO: name, arity, flags, first key, last key, step, ACL
 * categories, tips, key specifications and subcommands.
 */
function describeCommand(entry: RedisCommand): Reply {
  const { keys, flags, categories } = entry;
  const hasMovableKeys = typeof keys === 'function';
  return array([
    bulkText(entry.name),
    integer(entry.arity),
    setReply((hasMovableKeys ? [...flags, 'movablekeys'] : flags).map(statusReply)),
    ...(hasMovableKeys ? noKeys : keys).map(integer),
    setReply(categories.map((category) => statusReply(`@${category}`))),
    emptyArray,
    emptyArray,
    array(entry.subcommands.map(describeCommand)),
  ]);
}

function docsReply(entries: readonly RedisCommand[]): Reply {
  return mapReply(
    entries.map((entry) => {
      const specs = commandArguments(entry.syntax);
      const fields: [string, Reply][] = [
        ['summary', bulkText(entry.summary)],
        ['group', bulkText(entry.group)],
      ];
      if (specs.length > 0) fields.push(['arguments', documentedArguments(specs)]);
      if (entry.subcommands.length > 0) {
        fields.push(['subcommands', docsReply(entry.subcommands)]);
      }
      return [entry.name, mapReply(fields)];
    }),
  );
}

/** COMMAND LIST [FILTERBY PATTERN pattern | ACLCAT category | MODULE name]. */
function listReply(table: readonly RedisCommand[], request: Request): Reply {
  const entries = withSubcommands(table);
  const namesOf = (chosen: readonly RedisCommand[]) =>
    array(chosen.map(({ name }) => bulkText(name)));
  if (request.count === 2) return namesOf(entries);
  if (request.count !== 5 || keyword(request, 2) !== 'filterby') return syntaxError;
  const pattern = argumentText(request, 4);
  switch (keyword(request, 3)) {
    case 'pattern': {
      const matches = filterByGlobs(entries, ({ name }) => name, [pattern]);
      return matches === undefined ? patternsTooExpensive : namesOf(matches);
    }
    case 'aclcat': {
      const category = pattern.toLowerCase();
      return namesOf(entries.filter(({ categories }) => categories.includes(category)));
    }
    case 'module':
      return emptyArray;
    default:
      return syntaxError;
  }
}

function getKeysReply(table: readonly RedisCommand[], request: Request): Reply {
  const nestedRequest = skipArguments(request, 2);
  const name = keyword(nestedRequest, 0);
  const parent = table.find((entry) => entry.name === name);
  const target = parent && subcommandOf(parent, nestedRequest);
  if (target === undefined) return errorReply('ERR Invalid command specified');
  if (target.keys === noKeys) return errorReply('ERR The command has no key arguments');
  if (!hasArity(target, nestedRequest.count))
    return errorReply('ERR Invalid number of arguments specified for command');
  const indexes = keyIndexes(target.keys, nestedRequest);
  if (indexes.length === 0 && target.group !== 'scripting')
    return errorReply('ERR Invalid arguments specified for command');
  return array(indexes.map((index) => bulk(argument(nestedRequest, index))));
}
