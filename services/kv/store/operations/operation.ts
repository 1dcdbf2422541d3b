/** Defines the `KvOperation` type, and the limits and helpers that operations share. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { errorReply, integer, type Reply } from '../../protocol/reply.js';
import type { Keyspace } from '../keyspace.js';
import type { CommandReader } from '../kvCommand.js';
import type { ByteSpan } from '../record.js';

/** Maximum length of a value. It affects the replicated state, so it is not configurable. */
export const stringBytesMax = 8 * 1024 * 1024;
/**
 * Maximum size of the reply to a multi-key query or a transaction. Such a reply fits in one
 * message, so it can be forwarded between servers.
 */
export const replyBytesMax = 15 * 1024 * 1024;

/**
 * Size of each group's range of key versions. The ranges are disjoint, so a migrated key never gets
 * a version that it had in another group.
 */
export const versionsPerGroup = 2 ** 45;

/**
 * Executes a command on a keyspace. It must be deterministic, and must read all its arguments
 * before it changes anything. `version` is the version for written keys; queries get 0. An
 * operation whose work has no small bound returns steps, and owns the keyspace until they end.
 */
export type KvOperation = (
  keyspace: Keyspace,
  command: CommandReader,
  version: number,
) => Reply | Steps<Reply>;

/** An operation on many keys pauses after this many. */
export const keysPerStep = 256;

export const zeroReply = integer(0);
export const oneReply = integer(1);
export const replyTooLong = errorReply(
  `ERR the reply is longer than ${replyBytesMax} bytes; ask for fewer keys`,
);

/** Reads the next argument. */
export function readArgument(command: CommandReader): ByteSpan {
  command.next();
  return { bytes: command.bytes, start: command.start, end: command.end };
}

/**
 * Counts the remaining arguments without consuming them. Call it before the first change: it throws
 * if one of them is malformed.
 */
export function countArguments(command: CommandReader): number {
  const { offset } = command;
  let count = 0;
  for (; command.hasMore; count++) command.next();
  command.offset = offset;
  return count;
}

/** Reads all remaining arguments. */
export function readArguments(command: CommandReader): ByteSpan[] {
  const args: ByteSpan[] = [];
  while (command.hasMore) args.push(readArgument(command));
  return args;
}

/** Reads a time in ms and adds it to `origin`. The result is capped at the largest safe integer. */
export function readExpiry(command: CommandReader, origin: number): number {
  return Math.min(origin + Number(command.integer()), Number.MAX_SAFE_INTEGER);
}
