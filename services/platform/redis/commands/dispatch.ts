/**
 * Dispatches a request: looks up its command, checks the arity, the ACL, the memory limit and
 * whether a script keeps its group busy, and then runs and counts the command.
 */

import { decoder } from '../../../../actors/wire/utf8.js';
import { dataCommandNames } from '../access/dataCommandNames.js';
import { hasArity, runsInStore } from '../protocol/commandInfo.js';
import {
  authenticationRequired,
  databaseNotSelected,
  notAllowedInTransaction,
  outOfMemoryError,
  wrongArity,
} from '../protocol/errors.js';
import { array, errorReply, type Reply, replyType, statusReply } from '../protocol/reply.js';
import { argumentText, keyword, type Request } from '../protocol/request.js';
import type { ClientState, RedisCommand, RedisSession } from '../session.js';
import { denialText } from './aclCommands.js';
import { recordSelect } from './clientCommands.js';
import { subcommandOf } from './command.js';
import { endTransaction, tryQueue } from './transactionCommands.js';

/** Runs the request's command, or replies with an error. */
export function runCommand(request: Request, session: RedisSession): void {
  const { service } = session.frontEnd;
  const parent = service.findCommand(request);
  if (parent === undefined) return rejectUnknown(request, session);
  const command = subcommandOf(parent, request);
  if (command === undefined) return reject(unknownSubcommand(parent, request), session);
  const { client } = session;
  if (command.name === 'select' && request.count > 1) recordSelect(request, client);
  if (!hasArity(command, request.count) || command.run === undefined)
    return rejectCommand(command, wrongArity(command.name), session);
  client.lastCommand = command.name;
  if (client.user === undefined && !command.flags.includes('no_auth')) {
    return rejectCounted(command, authenticationRequired, session);
  }
  const denial = client.user?.permissions.denialOf(command, request);
  if (denial !== undefined) {
    session.frontEnd.totals.deniedCommands++;
    return rejectCommand(
      command,
      errorReply(`NOPERM ${denialText(denial, command.name)}`),
      session,
    );
  }
  const subscriberReply =
    client.subscriber && service.subscriberModeReply?.(command, request, client);
  if (subscriberReply !== undefined) {
    if (subscriberReply[0] === replyType.error)
      return rejectCounted(command, subscriberReply, session);
    countCall(command, session);
    return session.reply(subscriberReply);
  }
  if (usesOtherDatabase(command, client))
    return rejectCounted(command, databaseNotSelected, session);
  if (mayGrow(command, client) && session.frontEnd.port.memory?.isFull === true) {
    return rejectCommand(command, outOfMemoryError, session);
  }
  const busyError = service.busyErrorFor?.(command, request, session);
  if (busyError !== undefined) return rejectCommand(command, busyError, session);
  if (client.transaction !== undefined && command.flags.includes('no_multi')) {
    return rejectCounted(command, notAllowedInTransaction, session);
  }
  if (client.transaction !== undefined && tryQueue(command, request, session)) return;
  countCall(command, session);
  command.run(request, session);
}

function countCall({ name }: RedisCommand, { client, frontEnd }: RedisSession): void {
  client.counts = frontEnd.commandStats.of(name);
  client.counts.calls++;
}

/** Replies with an error, and makes the open transaction, if any, fail at EXEC. */
function reject(error: Reply, session: RedisSession): void {
  if (error[0] === replyType.error) session.client.transaction?.abort();
  session.reply(error);
}

/** Like `reject`, for a known command, whose rejections are counted. */
function rejectCounted({ name }: RedisCommand, error: Reply, session: RedisSession): void {
  session.frontEnd.commandStats.of(name).rejectedCalls++;
  reject(error, session);
}

/**
 * Replies to a known command with an error. If a transaction is open, it is marked to fail at EXEC.
 * If the rejected command is EXEC itself, the transaction is discarded instead.
 */
function rejectCommand(command: RedisCommand, error: Reply, session: RedisSession): void {
  if (command.name !== 'exec') return rejectCounted(command, error, session);
  endTransaction(session.client);
  const reason = decoder.decode(error.subarray(1)).replace(/^ERR /u, '');
  const discarded = errorReply(`EXECABORT Transaction discarded because of: ${reason}`);
  rejectCounted(command, discarded, session);
}

/** Whether a command accesses keys although the client has asked for a database other than 0. */
function usesOtherDatabase(command: RedisCommand, client: ClientState): boolean {
  if (!client.wantsOtherDatabase || client.transaction?.selectsDatabaseZero === true) return false;
  return (runsInStore(command) && command.group !== 'pubsub') || command.name === 'watch';
}

/**
 * Whether a command may grow the data, and must therefore be rejected while memory is full. Redis
 * also rejects any command queued by MULTI, since the queue takes memory. Here the queue is
 * bounded, so a transaction that only deletes is allowed.
 */
function mayGrow({ name, flags }: RedisCommand, { transaction }: ClientState): boolean {
  return flags.includes('denyoom') || (name === 'exec' && transaction?.mayGrow === true);
}

function unknownSubcommand(parent: RedisCommand, request: Request): Reply {
  if (keyword(request, 1) === 'help') {
    const lines = parent.subcommands.map((entry) => {
      const word = entry.name.slice(parent.name.length + 1).toUpperCase();
      return statusReply(`${word}: ${entry.summary}`);
    });
    return array([statusReply(`${parent.name.toUpperCase()}: ${parent.summary}`), ...lines]);
  }
  const subcommandName = argumentText(request, 1).slice(0, 128);
  return errorReply(
    `ERR unknown subcommand '${subcommandName}'. Try ${parent.name.toUpperCase()} HELP.`,
  );
}

/** Maximum length of request text quoted in an error, in characters. */
const quotedLengthMax = 128;

function rejectUnknown(request: Request, session: RedisSession): void {
  const name = argumentText(request, 0);
  const lowerCaseName = name.toLowerCase();
  if (lowerCaseName === 'post' || lowerCaseName === 'host:') {
    // This is an HTTP request, perhaps from a browser that a web page has directed to this port.
    // Close the connection, so that the rest of the HTTP request is not run as commands.
    session.end();
    return;
  }
  const { dataRejection } = session.frontEnd.service;
  if (dataRejection !== undefined && dataCommandNames.has(lowerCaseName))
    return reject(dataRejection, session);
  let quotedArguments = '';
  for (let index = 1; index < request.count && quotedArguments.length < quotedLengthMax; index++) {
    const argument = argumentText(request, index).slice(
      0,
      quotedLengthMax - quotedArguments.length,
    );
    quotedArguments += `'${argument}' `;
  }
  const shownName = name.slice(0, quotedLengthMax);
  const prefix = `ERR unknown command '${shownName}', with args beginning with: `;
  reject(errorReply(prefix + quotedArguments), session);
}
