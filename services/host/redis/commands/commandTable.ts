/**
 * The front end's command table, which extends the store's, and the dispatcher. The dispatcher
 * looks up a request's command, checks its arity, the ACL, the memory limit and whether a script
 * keeps its group busy, and then runs and counts it.
 */

import {
  authenticationRequired,
  databaseNotSelected,
  notAllowedInTransaction,
  outOfMemoryError,
  wrongArity,
} from '../../protocol/errors.js';
import { array, errorReply, type Reply, replyType, statusReply } from '../../protocol/reply.js';
import { argumentText, keyword, type Request } from '../../protocol/request.js';
import { hasArity, runsInStore } from '../../protocol/commandInfo.js';
import { storeCommands } from '../../../kv/store/commands/commandTable.js';
import type { ClientState, RedisSession } from '../session.js';
import { aclCommands, denialText } from './aclCommands.js';
import { blockingCommands } from '../../../kv/redis/commands/blockingCommands.js';
import { clientCommands, recordSelect } from './clientCommands.js';
import { clusterCommands } from './clusterCommands.js';
import {
  inGroup,
  mergeCommands,
  type RedisCommand,
  subcommandOf,
  submit,
  withHandler,
} from './command.js';
import { introspectionCommands } from './introspectionCommands.js';
import { busyErrorFor, scriptCommands } from '../../../kv/redis/commands/scriptCommands.js';
import { serverCommands } from './serverCommands.js';
import { subscribeCommands, subscriberModeReply } from '../../../kv/redis/commands/subscribeCommands.js';
import { endTransaction, transactionCommands, tryQueue } from './transactionCommands.js';

/** All top-level commands. A front-end command overrides a store command of the same name. */
export const redisCommands: readonly RedisCommand[] = mergeCommands([
  ...storeCommands.map((record) => withHandler(record, submit.bind(undefined, record))),
  ...blockingCommands,
  ...inGroup('scripting', scriptCommands),
  ...inGroup('pubsub', subscribeCommands),
  ...inGroup('transactions', transactionCommands),
  ...inGroup('connection', clientCommands),
  ...inGroup('cluster', clusterCommands),
  ...inGroup('server', [
    ...serverCommands,
    ...introspectionCommands(() => redisCommands),
    ...aclCommands(() => redisCommands),
  ]),
]);

/** Runs the request's command, or replies with an error. */
export function runCommand(request: Request, session: RedisSession): void {
  const parent = findCommand(request);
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
  const subscriberReply = client.subscriber && subscriberModeReply(command, request, client);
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
  const busyError = busyErrorFor(command, request, session);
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
  const reason = new TextDecoder().decode(error.subarray(1)).replace(/^ERR /u, '');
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

/** Looks up the request's command, ignoring case, without allocating a string. */
export function findCommand(request: Request): RedisCommand | undefined {
  const start = request.starts[0]!;
  const end = request.ends[0]!;
  const { bytes } = request;
  let hash = end - start;
  if (hash > nameLengthMax) return undefined;
  for (let offset = start; offset < end; offset++) hash = nextHash(hash, bytes[offset]! | 0x20);
  const match = commandsByHash.get(hash);
  if (match === undefined) return undefined;
  const { name } = match;
  if (name.length !== end - start) return undefined;
  for (let offset = start; offset < end; offset++) {
    if (lowerCase(bytes[offset]!) !== name.charCodeAt(offset - start)) return undefined;
  }
  return match;
}

/**
 * Adds a byte to the hash of a command name. The mask keeps the hash a small integer, which V8 does
 * not box.
 */
const nextHash = (hash: number, byte: number) => (hash * 31 + byte) & 0xfffffff;

const lowerCase = (byte: number) => (byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte);

const nameLengthMax = redisCommands.reduce((max, { name }) => Math.max(max, name.length), 0);

const commandsByHash: ReadonlyMap<number, RedisCommand> = (() => {
  const table = new Map<number, RedisCommand>();
  for (const entry of redisCommands) {
    let hash = entry.name.length;
    for (const character of entry.name) hash = nextHash(hash, character.charCodeAt(0) | 0x20);
    const collidingCommand = table.get(hash);
    if (collidingCommand !== undefined) {
      throw new Error(
        `'${entry.name}' and '${collidingCommand.name}' have the same hash: change nextHash.`,
      );
    }
    table.set(hash, entry);
  }
  return table;
})();
