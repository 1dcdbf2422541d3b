/** Connection commands: AUTH, HELLO, PING, SELECT, RESET, CLIENT and others. */

import {
  databaseOutOfRange,
  notAnInteger,
  syntaxError,
  wrongArity,
} from '../../protocol/errors.js';
import {
  bulk,
  bulkText,
  errorReply,
  integer,
  nil,
  ok,
  statusReply,
  verbatim,
} from '../../protocol/reply.js';
import { argumentText, integerArgument, keyword } from '../../protocol/request.js';
import { auth, badClientName, hello, isListable } from './authentication.js';
import { killClients, listClients } from './clientFilters.js';
import { formatClientLine } from './clientLine.js';
import { type CommandHandler, command, container, noKeys, type RedisCommand } from './command.js';
import { endTransaction } from './transactionCommands.js';

const pong = statusReply('PONG');

const ping: CommandHandler = (request, session) => {
  if (request.count > 2) return session.reply(wrongArity('ping'));
  if (request.count === 1) return session.reply(pong);
  session.reply(bulk(request.bytes, request.starts[1], request.ends[1]));
};

const echo: CommandHandler = (request, session) =>
  session.reply(bulk(request.bytes, request.starts[1], request.ends[1]));

const select: CommandHandler = (request, session) => {
  const database = integerArgument(request, 1);
  if (database === undefined) session.reply(notAnInteger);
  else session.reply(database === 0 ? ok : databaseOutOfRange);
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
  client.isAuthenticated = session.frontEnd.password === undefined;
  endTransaction(client);
  session.reply(statusReply('RESET'));
};

const setName: CommandHandler = (request, session) => {
  const name = argumentText(request, 2);
  if (!isListable(name)) return session.reply(badClientName);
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
  if (!isListable(value)) {
    const message = 'cannot contain spaces, newlines or special characters.';
    return session.reply(errorReply(`ERR ${attribute} ${message}`));
  }
  if (field === 'lib-name') session.client.libraryName = value;
  else session.client.libraryVersion = value;
  session.reply(ok);
};

/** CLIENT REPLY. Only ON produces a visible reply. */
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

/** CLIENT NO-EVICT and NO-TOUCH. The flags are stored but have no effect. */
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

const subcommandFlags = 'noscript loading stale';
const preAuthFlags = 'noscript loading stale fast no_auth';
const subcommand = (name: string, arity: number, summary: string, run: CommandHandler) =>
  command(`client|${name}`, arity, subcommandFlags, noKeys, summary, run);

export const clientCommands: readonly RedisCommand[] = [
  command('hello', -1, preAuthFlags, noKeys, 'Selects the protocol version.', hello),
  command('auth', -2, preAuthFlags, noKeys, 'Authenticates the connection.', auth),
  command('ping', -1, 'fast', noKeys, 'Returns PONG, or its argument.', ping),
  command('echo', 2, 'loading stale fast', noKeys, 'Returns its argument.', echo),
  command('quit', -1, preAuthFlags, noKeys, 'Closes the connection.', quit),
  command('reset', 1, preAuthFlags, noKeys, 'Resets the connection.', reset),
  command('select', 2, 'loading stale fast', noKeys, 'Selects database 0, the only one.', select),
  container('client', -2, 'Manages the connections of this server.', [
    subcommand('id', 2, 'Returns the id of this connection.', clientId),
    subcommand('info', 2, 'Describes this connection.', clientInfo),
    subcommand('list', -2, 'Describes all connections, or those with the given ids.', listClients),
    subcommand('getname', 2, 'Returns the name of this connection.', getName),
    subcommand('setname', 3, 'Names this connection.', setName),
    subcommand('setinfo', 4, 'Sets the name or version of the client library.', setLibrary),
    subcommand('kill', -3, 'Closes connections.', killClients),
    subcommand('reply', 3, 'Turns replies ON or OFF, or SKIPs the next one.', setReplyMode),
    subcommand('no-evict', 3, 'Accepted, but has no effect.', setClientFlag('isNoEvict')),
    subcommand('no-touch', 3, 'Accepted, but has no effect.', setClientFlag('isNoTouch')),
  ]),
];
