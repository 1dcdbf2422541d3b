/** The metadata of a Redis command, which COMMAND, the ACL checks and the manual use. */
import type { Keys } from './keyPositions.js';

/** Maps each group of commands in Redis's documentation to its ACL category, if it has one. */
const categoryByGroup = {
  string: 'string',
  bitmap: 'bitmap',
  generic: 'keyspace',
  hash: 'hash',
  list: 'list',
  set: 'set',
  'sorted-set': 'sortedset',
  stream: 'stream',
  scripting: 'scripting',
  pubsub: 'pubsub',
  transactions: 'transaction',
  connection: 'connection',
  cluster: undefined,
  server: undefined,
} as const;

/** The ACL categories, in the order in which Redis lists them. */
export const aclCategories: readonly string[] = (
  'keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub admin ' +
  'fast slow blocking dangerous connection transaction scripting'
).split(' ');

export type CommandGroup = keyof typeof categoryByGroup;

export const categoryOfGroup = (group: CommandGroup): string | undefined => categoryByGroup[group];

export interface CommandInfo {
  /** The name in lower case. A subcommand's name starts with its parent's, as in `client|id`. */
  readonly name: string;
  /** Number of arguments, including the name. A negative value gives the minimum. */
  readonly arity: number;
  /** Redis's command flags, such as `write`, `denyoom`, `noscript` and `no_auth`. */
  readonly flags: readonly string[];
  readonly group: CommandGroup;
  /** ACL categories, without the `@`. */
  readonly categories: readonly string[];
  readonly keys: Keys;
  /** The arguments that name pub/sub channels, which the ACL checks. */
  readonly channels: Keys | undefined;
  /** The arguments, in the notation of `redis/commands/commandSyntax.ts`. */
  readonly syntax: string;
  readonly summary: string;
}

/** The short form in which a `CommandInfo` is declared. Lists are space-separated strings. */
export interface CommandDescription
  extends Pick<CommandInfo, 'name' | 'arity' | 'group' | 'keys' | 'syntax' | 'summary'> {
  readonly flags: string;
  /** Further ACL categories, besides those derived from the command's group and flags. */
  readonly categories?: string;
  readonly channels?: Keys;
}

export function describeCommand(description: CommandDescription): CommandInfo {
  const { name, arity, group, keys, channels, syntax, summary } = description;
  const flags = wordsOf(description.flags);
  const ownCategories = [
    categoryByGroup[group],
    flags.includes('write') && 'write',
    // As in Redis, the read-only variants of EVAL are not in the category `read`.
    flags.includes('readonly') && group !== 'scripting' && 'read',
    flags.includes('admin') && 'admin',
    flags.includes('fast') ? 'fast' : 'slow',
    flags.includes('blocking') && 'blocking',
    flags.includes('admin') && 'dangerous',
    ...wordsOf(description.categories ?? ''),
  ];
  const categories = aclCategories.filter((category) => ownCategories.includes(category));
  return { name, arity, flags, group, categories, keys, channels, syntax, summary };
}

const wordsOf = (text: string): string[] => text.split(' ').filter((word) => word !== '');

/** Whether a command accepts `count` arguments, including its name. */
export function hasArity({ arity }: Pick<CommandInfo, 'arity'>, count: number): boolean {
  return arity > 0 ? count === arity : count >= -arity;
}

/** Whether a command runs in the store, as opposed to concerning a connection or a server. */
export function runsInStore({ flags }: CommandInfo): boolean {
  return flags.includes('write') || flags.includes('readonly') || flags.includes('may_replicate');
}
