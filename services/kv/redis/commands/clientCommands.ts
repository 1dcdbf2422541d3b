/** Connection commands: AUTH, HELLO, PING, SELECT, RESET, CLIENT and others. */

import { databaseOutOfRange, notAnInteger, syntaxError, wrongArity } from '../errors.js';
import { bulk, bulkText, failure, integer, nil, ok, status, verbatim } from '../reply.js';
import { argumentText, integerArgument, keyword } from '../request.js';
import { auth, badClientName, hello, isListable } from './authentication.js';
import { killClients, listClients } from './clientFilters.js';
import { clientLine } from './clientLine.js';
import { type Command, command, container, noKeys, type Run } from './command.js';
import { endTransaction } from './transactionCommands.js';

const pong = status('PONG');

const ping: Run = (request, session) => {
  if (request.count > 2) return session.answer(wrongArity('ping'));
  if (request.count === 1) return session.answer(pong);
  session.answer(bulk(request.bytes, request.starts[1], request.ends[1]));
};

const echo: Run = (request, session) =>
  session.answer(bulk(request.bytes, request.starts[1], request.ends[1]));

const select: Run = (request, session) => {
  const database = integerArgument(request, 1);
  if (database === undefined) session.answer(notAnInteger);
  else session.answer(database === 0 ? ok : databaseOutOfRange);
};

const quit: Run = (_request, session) => {
  session.answer(ok);
  session.end();
};

const reset: Run = (_request, session) => {
  const { client } = session;
  client.name = '';
  client.protocol = 2;
  client.replies = 'on';
  client.isSilent = false;
  client.isNotEvicted = false;
  client.isNotTouching = false;
  client.knowsSlots = session.front.isForClusters;
  client.isAuthenticated = session.front.password === undefined;
  endTransaction(client);
  session.answer(status('RESET'));
};

const setName: Run = (request, session) => {
  const name = argumentText(request, 2);
  if (!isListable(name)) return session.answer(badClientName);
  session.client.name = name;
  session.answer(ok);
};

const setLibrary: Run = (request, session) => {
  const attribute = argumentText(request, 2);
  const value = argumentText(request, 3);
  const field = keyword(request, 2);
  if (field !== 'lib-name' && field !== 'lib-ver') {
    return session.answer(failure(`ERR Unrecognized option '${attribute}'`));
  }
  if (!isListable(value)) {
    const why = 'cannot contain spaces, newlines or special characters.';
    return session.answer(failure(`ERR ${attribute} ${why}`));
  }
  if (field === 'lib-name') session.client.libraryName = value;
  else session.client.libraryVersion = value;
  session.answer(ok);
};

/** CLIENT REPLY. Only ON produces a visible reply. */
const reply: Run = (request, session) => {
  const { client } = session;
  const word = keyword(request, 2);
  if (word === 'on') {
    client.replies = 'on';
    client.isSilent = false;
    session.answer(ok);
  } else if (word === 'off' || word === 'skip') {
    if (word === 'off' || client.replies === 'on') client.replies = word;
    client.isSilent = true;
    session.answer(ok);
  } else {
    session.answer(syntaxError);
  }
};

/** CLIENT NO-EVICT and NO-TOUCH. The flags are stored but have no effect. */
const switches =
  (choice: 'isNotEvicted' | 'isNotTouching'): Run =>
  (request, session) => {
    const word = keyword(request, 2);
    if (word !== 'on' && word !== 'off') return session.answer(syntaxError);
    session.client[choice] = word === 'on';
    session.answer(ok);
  };

const getName: Run = (_request, session) =>
  session.answer(session.client.name === '' ? nil : bulkText(session.client.name));

const id: Run = (_request, session) => session.answer(integer(session.client.id));

const info: Run = (_request, session) =>
  session.answer(verbatim(clientLine(session.client, session.front.port.wallMs())));

const always = 'noscript loading stale';
const beforeAuth = 'noscript loading stale fast no_auth';
const sub = (name: string, arity: number, summary: string, run: Run) =>
  command(`client|${name}`, arity, always, noKeys, summary, run);

export const clientCommands: readonly Command[] = [
  command('hello', -1, beforeAuth, noKeys, 'Selects the protocol version.', hello),
  command('auth', -2, beforeAuth, noKeys, 'Authenticates the connection.', auth),
  command('ping', -1, 'fast', noKeys, 'Returns PONG, or its argument.', ping),
  command('echo', 2, 'loading stale fast', noKeys, 'Returns its argument.', echo),
  command('quit', -1, beforeAuth, noKeys, 'Closes the connection.', quit),
  command('reset', 1, beforeAuth, noKeys, 'Resets the connection.', reset),
  command('select', 2, 'loading stale fast', noKeys, 'Selects database 0, the only one.', select),
  container('client', -2, 'Manages the connections of this server.', [
    sub('id', 2, 'Returns the id of this connection.', id),
    sub('info', 2, 'Describes this connection.', info),
    sub('list', -2, 'Describes all connections, or those with the given ids.', listClients),
    sub('getname', 2, 'Returns the name of this connection.', getName),
    sub('setname', 3, 'Names this connection.', setName),
    sub('setinfo', 4, 'Sets the name or version of the client library.', setLibrary),
    sub('kill', -3, 'Closes connections.', killClients),
    sub('reply', 3, 'Turns replies ON or OFF, or SKIPs the next one.', reply),
    sub('no-evict', 3, 'Accepted, but has no effect.', switches('isNotEvicted')),
    sub('no-touch', 3, 'Accepted, but has no effect.', switches('isNotTouching')),
  ]),
];
