/**
 * What a user may do, in the rules of Redis's ACL. The front end checks requests against them. A
 * script's entry carries its user's rules, so that every server checks the script's calls alike.
 */
import { globFilter } from '../../protocol/globMatch.js';
import { latin1 } from '../../protocol/latin1.js';
import type { Request } from '../../protocol/request.js';
import type { CommandInfo } from './commandInfo.js';
import { type Keys, keyIndexes } from './keyPositions.js';

/** The part of a command that a user has no right to. */
export type Denial = 'command' | 'key' | 'channel';

type Filter = (text: string) => boolean;

export class Permissions {
  /**
   * The rules, separated by spaces, with one character for each byte: `~keys`, `%R~keys`,
   * `&channels`, and `+` or `-` before a command or an `@category`.
   */
  readonly rules: string;
  readonly isUnrestricted: boolean;
  readonly #commandRules: readonly string[];
  readonly #channelPatterns: readonly string[];
  readonly #isReadable: Filter;
  readonly #isWritable: Filter;
  readonly #isOpenChannel: Filter;
  readonly #verdicts = new Map<string, boolean>();

  constructor(rules: string) {
    const words = rules.split(' ');
    const patternsAfter = (prefix: string): string[] =>
      words.filter((word) => word.startsWith(prefix)).map((word) => word.slice(prefix.length));
    this.rules = rules;
    this.#commandRules = words.filter((word) => word.startsWith('+') || word.startsWith('-'));
    this.#channelPatterns = patternsAfter('&');
    this.#isWritable = matchesAny(patternsAfter('~'));
    this.#isReadable = matchesAny([...patternsAfter('~'), ...patternsAfter('%R~')]);
    this.#isOpenChannel = matchesAny(this.#channelPatterns);
    this.isUnrestricted =
      words.includes('~*') && words.includes('&*') && this.#commandRules.at(-1) === '+@all';
  }

  /** As in Redis, key patterns do not restrict commands without keys, such as KEYS or FLUSHALL. */
  denialOf(command: CommandInfo, request: Request): Denial | undefined {
    const { name, flags, group, keys, channels } = command;
    if (this.isUnrestricted || flags.includes('no_auth')) return undefined;
    if (!this.#mayRun(command)) return 'command';
    const mayWrite =
      flags.includes('write') || (flags.includes('may_replicate') && !name.endsWith('_ro'));
    // The key of a pub/sub command is a channel, which only selects a slot.
    if (group !== 'pubsub' && !every(keys, request, mayWrite ? this.#isWritable : this.#isReadable))
      return 'key';
    const isOpen = name === 'psubscribe' ? this.#isOpenPattern : this.#isOpenChannel;
    return channels === undefined || every(channels, request, isOpen) ? undefined : 'channel';
  }

  /** Whether a pattern is granted literally. Any other could match channels that are forbidden. */
  readonly #isOpenPattern: Filter = (pattern) =>
    this.#channelPatterns.includes('*') || this.#channelPatterns.includes(pattern);

  /** Decided by the last rule that names the command, its parent or one of its categories. */
  #mayRun({ name, categories }: CommandInfo): boolean {
    let verdict = this.#verdicts.get(name);
    if (verdict === undefined) {
      const targets = ['@all', name, name.split('|')[0], ...categories.map((word) => `@${word}`)];
      const rule = this.#commandRules.findLast((word) => targets.includes(word.slice(1)));
      verdict = rule?.startsWith('+') === true;
      this.#verdicts.set(name, verdict);
    }
    return verdict;
  }
}

function matchesAny(patterns: readonly string[]): Filter {
  const filters = patterns.map(globFilter);
  return (text) => filters.some((matches) => matches(text));
}

function every(positions: Keys, request: Request, isAllowed: Filter): boolean {
  const { bytes, starts, ends } = request;
  return keyIndexes(positions, request).every((index) =>
    isAllowed(latin1(bytes, starts[index], ends[index])),
  );
}

const cachedPermissionsMax = 64;
const permissionsByRules = new Map<string, Permissions>();

/** Like the constructor, but keeps the recently used results. */
export function permissionsOf(rules: string): Permissions {
  if (permissionsByRules.size > cachedPermissionsMax) permissionsByRules.clear();
  const permissions = permissionsByRules.get(rules) ?? new Permissions(rules);
  permissionsByRules.set(rules, permissions);
  return permissions;
}
