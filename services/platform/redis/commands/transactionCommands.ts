/**
 * MULTI, EXEC, DISCARD, WATCH and UNWATCH. A transaction runs several commands as one log entry.
 */

import { commandFromRequest, transactionOpcodes } from '../protocol/commandEncoding.js';
import { runsInStore } from '../protocol/commandInfo.js';
import { execAborted } from '../protocol/errors.js';
import {
  emptyArray,
  errorReply,
  nil,
  ok,
  type Reply,
  replyType,
  statusReply,
} from '../protocol/reply.js';
import { copyRequest, type Request } from '../protocol/request.js';
import type { ClientState, CommandHandler, RedisCommand, RedisSession } from '../session.js';
import { QueuedTransaction, WatchedKeys } from '../transaction.js';
import { allArgumentsKeys, command, noKeys } from './command.js';

const queuedReply = statusReply('QUEUED');
const execWithoutMulti = errorReply('ERR EXEC without MULTI');
const discardWithoutMulti = errorReply('ERR DISCARD without MULTI');
const nestedMulti = errorReply('ERR MULTI calls can not be nested');
const watchInsideMulti = errorReply('ERR WATCH inside MULTI is not allowed');
const tooManyWatched = errorReply('ERR too many keys are watched: UNWATCH, and begin again');

/** The most keys that a connection may watch. EXEC checks all their versions without yielding. */
const watchedKeysMax = 50_000;

/** Commands that run immediately even inside MULTI. */
const immediateCommands = new Set(['multi', 'exec', 'discard', 'watch', 'quit', 'reset']);

/**
 * Queues the command if a transaction is open and the command is queueable. Returns whether it did.
 */
export function tryQueue(
  definition: RedisCommand,
  request: Request,
  session: RedisSession,
): boolean {
  const { transaction } = session.client;
  if (transaction === undefined || immediateCommands.has(definition.name)) return false;
  if (!transaction.isAborted) addToTransaction(transaction, definition, request, session);
  const bytesMax = session.frontEnd.limits.commandBytesMax;
  if (transaction.length <= bytesMax) {
    session.reply(queuedReply);
  } else {
    transaction.abort();
    session.reply(
      errorReply(`ERR the transaction takes more than ${bytesMax} bytes; EXEC will fail`),
    );
  }
  return true;
}

/**
 * Adds a command to the open transaction. A store command's handler runs now, against a session
 * that only records the encoded command. Any other handler is deferred until EXEC.
 */
function addToTransaction(
  transaction: QueuedTransaction,
  definition: RedisCommand,
  request: Request,
  session: RedisSession,
): void {
  const { run, flags } = definition;
  transaction.commandNames.push(definition.name);
  if (flags.includes('denyoom')) transaction.mayGrow = true;
  if (runsInStore(definition)) {
    const recordCommand: RedisSession['execute'] = (command, hooks) =>
      transaction.add(command, hooks?.transformReply);
    const onReply = (reply: Reply) => transaction.defer(() => reply, reply.length);
    return run!(request, interceptedSession(session, recordCommand, onReply));
  }
  const requestCopy = copyRequest(request);
  transaction.defer(() => {
    let capturedReply: Reply = nil;
    const onReply = (reply: Reply) => {
      capturedReply = reply;
    };
    run!(requestCopy, interceptedSession(session, failStoreAccess, onReply));
    return capturedReply;
  }, requestCopy.bytes.length);
}

function failStoreAccess(): never {
  throw new Error('A command that is neither a read nor a write tried to access the store.');
}

/** Wraps a session so that a handler's commands and replies go to the given callbacks. */
function interceptedSession(
  session: RedisSession,
  onCommand: RedisSession['execute'],
  onReply: (reply: Reply) => void,
): RedisSession {
  const { client, frontEnd } = session;
  const [suspend, end] = [() => session.suspend(), () => session.end()];
  return {
    client,
    frontEnd,
    isInTransaction: true,
    suspend,
    guard: (callback) => session.guard(callback),
    end,
    execute: onCommand,
    query: onCommand,
    block: ({ command: attempt }) => onCommand(attempt),
    reply: onReply,
    pushMessage: (message) => session.pushMessage(message),
  };
}

export function endTransaction(client: ClientState): void {
  client.transaction = undefined;
  client.watchedKeys = undefined;
}

const multi: CommandHandler = (_request, session) => {
  if (session.client.transaction !== undefined) return session.reply(nestedMulti);
  session.client.transaction = new QueuedTransaction();
  session.reply(ok);
};

const exec: CommandHandler = (_request, session) => {
  const { client } = session;
  const { transaction, watchedKeys, protocol } = client;
  if (transaction === undefined) return session.reply(execWithoutMulti);
  endTransaction(client);
  if (transaction.isAborted) return session.reply(execAborted);
  if (transaction.isLocal && watchedKeys === undefined) return execLocally(transaction, session);
  const { command, setVersions } = transaction.encode(watchedKeys?.entries ?? []);
  // Suspend parsing until the queued commands have run, because a queued HELLO or CLIENT REPLY
  // affects the requests after EXEC.
  const resume = transaction.hasDeferred ? session.suspend() : undefined;
  session.execute(command, {
    beforeSubmit: setVersions,
    transformReply(reply) {
      resume?.();
      const execReply = transaction.buildReply(reply, protocol, client);
      session.frontEnd.commandStats.addTransaction(transaction.commandNames, execReply);
      return execReply;
    },
  });
};

/**
 * Runs a transaction that has no store commands. Its reply uses the RESP version and reply mode
 * that applied before EXEC.
 */
function execLocally(transaction: QueuedTransaction, session: RedisSession): void {
  const { client } = session;
  const { protocol, isSilent } = client;
  const reply = transaction.buildReply(emptyArray, protocol, client);
  session.frontEnd.commandStats.addTransaction(transaction.commandNames, reply);
  const newProtocol = client.protocol;
  client.protocol = protocol;
  client.isSilent = isSilent;
  session.reply(reply);
  client.protocol = newProtocol;
}

const discard: CommandHandler = (_request, session) => {
  if (session.client.transaction === undefined) return session.reply(discardWithoutMulti);
  endTransaction(session.client);
  session.reply(ok);
};

const watch: CommandHandler = (request, session) => {
  const { client, frontEnd } = session;
  if (client.transaction !== undefined) return session.reply(watchInsideMulti);
  const watchedKeys = (client.watchedKeys ??= new WatchedKeys());
  const isTooLong = watchedKeys.length > frontEnd.limits.commandBytesMax / 2;
  if (isTooLong || watchedKeys.count + request.count - 1 > watchedKeysMax) {
    watchedKeys.invalidateAll();
    return session.reply(tooManyWatched);
  }
  const recordVersions = watchedKeys.add(request);
  const transformReply = (reply: Reply, isLogged = false) => {
    recordVersions(reply, isLogged);
    return reply[0] === replyType.array ? ok : reply;
  };
  session.query(commandFromRequest(transactionOpcodes.watch, 0, request), { transformReply });
};

const unwatch: CommandHandler = (_request, session) => {
  session.client.watchedKeys = undefined;
  session.reply(ok);
};

const flags = 'noscript loading stale fast';

export const transactionCommands: readonly RedisCommand[] = [
  command('multi', 1, flags, noKeys, 'Starts a transaction.', multi),
  command(
    'exec',
    1,
    'noscript loading stale',
    noKeys,
    'Runs the queued commands atomically, unless a watched key has changed.',
    exec,
  ),
  command('discard', 1, flags, noKeys, 'Discards the queued commands.', discard),
  command(
    'watch key...',
    -2,
    flags,
    allArgumentsKeys,
    'Makes EXEC fail if one of the keys changes.',
    watch,
  ),
  command('unwatch', 1, flags, noKeys, 'Stops watching all keys.', unwatch),
];
