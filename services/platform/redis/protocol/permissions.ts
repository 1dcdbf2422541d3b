/**
 * A user's permissions, written as Redis ACL rules. The front end checks requests against them. A
 * script's log entry carries its user's rules, so that all servers check the script's calls alike.
 */

import type { CommandInfo } from './commandInfo.js';
import { globFilter } from './globMatch.js';
import { type Keys, keyIndexes } from './keyPositions.js';
import { latin1 } from './latin1.js';
import type { Request } from './request.js';

/** The reason why the ACL denies a request: its command, one of its keys, or a channel. */
export type Denial = 'command' | 'key' | 'channel';

type Filter = (text: string) => boolean;

export class Permissions {
  /**
   * The ACL rules as a space-separated Latin-1 string. A rule is `~keys`, `%R~keys`, `&channels`,
   * or `+` or `-` followed by a command or an `@category`.
   */
  readonly rules: string;
  readonly isUnrestricted: boolean;
  readonly #commandRules: readonly string[];
  readonly #channelPatterns: readonly string[];
  readonly #isReadable: Filter;
  readonly #isWritable: Filter;
  readonly #isChannelAllowed: Filter;
  readonly #mayRunCache = new Map<string, boolean>();

  /** For `hasLevel5`, see `Glob`. */
  constructor(rules: string, hasLevel5 = true) {
    const words = rules.split(' ');
    const patternsAfter = (prefix: string): string[] =>
      words.filter((word) => word.startsWith(prefix)).map((word) => word.slice(prefix.length));
    this.rules = rules;
    this.#commandRules = words.filter((word) => word.startsWith('+') || word.startsWith('-'));
    this.#channelPatterns = patternsAfter('&');
    this.#isWritable = matchesAny(patternsAfter('~'), hasLevel5);
    this.#isReadable = matchesAny([...patternsAfter('~'), ...patternsAfter('%R~')], hasLevel5);
    this.#isChannelAllowed = matchesAny(this.#channelPatterns, hasLevel5);
    this.isUnrestricted =
      words.includes('~*') && words.includes('&*') && this.#commandRules.at(-1) === '+@all';
  }

  /**
   * Returns why a request is denied, or undefined if it is allowed. As in Redis, key patterns do
   * not restrict commands without keys, such as KEYS or FLUSHALL.
   */
  denialOf(command: CommandInfo, request: Request): Denial | undefined {
    const { name, flags, group, keys, channels } = command;
    if (this.isUnrestricted || flags.includes('no_auth')) return undefined;
    if (!this.#mayRun(command)) return 'command';
    const mayWrite =
      flags.includes('write') || (flags.includes('may_replicate') && !name.endsWith('_ro'));
    // Skip pub/sub commands: their "key" is a channel name, which is used only for routing.
    if (
      group !== 'pubsub' &&
      !areAllAllowed(keys, request, mayWrite ? this.#isWritable : this.#isReadable)
    )
      return 'key';
    const isPermitted = name === 'psubscribe' ? this.#isPatternAllowed : this.#isChannelAllowed;
    return channels === undefined || areAllAllowed(channels, request, isPermitted)
      ? undefined
      : 'channel';
  }

  /** Allows only patterns that the ACL lists verbatim, or any pattern if the ACL lists `*`. */
  readonly #isPatternAllowed: Filter = (pattern) =>
    this.#channelPatterns.includes('*') || this.#channelPatterns.includes(pattern);

  /** Whether the user may run a command. The last rule for its name, parent or category decides. */
  #mayRun({ name, categories }: CommandInfo): boolean {
    let mayRun = this.#mayRunCache.get(name);
    if (mayRun === undefined) {
      const targets = ['@all', name, name.split('|')[0], ...categories.map((word) => `@${word}`)];
      const rule = this.#commandRules.findLast((word) => targets.includes(word.slice(1)));
      mayRun = rule?.startsWith('+') === true;
      this.#mayRunCache.set(name, mayRun);
    }
    return mayRun;
  }
}

function matchesAny(patterns: readonly string[], hasLevel5: boolean): Filter {
  const filters = patterns.map((pattern) => globFilter(pattern, hasLevel5));
  return (text) => filters.some((matches) => matches(text));
}

function areAllAllowed(positions: Keys, request: Request, isAllowed: Filter): boolean {
  const { bytes, starts, ends } = request;
  return keyIndexes(positions, request).every((index) =>
    isAllowed(latin1(bytes, starts[index], ends[index])),
  );
}

const cachedPermissionsMax = 64;
const permissionsByRules = new Map<string, Permissions>();

/** Returns the `Permissions` for these rules. Recently used instances are cached. */
export function permissionsOf(rules: string, hasLevel5: boolean): Permissions {
  if (permissionsByRules.size > cachedPermissionsMax) permissionsByRules.clear();
  const cacheKey = hasLevel5 ? rules : `\n${rules}`;
  const permissions = permissionsByRules.get(cacheKey) ?? new Permissions(rules, hasLevel5);
  permissionsByRules.set(cacheKey, permissions);
  return permissions;
}
