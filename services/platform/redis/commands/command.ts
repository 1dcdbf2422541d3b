/** Helpers for defining the front end's commands. A command consists of metadata and a handler. */

import { firstQueryOpcode } from '../protocol/commandEncoding.js';
import {
  aclCategories,
  type CommandGroup,
  categoryOfGroup,
  describeCommand,
} from '../protocol/commandInfo.js';
import type { Caller, EncodedCommand } from '../protocol/encodedCommand.js';
import { type Keys, noKeys } from '../protocol/keyPositions.js';
import { keyword, type Request } from '../protocol/request.js';
import type { CommandHandler, RedisCommand, RedisSession } from '../session.js';

export { allArgumentsKeys, noKeys } from '../protocol/keyPositions.js';

/**
 * Defines a command of the front end. `usage` is its name followed by its syntax. `flags` are
 * separated by spaces, and those that start with `@` are ACL categories. The documentation group is
 * `server`, unless `inGroup` changes it.
 */
export function command(
  usage: string,
  arity: number,
  flags: string,
  keys: Keys,
  summary: string,
  run: CommandHandler | undefined,
): RedisCommand {
  const [name = ''] = usage.split(' ', 1);
  const info = describeCommand({
    name,
    arity,
    flags: flags.replaceAll(/@\w+/gu, ''),
    categories: flags.match(/(?<=@)\w+/gu)?.join(' ') ?? '',
    group: 'server',
    keys,
    syntax: usage.slice(name.length + 1),
    summary,
  });
  return { ...info, run, subcommands: [] };
}

/**
 * Returns a shorthand for `command` that defines commands with these flags and no keys. If `parent`
 * is given, they are its subcommands.
 */
export function commandFactory(flags: string, parent?: string) {
  const prefix = parent === undefined ? '' : `${parent}|`;
  return (usage: string, arity: number, summary: string, run: CommandHandler): RedisCommand =>
    command(prefix + usage, arity, flags, noKeys, summary, run);
}

/** Defines a command with subcommands. `run`, if given, handles a call without a subcommand. */
export function container(
  name: string,
  arity: number,
  summary: string,
  subcommands: readonly RedisCommand[],
  run?: CommandHandler,
): RedisCommand {
  const flags = run === undefined ? 'loading stale' : 'loading stale @connection';
  return { ...command(name, arity, flags, noKeys, summary, run), subcommands };
}

/** Builds a front-end command from the metadata of a store command and the handler `run`. */
export function withHandler(record: EncodedCommand, run: CommandHandler): RedisCommand {
  const { name, arity, flags, group, categories, keys, channels, syntax, summary } = record;
  const info = { name, arity, flags, group, categories, keys, channels, syntax, summary };
  return { ...info, run, subcommands: [] };
}

/** Assigns a documentation group and its ACL category to commands and their subcommands. */
export function inGroup(group: CommandGroup, commands: readonly RedisCommand[]): RedisCommand[] {
  return commands.map((entry) => {
    const categories = aclCategories.filter(
      (category) => category === categoryOfGroup(group) || entry.categories.includes(category),
    );
    return { ...entry, group, categories, subcommands: inGroup(group, entry.subcommands) };
  });
}

/**
 * Builds a table of top-level commands. A subcommand joins its parent, which is created if needed.
 * A later command replaces an earlier one of the same name.
 */
export function mergeCommands(commands: readonly RedisCommand[]): readonly RedisCommand[] {
  const byName = new Map(withSubcommands(commands).map((entry) => [entry.name, entry]));
  const entries = [...byName.values()];
  const names = new Set(entries.map(({ name }) => name.split('|')[0]!));
  return [...names].map((name) => {
    const subcommands = entries.filter((entry) => entry.name.startsWith(`${name}|`));
    const parent =
      byName.get(name) ??
      inGroup(subcommands[0]!.group, [container(name, -2, 'Has subcommands.', [])])[0]!;
    return { ...parent, subcommands };
  });
}

export function withSubcommands(commands: readonly RedisCommand[]): readonly RedisCommand[] {
  return commands.flatMap((entry) => [entry, ...entry.subcommands]);
}

/** Returns the subcommand that the request names, or `parent` if no subcommand is involved. */
export function subcommandOf(parent: RedisCommand, request: Request): RedisCommand | undefined {
  if (parent.subcommands.length === 0 || request.count === 1) return parent;
  const name = `${parent.name}|${keyword(request, 1)}`;
  return parent.subcommands.find((entry) => entry.name === name);
}

/** Encodes a request as a store command or query, and submits it. */
export function submit(record: EncodedCommand, request: Request, session: RedisSession): void {
  const encoded = record.encode(request, new SessionCaller(session));
  if (encoded instanceof Uint8Array) {
    if (encoded[0]! < firstQueryOpcode) session.execute(encoded);
    else session.query(encoded);
  } else if ('reply' in encoded) session.reply(encoded.reply);
  else if (encoded.command[0]! < firstQueryOpcode) session.execute(encoded.command, encoded);
  else session.query(encoded.command, encoded);
}

/** Encodes a request as a store command. To avoid a copy, it may overwrite a long request. */
export function encodeFor(
  record: EncodedCommand,
  request: Request,
  session: RedisSession,
): Uint8Array {
  return record.encode(request, new SessionCaller(session)) as Uint8Array;
}

class SessionCaller implements Caller {
  readonly #session: RedisSession;

  constructor(session: RedisSession) {
    this.#session = session;
  }

  nowMs(): number {
    return this.#session.frontEnd.port.wallMs();
  }

  random(): number {
    return this.#session.frontEnd.random();
  }

  /**
   * Returns the slots that keyspace commands should cover, or undefined for all. A cluster-aware
   * client merges the results of all processes, so it gets only the slots that this process leads.
   */
  ownSlots(): ReturnType<Caller['ownSlots']> {
    const { client, frontEnd } = this.#session;
    return client.isClusterAware ? frontEnd.port.slots?.ownSlots(client.location) : undefined;
  }

  aclRules(): string | undefined {
    const { permissions } = this.#session.client.user!;
    return permissions.isUnrestricted ? undefined : permissions.rules;
  }

  isMemoryFull(): boolean {
    return this.#session.frontEnd.port.memory?.isFull === true;
  }
}
