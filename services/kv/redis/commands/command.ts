/** The definition of a Redis command, as listed in the command tables. */
import type { Request } from '../../protocol/request.js';
import type { RedisSession } from '../session.js';

/**
 * The positions of the keys among a command's arguments. If `last` is -1, the keys extend to the
 * final argument. If all three numbers are 0, the command has no keys.
 */
export type KeyPositions = readonly [first: number, last: number, step: number];

export const noKeys: KeyPositions = [0, 0, 0];
export const oneKey: KeyPositions = [1, 1, 1];
export const twoKeys: KeyPositions = [1, 2, 1];
export const allArgumentsKeys: KeyPositions = [1, -1, 1];
export const keysAndValues: KeyPositions = [1, -1, 2];

/**
 * Handles a command. It must make exactly one call to the session's `reply`, `execute` or `query`,
 * and must not keep a reference to `request`.
 */
export type CommandHandler = (request: Request, session: RedisSession) => void;

export interface RedisCommand {
  /** The name in lower case. A subcommand's name starts with its parent's, as in `client|id`. */
  readonly name: string;
  /** Number of arguments, including the name. A negative value gives the minimum. */
  readonly arity: number;
  /** Redis command flags. `no_auth` allows the command before AUTH. */
  readonly flags: readonly string[];
  readonly keys: KeyPositions;
  readonly summary: string;
  /** The handler. Undefined if the second argument must name one of `subcommands`. */
  readonly run: CommandHandler | undefined;
  readonly subcommands: readonly RedisCommand[];
}

/** Defines a command. `flags` are separated by spaces. */
export function command(
  name: string,
  arity: number,
  flags: string,
  keys: KeyPositions,
  summary: string,
  run: CommandHandler,
): RedisCommand {
  return { name, arity, flags: flags.split(' '), keys, summary, run, subcommands: [] };
}

/** Defines a command with subcommands. `run`, if given, handles a call without a subcommand. */
export function container(
  name: string,
  arity: number,
  summary: string,
  subcommands: readonly RedisCommand[],
  run?: CommandHandler,
): RedisCommand {
  return { name, arity, flags: ['loading', 'stale'], keys: noKeys, summary, run, subcommands };
}
