/**
 * EXEC: runs several commands as one log entry, unless a watched key has changed.
 *
 * A transaction is a single operation, so nothing interleaves with its commands. As in Redis, a
 * failing command yields an error reply and does not roll back the others. In an entry with limits,
 * a command that fails on one of this store's limits rolls back the whole transaction.
 */

import type { Steps } from '../../../../actors/applying/slicing.js';
import { ArrayBuilder } from '../../../platform/redis/protocol/arrayBuilder.js';
import {
  CommandReader,
  firstQueryOpcode,
} from '../../../platform/redis/protocol/commandEncoding.js';
import { isLimitError } from '../../../platform/redis/protocol/errors.js';
import { fieldSize, MalformedDataError } from '../../../platform/redis/protocol/fields.js';
import { latin1 } from '../../../platform/redis/protocol/latin1.js';
import { errorReply, nilArray, type Reply } from '../../../platform/redis/protocol/reply.js';
import { isPauseDue } from '../../../platform/redis/protocol/workMeter.js';
import type { Keyspace } from '../keyspace.js';
import { isContainer, operation } from '../kvCommand.js';
import type { ByteSpan } from '../record.js';
import { LimitReached } from './budget.js';
import { type Result, replyBytesMax, replyTooLong, zeroReply } from './command.js';
import { countArguments, readArgument, readArguments } from './encodedFields.js';

/** Starts a command. A write is skipped if its reply would exceed `replyBytesMax`. */
type StartCommand = (command: Uint8Array, replyBytesMax: number) => Result;

/** A transaction or batch pauses after this many commands, since each one may copy megabytes. */
const commandsPerStep = 8;

const repliesTooLongError = errorReply(
  `ERR the replies of a transaction exceed ${replyBytesMax} bytes; this command was not run`,
);
const nestedTransactionError = errorReply('ERR transactions cannot be nested');

/**
 * Runs a transaction, or a batch: independent commands that share one log entry. A batch stops
 * before the first command whose reply would make the total too long. The caller resubmits the
 * rest.
 */
export function runContainer(
  container: CommandReader,
  keyspace: Keyspace,
  start: StartCommand,
  isAllOrNothing: boolean,
): Result {
  const mayRun =
    container.opcode === operation.batch || areWatchedKeysUnchanged(container, keyspace);
  return mayRun ? runCommands(container, start, isAllOrNothing) : nilArray;
}

/**
 * Runs the remaining fields as commands. A command whose reply would make the total too long has no
 * effect. In a batch, execution stops there. In a transaction, that command gets an error.
 */
function* runCommands(
  commands: CommandReader,
  start: StartCommand,
  isAllOrNothing: boolean,
): Steps<Reply> {
  const isBatch = commands.opcode === operation.batch;
  const replies = new ArrayBuilder();
  let bytesLeft = isBatch ? Number.POSITIVE_INFINITY : replyBytesMax;
  for (let remaining = countArguments(commands); remaining > 0; remaining--) {
    const command = commands.field();
    const opcode = command[0] ?? 0;
    let reply: Reply | undefined;
    if (isContainer(opcode)) {
      reply = nestedTransactionError;
    } else if (bytesLeft >= 0) {
      // A write checks the size of its reply before it runs. A read can be checked afterwards.
      const isRead = opcode >= firstQueryOpcode;
      const replyOrSteps = start(
        command,
        isRead ? replyBytesMax : Math.min(bytesLeft, replyBytesMax),
      );
      reply = replyOrSteps instanceof Uint8Array ? replyOrSteps : yield* replyOrSteps;
      const isOverLimit = reply === replyTooLong && bytesLeft !== Number.POSITIVE_INFINITY;
      if (isRead ? reply.length > bytesLeft : isOverLimit) reply = undefined;
    }
    if (reply === undefined && isBatch) break;
    if (isAllOrNothing && (reply === undefined || isLimitError(reply)))
      throw new LimitReached(reply ?? replyTooLong);
    replies.push(reply ?? repliesTooLongError);
    if (reply !== undefined)
      bytesLeft = Math.min(bytesLeft, replyBytesMax) - fieldSize(reply.length);
    if (remaining % commandsPerStep === 0 || isPauseDue()) yield;
  }
  return replies.finish();
}

/** Returns the reply to a transaction that was rolled back. `-OOM` keeps its code. */
export function discardedReply(error: Reply): Reply {
  const text = latin1(error, 1);
  if (!text.startsWith('ERR ')) return error;
  return errorReply(`EXECABORT Transaction discarded because of a limit: ${text.slice(4)}`);
}

/**
 * Checks a command's precondition when a cross-group transaction is prepared. The precondition
 * fails if a watched key has changed or MSETNX finds an existing key. Returns the command's reply
 * on failure, and undefined otherwise.
 */
export function failedPrecondition(keyspace: Keyspace, command: Uint8Array): Reply | undefined {
  const reader = new CommandReader(command);
  if (reader.opcode === operation.transaction) {
    return areWatchedKeysUnchanged(reader, keyspace) ? undefined : nilArray;
  }
  if (reader.opcode !== operation.setAllIfAbsent) return undefined;
  const keys = readArguments(reader).filter((_, index) => index % 2 === 0);
  return keys.some((key) => keyspace.get(key) !== undefined) ? zeroReply : undefined;
}

/** Reads the watched keys, and checks that the commands after them can be decoded. */
function areWatchedKeysUnchanged(command: CommandReader, keyspace: Keyspace): boolean {
  let hasChanged = false;
  for (let remaining = command.varint(); remaining > 0; remaining--) {
    if (!isUnchanged(keyspace, readArgument(command), command.varint())) hasChanged = true;
  }
  countArguments(command);
  return !hasChanged;
}

/**
 * Whether a watched key still has `version`. Version 0 means that the key was missing at WATCH time
 * and the store did not track key creations.
 */
function isUnchanged(keyspace: Keyspace, key: ByteSpan, version: number): boolean {
  const item = keyspace.get(key);
  if (item !== undefined) return item.version === version;
  return version === 0 || keyspace.creations?.isUnchangedSince(key, version) === true;
}

/** Whether a query is a WATCH of a missing key while key creations are not yet tracked. */
export function needsCreationTracking(keyspace: Keyspace, query: Uint8Array): boolean {
  if (query[0] !== operation.versions || keyspace.creations !== undefined) return false;
  try {
    return readArguments(new CommandReader(query)).some((key) => keyspace.get(key) === undefined);
  } catch (error) {
    if (error instanceof MalformedDataError) return false;
    throw error;
  }
}
