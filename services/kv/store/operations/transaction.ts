/**
 * EXEC: runs several commands as one log entry, unless a watched key has changed.
 *
 * A transaction is a single operation, so nothing interleaves with its commands. As in Redis, a
 * failing command yields an error reply and does not roll back the others.
 */
import { array, failure, nilArray, type Reply } from '../../redis/reply.js';
import type { Keyspace } from '../keyspace.js';
import { CommandReader, firstQuery, operation, setFlag } from '../kvCommand.js';
import { pieceSize } from '../pieces.js';
import { argument, argumentsOf, type Operation, replyBytesMax, zero } from './operation.js';

type RunOperation = (keyspace: Keyspace, command: Uint8Array, version: number) => Reply;

const tooMuch = failure(
  `ERR the replies of a transaction exceed ${replyBytesMax} bytes; this command was not run`,
);
const nested = failure('ERR transactions cannot be nested');

/** Creates the EXEC operation, which executes each command with `run`. */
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
 * Creates the batch operation: independent commands that share one log entry. It stops before the
 * first command whose reply would make the total too long. The caller must resubmit the rest.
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

/** Runs a command if its reply fits in `bytesLeft`. Otherwise returns undefined without effect. */
const within =
  (run: RunOperation, keyspace: Keyspace, version: number) =>
  (command: Uint8Array, room: number): Reply | undefined => {
    const code = command[0] ?? 0;
    if (code === operation.transaction || code === operation.row) return nested;
    // A write must be checked before it runs; a read can be checked afterwards.
    if (valueBytes(keyspace, command) > room) return undefined;
    const reply = run(keyspace, command, version);
    return code >= firstQuery && reply.length > room ? undefined : reply;
  };

/**
 * The prepare check of a cross-group transaction. Returns the command's reply if its precondition
 * fails (a watched key has changed, or MSETNX finds a key), and undefined otherwise.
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

/** Decodes all commands before any is run. Returns undefined if a watched key has changed. */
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

/** Length of the old value that a write returns (SET GET, GETDEL, GETEX); 0 for other commands. */
function valueBytes(keyspace: Keyspace, command: Uint8Array): number {
  const code = command[0];
  const answersOld = code === operation.set && (command[1]! & setFlag.returnOld) !== 0;
  if (!answersOld && code !== operation.take && code !== operation.getAndExpire) return 0;
  const item = keyspace.get(argument(new CommandReader(command)));
  return item === undefined ? 0 : item.end - item.start;
}
