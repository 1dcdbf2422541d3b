/** COMMAND and its subcommands, with which clients discover the supported commands. */

import { syntaxError } from '../../protocol/errors.js';
import { globMatch } from '../../protocol/globMatch.js';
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
} from '../../protocol/reply.js';
import { argument, argumentText, keyword, type Request } from '../../protocol/request.js';
import { type CommandHandler, command, container, noKeys, type RedisCommand } from './command.js';
import { commandArguments, documentedArguments } from './commandSyntax.js';

/** Returns a command's Redis documentation group, such as `string` or `generic`. */
export type DocGroupOf = (command: RedisCommand) => string;

/** Defines COMMAND. `table` is a function because the table contains COMMAND itself. */
export function introspectionCommands(
  table: () => readonly RedisCommand[],
  groupOf: DocGroupOf,
): readonly RedisCommand[] {
  const describeAll: CommandHandler = (_request, session) =>
    session.reply(array(table().map(describeCommand)));
  const handleCount: CommandHandler = (_request, session) => session.reply(integer(table().length));
  const handleList: CommandHandler = (request, session) =>
    session.reply(listReply(table(), request));
  const handleInfo: CommandHandler = (request, session) => {
    if (request.count === 2) return describeAll(request, session);
    const found = namedCommands(table(), request);
    session.reply(
      array(found.map((entry) => (entry === undefined ? nil : describeCommand(entry)))),
    );
  };
  const handleDocs: CommandHandler = (request, session) => {
    const entries = request.count === 2 ? table() : namedCommands(table(), request);
    session.reply(
      docsReply(
        entries.filter((entry) => entry !== undefined),
        groupOf,
      ),
    );
  };
  const handleGetKeys: CommandHandler = (request, session) =>
    session.reply(getKeysReply(table(), request));
  const subcommand = (name: string, arity: number, summary: string, run: CommandHandler) =>
    command(`command|${name}`, arity, 'loading stale', noKeys, summary, run);
  const subcommands = [
    subcommand('count', 2, 'Returns the number of commands.', handleCount),
    subcommand('docs', -2, 'Returns the documentation of commands.', handleDocs),
    subcommand('info', -2, 'Arity, flags and keys of commands.', handleInfo),
    subcommand('list', -2, 'The names of the commands.', handleList),
    subcommand('getkeys', -3, 'Which arguments of a command are keys.', handleGetKeys),
  ];
  return [container('command', -1, 'The commands of this server.', subcommands, describeAll)];
}

/** Looks up the commands named from the third argument on. Unknown names yield undefined. */
function namedCommands(
  table: readonly RedisCommand[],
  request: Request,
): (RedisCommand | undefined)[] {
  const byName = new Map(
    table.flatMap((entry) => [entry, ...entry.subcommands]).map((entry) => [entry.name, entry]),
  );
  const found: (RedisCommand | undefined)[] = [];
  for (let index = 2; index < request.count; index++)
    found.push(byName.get(keyword(request, index)));
  return found;
}

/**
 * Builds a command's entry in COMMAND INFO: name, arity, flags, first key, last key, step, ACL
 * categories, tips, key specifications and subcommands.
 */
function describeCommand(entry: RedisCommand): Reply {
  const isFast = entry.flags.includes('fast');
  const categories: string[] = [isFast ? '@fast' : '@slow'];
  if (entry.flags.includes('write')) categories.push('@write');
  if (entry.flags.includes('readonly')) categories.push('@read');
  if (entry.flags.includes('admin')) categories.push('@admin', '@dangerous');
  return array([
    bulkText(entry.name),
    integer(entry.arity),
    setReply(entry.flags.map(statusReply)),
    ...entry.keys.map(integer),
    setReply(categories.map(statusReply)),
    emptyArray,
    emptyArray,
    array(entry.subcommands.map(describeCommand)),
  ]);
}

function docsReply(entries: readonly RedisCommand[], groupOf: DocGroupOf): Reply {
  return mapReply(
    entries.map((entry) => {
      const specs = commandArguments(entry.name);
      const fields: [string, Reply][] = [
        ['summary', bulkText(entry.summary)],
        ['group', bulkText(groupOf(entry))],
      ];
      if (specs.length > 0) fields.push(['arguments', documentedArguments(specs)]);
      if (entry.subcommands.length > 0) {
        fields.push(['subcommands', docsReply(entry.subcommands, groupOf)]);
      }
      return [entry.name, mapReply(fields)];
    }),
  );
}

/** COMMAND LIST [FILTERBY PATTERN pattern | ACLCAT category | MODULE name]. */
function listReply(table: readonly RedisCommand[], request: Request): Reply {
  const names = table.map((entry) => entry.name);
  if (request.count === 2) return array(names.map(bulkText));
  if (request.count !== 5 || keyword(request, 2) !== 'filterby') return syntaxError;
  const pattern = argumentText(request, 4);
  switch (keyword(request, 3)) {
    case 'pattern':
      return array(names.filter((name) => globMatch(pattern, name)).map(bulkText));
    case 'aclcat':
      return array(
        commandsInCategory(table, pattern.toLowerCase()).map((entry) => bulkText(entry.name)),
      );
    case 'module':
      return emptyArray;
    default:
      return syntaxError;
  }
}

function commandsInCategory(
  table: readonly RedisCommand[],
  category: string,
): readonly RedisCommand[] {
  const flag = category === 'read' ? 'readonly' : category;
  if (flag === 'slow') return table.filter((entry) => !entry.flags.includes('fast'));
  const isKnown = ['readonly', 'write', 'fast', 'admin'].includes(flag);
  return isKnown ? table.filter((entry) => entry.flags.includes(flag)) : [];
}

function getKeysReply(table: readonly RedisCommand[], request: Request): Reply {
  const name = keyword(request, 2);
  const target = table.find((entry) => entry.name === name);
  const count = request.count - 2;
  if (target === undefined) return errorReply('ERR Invalid command specified');
  const [first, last, step] = target.keys;
  if (first === 0) return errorReply('ERR The command has no key arguments');
  const hasWrongArity = target.arity > 0 ? count !== target.arity : count < -target.arity;
  if (hasWrongArity) return errorReply('ERR Invalid number of arguments specified for command');
  const keys: Reply[] = [];
  const end = last < 0 ? count + last : last;
  for (let index = first; index <= end; index += step) {
    keys.push(bulk(argument(request, index + 2)));
  }
  return array(keys);
}
