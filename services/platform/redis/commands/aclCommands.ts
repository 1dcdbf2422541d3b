/** The ACL command, and the errors for commands that a user may not run. */

import type { AccessControl } from '../access/accessControl.js';
import { type AclUser, fromBytewise } from '../access/aclFile.js';
import { aclCategories, hasArity } from '../protocol/commandInfo.js';
import { wrongArity } from '../protocol/errors.js';
import { latin1, latin1Bytes } from '../protocol/latin1.js';
import type { Denial } from '../protocol/permissions.js';
import {
  array,
  bulk,
  bulkText,
  emptyArray,
  errorReply,
  mapReply,
  nil,
  ok,
  type Reply,
  setReply,
} from '../protocol/reply.js';
import { argument, argumentText, keyword, skipArguments } from '../protocol/request.js';
import type { CommandHandler, RedisCommand } from '../session.js';
import { commandFactory, container, subcommandOf, withSubcommands } from './command.js';

/** Describes why the ACL denies a command, with the same wording as Redis. */
export function denialText(denial: Denial, commandName: string): string {
  const action =
    denial === 'command'
      ? `run the '${commandName}' command`
      : `access one of the ${denial}s used as arguments`;
  return `this user has no permissions to ${action}`;
}

const bytewiseReply = (text: string): Reply => bulk(latin1Bytes(text));

const flagsOf = ({ isEnabled, isOpen }: AclUser): string[] =>
  isOpen ? [isEnabled ? 'on' : 'off', 'nopass'] : [isEnabled ? 'on' : 'off'];

/** Returns a user as a line of an ACL file, with hashed passwords. */
function describeUser(user: AclUser, access: AccessControl): string {
  const hashes = access.hashesOf(user).map((hash) => `#${hash}`);
  return ['user', user.name, ...flagsOf(user), ...hashes, user.permissions.rules].join(' ');
}

const whoAmI: CommandHandler = (_request, session) =>
  session.reply(bytewiseReply(session.client.user?.name ?? ''));

const listNames: CommandHandler = (_request, session) =>
  session.reply(array([...session.frontEnd.access.users.keys()].sort().map(bytewiseReply)));

const listUsers: CommandHandler = (_request, session) => {
  const { access } = session.frontEnd;
  const lines = [...access.users.values()].map((user) => describeUser(user, access));
  session.reply(array(lines.sort().map(bytewiseReply)));
};

const getUser: CommandHandler = (request, session) => {
  const { access } = session.frontEnd;
  const user = access.users.get(latin1(argument(request, 2)));
  if (user === undefined) return session.reply(nil);
  const rules = user.permissions.rules.split(' ');
  const rulesMatching = (pattern: RegExp): Reply =>
    bytewiseReply(rules.filter((rule) => pattern.test(rule)).join(' '));
  session.reply(
    mapReply([
      ['flags', setReply(flagsOf(user).map(bulkText))],
      ['passwords', array(access.hashesOf(user).map(bulkText))],
      ['commands', rulesMatching(/^[+-]/u)],
      ['keys', rulesMatching(/^[~%]/u)],
      ['channels', rulesMatching(/^&/u)],
      ['selectors', emptyArray],
    ]),
  );
};

/**
 * Handles ACL LOAD. Closes the connections of every user whose rules have changed, because they may
 * have queued commands or subscriptions that the new rules forbid.
 */
const load: CommandHandler = (_request, session) => {
  const { access, clients } = session.frontEnd;
  if (!access.hasAclFile)
    return session.reply(errorReply('ERR This server is not configured to use an ACL file'));
  const error = access.reload();
  if (error !== undefined)
    return session.reply(errorReply(`ERR ${error.message}; the previous users stay in use`));
  session.frontEnd.report(`loaded ${access.users.size} users from the ACL file`);
  session.reply(ok);
  for (const client of clients.values()) {
    if (client.user === undefined) continue;
    const user = access.users.get(client.user.name);
    if (user && describeUser(user, access) === describeUser(client.user, access)) continue;
    if (client === session.client) session.end();
    else client.kill();
  }
};

const refuseChange: CommandHandler = (_request, session) =>
  session.reply(
    errorReply('ERR users are defined by the ACL file of each process: edit it, and send ACL LOAD'),
  );

/** Defines the ACL command. `table` is lazy because the command table contains ACL itself. */
export function aclCommands(table: () => readonly RedisCommand[]): readonly RedisCommand[] {
  const listCategories: CommandHandler = (request, session) => {
    if (request.count === 2) return session.reply(array(aclCategories.map(bulkText)));
    const category = keyword(request, 2);
    if (request.count > 3 || !aclCategories.includes(category))
      return session.reply(errorReply(`ERR Unknown category '${category.slice(0, 128)}'`));
    const members = withSubcommands(table()).filter((entry) => entry.categories.includes(category));
    session.reply(array(members.map(({ name }) => bulkText(name))));
  };
  const dryRun: CommandHandler = (request, session) => {
    const name = latin1(argument(request, 2));
    const user = session.frontEnd.access.users.get(name);
    if (user === undefined)
      return session.reply(errorReply(`ERR User '${fromBytewise(name.slice(0, 128))}' not found`));
    const nestedRequest = skipArguments(request, 3);
    const commandName = keyword(nestedRequest, 0);
    const parent = table().find((entry) => entry.name === commandName);
    const target = parent && subcommandOf(parent, nestedRequest);
    if (target === undefined)
      return session.reply(
        errorReply(`ERR Command '${argumentText(nestedRequest, 0).slice(0, 128)}' not found`),
      );
    if (!hasArity(target, nestedRequest.count)) return session.reply(wrongArity(target.name));
    const denial = user.permissions.denialOf(target, nestedRequest);
    session.reply(denial === undefined ? ok : bulkText(denialText(denial, target.name)));
  };
  const subcommand = commandFactory('noscript loading stale', 'acl');
  const admin = commandFactory('admin noscript loading stale', 'acl');
  return [
    container('acl', -2, 'Shows the users of this process.', [
      subcommand('whoami', 2, 'Returns the user of this connection.', whoAmI),
      subcommand(
        'cat [category]',
        -2,
        'Lists the categories, or the commands of one.',
        listCategories,
      ),
      admin('users', 2, 'Returns the names of the users.', listNames),
      admin('list', 2, 'Returns the users with their rules.', listUsers),
      admin('getuser username', 3, 'Returns the rules of a user.', getUser),
      admin(
        'dryrun username command [arg...]',
        -4,
        'Checks whether a user may run a command.',
        dryRun,
      ),
      admin('load', 2, 'Reads the ACL file again.', load),
      admin('setuser username [rule...]', -3, 'Refused: edit the ACL file.', refuseChange),
      admin('deluser username...', -3, 'Refused: edit the ACL file.', refuseChange),
    ]),
  ];
}
