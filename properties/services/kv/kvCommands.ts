/**
 * The Redis commands that simulated clients send, each specified on a single, sequential store. The
 * specification shares no code with the real store. To add a command to the workload and the
 * checks, add an entry to one of the tables in `model/`.
 */
import { bitCommands } from './model/bitCommands.js';
import { blockingCommands } from './model/blockingCommands.js';
import { collectionCommands } from './model/collectionCommands.js';
import type { Blocking, KvCommands, Words } from './model/command.js';
import { scriptCommands } from './model/scriptCommands.js';
import { streamCommands } from './model/streamCommands.js';
import { stringCommands } from './model/stringCommands.js';
import { type ModelStore, WrongType } from './model/values.js';
import type { RespValue } from './respClient.js';

/** The commands that take keys as arguments. Each takes effect atomically, also inside MULTI. */
export const kvCommands: KvCommands = {
  ...stringCommands,
  ...collectionCommands,
  ...blockingCommands,
  ...streamCommands,
  ...bitCommands,
  ...scriptCommands,
};

/** Applies a command to the model, and returns its reply. */
export function runCommand(store: ModelStore, [name, ...args]: Words): RespValue {
  try {
    return kvCommands[name!]!.run(store, args);
  } catch (error) {
    if (error instanceof WrongType) return { error: error.message };
    throw error;
  }
}

/**
 * The requests that a schedule may contain besides `kvCommands`. `KEYS *` and `FLUSHALL` are atomic
 * for each key only. `SCAN` stands for a whole iteration. `READONLY` makes a connection
 * cluster-aware, and `RAFTCHART` is the admin command. `BACKUP` fetches a whole backup, and
 * `PUBSUB` starts publishers and subscribers.
 */
const otherRequests = 'WATCH KEYS SCAN FLUSHALL READONLY RAFTCHART BACKUP PUBSUB'.split(' ');

/** Splits a request, such as `GET a` or `MULTI; GET a; INCR n; EXEC`, into its commands. */
export function parseRequest(request: string): readonly Words[] {
  return request.split(';').map((command) => command.trim().split(/ +/u));
}

/** Returns an error message if the history checker does not support a request, else undefined. */
export function validateRequest(request: string): string | undefined {
  const names = parseRequest(request).map(([name]) => name!);
  const isTransaction = names[0] === 'MULTI' && names.at(-1) === 'EXEC';
  if (names.length > 1 && !isTransaction) return 'several commands must be inside MULTI and EXEC';
  const supportedNames = [...Object.keys(kvCommands), ...(isTransaction ? [] : otherRequests)];
  const unsupportedName = (isTransaction ? names.slice(1, -1) : names).find(
    (name) => !supportedNames.includes(name),
  );
  return unsupportedName === undefined
    ? undefined
    : `"${unsupportedName}" is not one of ${supportedNames.join(', ')}`;
}

export function isKeyAt([name, ...args]: Words, index: number): boolean {
  return index > 0 && (name === 'WATCH' || kvCommands[name!]?.isKey(index - 1, args) === true);
}

export function keysOf(commands: readonly Words[]): string[] {
  return commands.flatMap((words) => words.filter((_, index) => isKeyAt(words, index)));
}

export function isWrite([name]: Words): boolean {
  return name === 'FLUSHALL' || kvCommands[name!]?.isWrite === true;
}

/** Returns the commands of a request without MULTI and EXEC. */
export function bodyOf(commands: readonly Words[]): readonly Words[] {
  return commands[0]![0] === 'MULTI' ? commands.slice(1, -1) : commands;
}

/** Returns the reply to each command in the body of a request. Empty if the request did not run. */
export function repliesOf(commands: readonly Words[], output: RespValue | undefined): RespValue[] {
  if (commands[0]![0] === 'MULTI') return Array.isArray(output) ? output : [];
  return output === undefined ? [] : [output];
}

/** Describes how a request waits. Undefined if it cannot block, as inside MULTI. */
export function blockingOf(commands: readonly Words[]): Blocking | undefined {
  const [name, ...args] = commands[0]!;
  return kvCommands[name!]?.blocking?.(args);
}
