/** Reads the fields of the commands that the front end encodes; see `../kvCommand.ts`. */
import type { CommandReader } from '../../../platform/redis/protocol/commandEncoding.js';
import type { ByteSpan } from '../record.js';

export function readArgument(command: CommandReader): ByteSpan {
  command.next();
  return { bytes: command.bytes, start: command.start, end: command.end };
}

/**
 * Counts the remaining arguments without consuming them. Throws if one is malformed, so call this
 * before changing the keyspace.
 */
export function countArguments(command: CommandReader): number {
  const { offset } = command;
  let count = 0;
  for (; command.hasMore; count++) command.next();
  command.offset = offset;
  return count;
}

export function readArguments(command: CommandReader): ByteSpan[] {
  const args: ByteSpan[] = [];
  while (command.hasMore) args.push(readArgument(command));
  return args;
}

/** Reads a time in ms and adds it to `origin`. The result is capped at the largest safe integer. */
export function readExpiry(command: CommandReader, origin: number): number {
  return Math.min(origin + Number(command.integer()), Number.MAX_SAFE_INTEGER);
}
