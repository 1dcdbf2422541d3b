/**
 * EXEC: runs several commands as one log entry, unless a watched key has changed.
 *
 * A transaction is a single operation, so nothing interleaves with its commands. As in Redis, a
 * failing command yields an error reply and does not roll back the others.
 */

import { fieldSize, MalformedDataError } from '../../protocol/fields.js';
import { array, errorReply, nilArray, type Reply } from '../../protocol/reply.js';
import type { Keyspace } from '../keyspace.js';
import { CommandReader, firstQueryOpcode, operation, setFlag } from '../kvCommand.js';
import type { ByteSpan } from '../record.js';
import {
  type KvOperation,
  readArgument,
  readArguments,
  replyBytesMax,
  zeroReply,
} from './operation.js';

type RunOperation = (keyspace: Keyspace, command: Uint8Array, version: number) => Reply;

const repliesTooLongError = errorReply(
  `ERR the replies of a transaction exceed ${replyBytesMax} bytes; this command was not run`,
);
const nestedTransactionError = errorReply('ERR transactions cannot be nested');

/** Creates the EXEC operation, which executes each command with `run`. */
export const transaction =
  (run: RunOperation): KvOperation =>
  (keyspace, command, version) => {
    const commands = readCommandsIfUnchanged(command, keyspace);
    if (commands === undefined) return nilArray;
    const runIfReplyFits = limitedRunner(run, keyspace, version);
    let bytesLeft = replyBytesMax;
    const replies = commands.map((subcommand) => {
      const reply = runIfReplyFits(subcommand, bytesLeft);
      if (reply !== undefined) bytesLeft -= fieldSize(reply.length);
      return reply ?? repliesTooLongError;
    });
    return array(replies);
  };

/**
 * Creates the batch operation: independent commands that share one log entry. It stops before the
 * first command whose reply would make the total too long. The caller must resubmit the rest.
 */
export const batch =
  (run: RunOperation): KvOperation =>
  (keyspace, command, version) => {
    const runIfReplyFits = limitedRunner(run, keyspace, version);
    const replies: Reply[] = [];
    let bytesLeft = Number.POSITIVE_INFINITY;
    for (const subcommand of readRemainingFields(command)) {
      const reply = runIfReplyFits(subcommand, bytesLeft);
      if (reply === undefined) break;
      replies.push(reply);
      bytesLeft = Math.min(bytesLeft, replyBytesMax) - fieldSize(reply.length);
    }
    return array(replies);
  };

/**
 * Creates a function that runs a command only if its reply fits in `bytesLeft`. Otherwise the
 * function returns undefined and changes nothing.
 */
const limitedRunner =
  (run: RunOperation, keyspace: Keyspace, version: number) =>
  (command: Uint8Array, bytesLeft: number): Reply | undefined => {
    const opcode = command[0] ?? 0;
    if (opcode === operation.transaction || opcode === operation.batch)
      return nestedTransactionError;
    // A write's reply size must be checked before the write runs. A read changes nothing, so its
    // reply size can be checked afterwards.
    if (returnedValueBytes(keyspace, command) > bytesLeft) return undefined;
    const reply = run(keyspace, command, version);
    return opcode >= firstQueryOpcode && reply.length > bytesLeft ? undefined : reply;
  };

/**
 * Checks a command's precondition when a cross-group transaction is prepared. The precondition
 * fails if a watched key has changed or MSETNX finds an existing key. Returns the command's reply
 * on failure, and undefined otherwise.
 */
export function failedPrecondition(keyspace: Keyspace, command: Uint8Array): Reply | undefined {
  const reader = new CommandReader(command);
  if (reader.opcode === operation.transaction) {
    return readCommandsIfUnchanged(reader, keyspace) === undefined ? nilArray : undefined;
  }
  if (reader.opcode !== operation.setAllIfAbsent) return undefined;
  const keys = readArguments(reader).filter((_, index) => index % 2 === 0);
  return keys.some((key) => keyspace.get(key) !== undefined) ? zeroReply : undefined;
}

/** Decodes all commands before any is run. Returns undefined if a watched key has changed. */
function readCommandsIfUnchanged(
  command: CommandReader,
  keyspace: Keyspace,
): Uint8Array[] | undefined {
  let hasChanged = false;
  for (let remaining = command.varint(); remaining > 0; remaining--) {
    if (!isUnchanged(keyspace, readArgument(command), command.varint())) hasChanged = true;
  }
  const commands = readRemainingFields(command);
  return hasChanged ? undefined : commands;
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

/** Whether a query is a WATCH of a missing key whose creation would go unnoticed. */
export function needsCreationTracking(keyspace: Keyspace, query: Uint8Array): boolean {
  if (query[0] !== operation.versions || keyspace.creations !== undefined) return false;
  try {
    return readArguments(new CommandReader(query)).some((key) => keyspace.get(key) === undefined);
  } catch (error) {
    if (error instanceof MalformedDataError) return false;
    throw error;
  }
}

function readRemainingFields(command: CommandReader): Uint8Array[] {
  const fields: Uint8Array[] = [];
  while (command.hasMore) fields.push(command.field());
  return fields;
}

/** Length of the old value that a write returns (SET GET, GETDEL, GETEX); 0 for other commands. */
function returnedValueBytes(keyspace: Keyspace, command: Uint8Array): number {
  const opcode = command[0];
  const returnsOldValue = opcode === operation.set && (command[1]! & setFlag.returnOld) !== 0;
  if (!returnsOldValue && opcode !== operation.getAndRemove && opcode !== operation.getAndExpire)
    return 0;
  const item = keyspace.get(readArgument(new CommandReader(command)));
  return item === undefined ? 0 : item.end - item.start;
}
