/**
 * Connection commands: AUTH, HELLO, SELECT, RESET, CLIENT and others. CLIENT LIST and CLIENT
 * KILL see only this server's connections.
 */

import { defaultUserName, fromBytewise, toBytewise } from '../access/aclFile.js';
import { notAnInteger, syntaxError } from '../protocol/errors.js';
import {
  bulkText,
  errorReply,
  integer,
  nil,
  nilArray,
  ok,
  type Reply,
  statusReply,
  verbatim,
} from '../protocol/reply.js';
import { argumentText, integerArgument, keyword, type Request } from '../protocol/request.js';
import { selectCommand } from '../protocol/utilityCommands.js';
import type { ClientState, CommandHandler, RedisCommand, RedisSession } from '../session.js';
import { auth, badClientName, hello, isPrintableWord } from './authentication.js';
import { commandFactory, container, submit, withHandler } from './command.js';
import { endTransaction } from './transactionCommands.js';

type ClientFilter = (client: ClientState) => boolean;

const clientTypes = ['normal', 'master', 'replica', 'slave', 'pubsub'];

const listClients: CommandHandler = (request, session) => {
  const filter = parseListFilter(request);
  if (typeof filter !== 'function') return session.reply(filter);
  const nowMs = session.frontEnd.port.wallMs();
  let text = '';
  for (const client of session.frontEnd.clients.values()) {
    if (filter(client)) text += formatClientLine(client, nowMs);
  }
  session.reply(verbatim(text));
};

function parseListFilter(request: Request): ClientFilter | Reply {
  if (request.count === 2) return () => true;
  const word = keyword(request, 2);
  if (request.count === 4 && word === 'type') return parseTypeFilter(request, 3);
  if (request.count < 4 || word !== 'id') return syntaxError;
  const ids = new Set<number | bigint>();
  for (let index = 3; index < request.count; index++) {
    const id = integerArgument(request, index);
    if (id === undefined) return errorReply('ERR Invalid client ID');
    ids.add(id);
  }
  return (client) => ids.has(client.id);
}

const killClients: CommandHandler = (request, session) => {
  if (request.count === 3) {
    // This is the legacy form, `CLIENT KILL address`. It may kill the caller's own connection.
    const address = argumentText(request, 2);
    const hasAddress: ClientFilter = (client) => client.address === address;
    const killedCount = killMatchingClients(session, [hasAddress], false);
    return session.reply(killedCount === 0 ? errorReply('ERR No such client') : ok);
  }
  const filters: ClientFilter[] = [];
  let skipsCaller = true;
  for (let index = 2; index < request.count; index += 2) {
    if (index + 1 >= request.count) return session.reply(syntaxError);
    if (keyword(request, index) === 'skipme') {
      const choice = keyword(request, index + 1);
      if (choice !== 'yes' && choice !== 'no') return session.reply(syntaxError);
      skipsCaller = choice === 'yes';
    } else {
      const filter = parseKillFilter(request, index, session);
      if (typeof filter !== 'function') return session.reply(filter);
      filters.push(filter);
    }
  }
  session.reply(integer(killMatchingClients(session, filters, skipsCaller)));
};

function parseKillFilter(
  request: Request,
  index: number,
  session: RedisSession,
): ClientFilter | Reply {
  const text = argumentText(request, index + 1);
  const value = integerArgument(request, index + 1);
  switch (keyword(request, index)) {
    case 'id':
      if (value === undefined || value < 1)
        return errorReply('ERR client-id should be greater than 0');
      return (client) => client.id === value;
    case 'addr':
      return (client) => client.address === text;
    case 'laddr':
      return (client) => client.localAddress === text;
    case 'type':
      return parseTypeFilter(request, index + 1);
    case 'user': {
      const name = toBytewise(text);
      if (session.frontEnd.access.users.has(name)) return (client) => client.user?.name === name;
      return errorReply(`ERR No such user '${text}'`);
    }
    case 'maxage': {
      if (value === undefined) return errorReply('ERR maxage is not an integer or out of range');
      if (value <= 0) return errorReply('ERR maxage should be greater than 0');
      const connectedBeforeMs = session.frontEnd.port.wallMs() - Number(value) * 1000;
      return (client) => client.connectedMs <= connectedBeforeMs;
    }
    default:
      return syntaxError;
  }
}

const typeOf = ({ subscriber }: ClientState): string =>
  subscriber?.isSubscribed === true ? 'pubsub' : 'normal';

function parseTypeFilter(request: Request, index: number): ClientFilter | Reply {
  const type = keyword(request, index);
  if (clientTypes.includes(type)) return (client) => typeOf(client) === type;
  return errorReply(`ERR Unknown client type '${argumentText(request, index)}'`);
}

function killMatchingClients(
  session: RedisSession,
  filters: readonly ClientFilter[],
  skipsCaller: boolean,
): number {
  let killedCount = 0;
  for (const client of session.frontEnd.clients.values()) {
    const isCaller = client === session.client;
    if ((isCaller && skipsCaller) || !filters.every((matches) => matches(client))) continue;
    killedCount++;
    // A client that kills itself gets its reply first.
    if (isCaller) session.end();
    else client.kill();
  }
  return killedCount;
}

/**
 * Records that a SELECT names a database other than 0, even if it is then rejected or only queued.
 * Some clients ignore SELECT's error, and would otherwise use database 0 without noticing.
 */
export function recordSelect(request: Request, client: ClientState): void {
  const isZero = request.count === 2 && integerArgument(request, 1) === 0;
  if (!isZero) client.wantsOtherDatabase = true;
  if (client.transaction !== undefined) client.transaction.selectsDatabaseZero = isZero;
}

const select: CommandHandler = (request, session) => {
  session.client.wantsOtherDatabase = integerArgument(request, 1) !== 0;
  submit(selectCommand, request, session);
};

const quit: CommandHandler = (_request, session) => {
  session.reply(ok);
  session.end();
};

const reset: CommandHandler = (_request, session) => {
  const { client } = session;
  client.name = '';
  client.protocol = 2;
  client.replyMode = 'on';
  client.isSilent = false;
  client.isNoEvict = false;
  client.isNoTouch = false;
  client.isClusterAware = session.frontEnd.isForClusters;
  client.readsAnywhere = false;
  client.user = session.frontEnd.access.anonymousUser;
  client.wantsOtherDatabase = false;
  endTransaction(client);
  client.subscriber?.leave();
  session.reply(statusReply('RESET'));
};

const setName: CommandHandler = (request, session) => {
  const name = argumentText(request, 2);
  if (!isPrintableWord(name)) return session.reply(badClientName);
  session.client.name = name;
  session.reply(ok);
};

const setLibrary: CommandHandler = (request, session) => {
  const attribute = argumentText(request, 2);
  const value = argumentText(request, 3);
  const field = keyword(request, 2);
  if (field !== 'lib-name' && field !== 'lib-ver') {
    return session.reply(errorReply(`ERR Unrecognized option '${attribute}'`));
  }
  if (!isPrintableWord(value)) {
    const message = 'cannot contain spaces, newlines or special characters.';
    return session.reply(errorReply(`ERR ${attribute} ${message}`));
  }
  if (field === 'lib-name') session.client.libraryName = value;
  else session.client.libraryVersion = value;
  session.reply(ok);
};

/** Handles CLIENT REPLY ON, OFF or SKIP. The client receives the `OK` only for ON. */
const setReplyMode: CommandHandler = (request, session) => {
  const { client } = session;
  const word = keyword(request, 2);
  if (word === 'on') {
    client.replyMode = 'on';
    client.isSilent = false;
    session.reply(ok);
  } else if (word === 'off' || word === 'skip') {
    if (word === 'off' || client.replyMode === 'on') client.replyMode = word;
    client.isSilent = true;
    session.reply(ok);
  } else {
    session.reply(syntaxError);
  }
};

/** Creates the handler of CLIENT NO-EVICT or NO-TOUCH. NO-TOUCH has no effect. */
const setClientFlag =
  (flag: 'isNoEvict' | 'isNoTouch'): CommandHandler =>
  (request, session) => {
    const word = keyword(request, 2);
    if (word !== 'on' && word !== 'off') return session.reply(syntaxError);
    session.client[flag] = word === 'on';
    session.reply(ok);
  };

const getName: CommandHandler = (_request, session) =>
  session.reply(session.client.name === '' ? nil : bulkText(session.client.name));

const clientId: CommandHandler = (_request, session) => session.reply(integer(session.client.id));

const clientInfo: CommandHandler = (_request, session) =>
  session.reply(verbatim(formatClientLine(session.client, session.frontEnd.port.wallMs())));

const unblockReplies: ReadonlyMap<string, Reply> = new Map([
  ['timeout', nilArray],
  ['error', errorReply('UNBLOCKED client unblocked via CLIENT UNBLOCK')],
]);

const unblockClient: CommandHandler = (request, session) => {
  if (request.count > 4) return session.reply(syntaxError);
  const reply = unblockReplies.get(request.count === 4 ? keyword(request, 3) : 'timeout');
  if (reply === undefined)
    return session.reply(errorReply('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR'));
  const id = integerArgument(request, 2);
  if (id === undefined) return session.reply(notAnInteger);
  const waiter = session.frontEnd.clients.get(Number(id))?.waiter;
  waiter?.interrupt(reply);
  session.reply(integer(waiter === undefined ? 0 : 1));
};

const preAuthCommand = commandFactory('noscript loading stale fast no_auth');
const subcommand = commandFactory('noscript loading stale', 'client');
const adminSubcommand = commandFactory('admin noscript loading stale', 'client');

export const clientCommands: readonly RedisCommand[] = [
  preAuthCommand(
    'hello [protover] [AUTH username password] [SETNAME clientname]',
    -1,
    'Selects the protocol version.',
    hello,
  ),
  preAuthCommand('auth [username] password', -2, 'Authenticates the connection.', auth),
  preAuthCommand('quit', -1, 'Closes the connection.', quit),
  preAuthCommand('reset', 1, 'Resets the connection.', reset),
  withHandler(selectCommand, select),
  container('client', -2, 'Manages the connections of this server.', [
    subcommand('id', 2, 'Returns the id of this connection.', clientId),
    subcommand('info', 2, 'Describes this connection.', clientInfo),
    adminSubcommand(
      'list [TYPE type] [ID client-id...]',
      -2,
      'Describes all connections, or those with the given ids.',
      listClients,
    ),
    subcommand('getname', 2, 'Returns the name of this connection.', getName),
    subcommand('setname connection-name', 3, 'Names this connection.', setName),
    subcommand(
      'setinfo LIB-NAME libname|LIB-VER libver',
      4,
      'Sets the name or version of the client library.',
      setLibrary,
    ),
    adminSubcommand(
      'kill ip:port|ID client-id|TYPE type|ADDR ip:port|LADDR ip:port|SKIPME yes/no',
      -3,
      'Closes connections.',
      killClients,
    ),
    adminSubcommand(
      'unblock client-id [TIMEOUT|ERROR]',
      -3,
      'Ends the wait of a blocked connection.',
      unblockClient,
    ),
    subcommand(
      'reply ON|OFF|SKIP',
      3,
      'Turns replies ON or OFF, or SKIPs the next one.',
      setReplyMode,
    ),
    adminSubcommand(
      'no-evict ON|OFF',
      3,
      'Keeps this connection open when the clients exceed maxmemory-clients.',
      setClientFlag('isNoEvict'),
    ),
    subcommand('no-touch ON|OFF', 3, 'Accepted, but has no effect.', setClientFlag('isNoTouch')),
  ]),
];

type Field = readonly [name: string, value: string | number];

/** Formats a line of CLIENT LIST or CLIENT INFO. `nowMs` is the current wall-clock time. */
function formatClientLine(client: ClientState, nowMs: number): string {
  const secondsSince = (sinceMs: number) => Math.max(0, Math.floor((nowMs - sinceMs) / 1000));
  const { transaction, watchedKeys, subscriber } = client;
  const flags = [
    subscriber?.isSubscribed ? 'P' : '',
    transaction === undefined ? '' : 'x',
    client.waiter?.hasBlocked ? 'b' : '',
    client.isNoEvict ? 'e' : '',
    client.isNoTouch ? 'T' : '',
  ].join('');
  const fields: readonly Field[] = [
    ['id', client.id],
    ['addr', client.address],
    ['laddr', client.localAddress],
    // Node does not expose a socket's file descriptor.
    ['fd', -1],
    ['name', client.name],
    ['age', secondsSince(client.connectedMs)],
    ['idle', secondsSince(client.lastActiveMs)],
    ['flags', flags === '' ? 'N' : flags],
    ['db', 0],
    ['sub', subscriber?.active[0].size ?? 0],
    ['psub', subscriber?.active[1].size ?? 0],
    ['ssub', subscriber?.active[2].size ?? 0],
    ['multi', transaction?.count ?? -1],
    ['watch', watchedKeys?.count ?? 0],
    ...memoryFields(client),
    ['events', 'r'],
    ['cmd', client.lastCommand],
    ['user', fromBytewise(client.user?.name ?? defaultUserName)],
    ['redir', -1],
    ['resp', client.protocol],
    ['lib-name', client.libraryName],
    ['lib-ver', client.libraryVersion],
  ];
  return `${fields.map(([name, value]) => `${name}=${value}`).join(' ')}\n`;
}

/**
 * Returns the memory fields of CLIENT LIST, in bytes. A field is 0 if it describes a buffer that
 * exists only in Redis.
 */
function memoryFields({ transaction, watchedKeys, buffered }: ClientState): readonly Field[] {
  const { requestBytes, replyBytes } = buffered();
  const queuedBytes = transaction?.length ?? 0;
  return [
    ['qbuf', requestBytes],
    ['qbuf-free', 0],
    ['argv-mem', 0],
    ['multi-mem', queuedBytes],
    ['rbs', 0],
    ['rbp', 0],
    ['obl', 0],
    ['oll', replyBytes > 0 ? 1 : 0],
    ['omem', replyBytes],
    ['tot-mem', requestBytes + queuedBytes + (watchedKeys?.length ?? 0) + replyBytes],
  ];
}
