/**
 * EXEC: several commands as one entry of the log, if no key has changed that was watched for it.
 *
 * It is an operation like any other, so that nothing comes between its commands, on any server.
 * One that fails answers an error in its place, and undoes none of the others, as in Redis.
 */
import { array, failure, nilArray, type Reply } from '../../redis/reply.js';
import type { Keyspace } from '../keyspace.js';
import { CommandReader, firstQuery, operation, setFlag } from '../kvCommand.js';
import { pieceSize } from '../pieces.js';
import { argument, argumentsOf, type Operation, replyBytesMax, zero } from './operation.js';

type RunOperation = (keyspace: Keyspace, command: Uint8Array, version: number) => Reply;

const tooMuch = failure(
  `ERR the answers of a transaction are longer than ${replyBytesMax} bytes; this was not done`,
);
const nested = failure('ERR a transaction stands in no other');

/** The operation, which runs each of its commands by `run`. */
export const transaction =
  (run: RunOperation): Operation =>
  (keyspace, command, version) => {
    const commands = commandsOf(command, keyspace);
    if (commands === undefined) return nilArray;
    const runWithin = within(run, keyspace, version);
    let room = replyBytesMax;
    const replies = commands.map((one) => {
      const reply = runWithin(one, room);
      if (reply !== undefined) room -= pieceSize(reply.length);
      return reply ?? tooMuch;
    });
    return array(replies);
  };

/**
 * A row of commands that share an entry, and nothing else. It ends before the first whose answer
 * would make the whole too long: that and the rest are to be given again.
 */
export const row =
  (run: RunOperation): Operation =>
  (keyspace, command, version) => {
    const runWithin = within(run, keyspace, version);
    const replies: Reply[] = [];
    let room = Number.POSITIVE_INFINITY;
    for (const one of piecesLeft(command)) {
      const reply = runWithin(one, room);
      if (reply === undefined) break;
      replies.push(reply);
      room = Math.min(room, replyBytesMax) - pieceSize(reply.length);
    }
    return array(replies);
  };

/** Runs a command if its answer has room; undefined: it has none, and nothing was done. */
const within =
  (run: RunOperation, keyspace: Keyspace, version: number) =>
  (command: Uint8Array, room: number): Reply | undefined => {
    const code = command[0] ?? 0;
    if (code === operation.transaction || code === operation.row) return nested;
    // What changes something is refused before, what only reads may be refused after.
    if (valueBytes(keyspace, command) > room) return undefined;
    const reply = run(keyspace, command, version);
    return code >= firstQuery && reply.length > room ? undefined : reply;
  };

/**
 * What a command answers that would do nothing, if it is one that other groups ask about before
 * they do their parts: a watched key has changed, or MSETNX finds a key.
 */
export function refusalOf(keyspace: Keyspace, command: Uint8Array): Reply | undefined {
  const reader = new CommandReader(command);
  if (reader.code === operation.transaction) {
    return commandsOf(reader, keyspace) === undefined ? nilArray : undefined;
  }
  if (reader.code !== operation.setAllIfAbsent) return undefined;
  const keys = argumentsOf(reader).filter((_, index) => index % 2 === 0);
  return keys.some((key) => keyspace.get(key) !== undefined) ? zero : undefined;
}

/** Reads all of it before anything is done; undefined where a watched key has changed. */
function commandsOf(command: CommandReader, keyspace: Keyspace): Uint8Array[] | undefined {
  let hasChanged = false;
  for (let left = command.number(); left > 0; left--) {
    const { version = 0 } = keyspace.get(argument(command)) ?? {};
    if (version !== command.number()) hasChanged = true;
  }
  const commands = piecesLeft(command);
  return hasChanged ? undefined : commands;
}

function piecesLeft(command: CommandReader): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  while (command.hasMore) pieces.push(command.piece());
  return pieces;
}

/** How long the value is that a command answers, if it also changes something. */
function valueBytes(keyspace: Keyspace, command: Uint8Array): number {
  const code = command[0];
  const answersOld = code === operation.set && (command[1]! & setFlag.returnOld) !== 0;
  if (!answersOld && code !== operation.take && code !== operation.getAndExpire) return 0;
  const item = keyspace.get(argument(new CommandReader(command)));
  return item === undefined ? 0 : item.end - item.start;
}
