/** Parses users in the format of Redis's ACL file. Unsupported rules are rejected, not ignored. */

import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import { aclCategories } from '../protocol/commandInfo.js';
import { latin1, latin1Bytes } from '../protocol/latin1.js';
import { Permissions } from '../protocol/permissions.js';
import { isAbsentCategory, isAbsentCommand } from './absentCommands.js';

/** A user. Names, passwords and patterns are strings with one character per UTF-8 byte. */
export interface AclUser {
  readonly name: string;
  readonly isEnabled: boolean;
  /** Whether any password is accepted (`nopass`). */
  readonly isOpen: boolean;
  readonly passwords: readonly string[];
  /** The passwords that were given as SHA-256 digests, in hexadecimal. */
  readonly passwordHashes: readonly string[];
  readonly permissions: Permissions;
}

export type AclUsers = ReadonlyMap<string, AclUser>;

export const defaultUserName = 'default';

/** Size limit for one user's permissions, which are copied into each script's log entry. */
const rulesBytesMax = 16 * 1024;

export const toBytewise = (text: string): string => latin1(encoder.encode(text));
export const fromBytewise = (text: string): string => decoder.decode(latin1Bytes(text));

/**
 * Returns the users of a server without an ACL file: only `default`, who has all permissions. A
 * final newline of the password is optional, since it usually stems from the file of a secret.
 */
export function usersWithPassword(password: string | undefined): AclUsers {
  const forms = password === undefined ? [] : [password.replace(/\r?\n$/u, ''), password];
  const user: AclUser = {
    name: defaultUserName,
    isEnabled: true,
    isOpen: password === undefined,
    passwords: [...new Set(forms)].map(toBytewise),
    passwordHashes: [],
    permissions: new Permissions('~* &* +@all'),
  };
  return new Map([[defaultUserName, user]]);
}

/**
 * Parses lines of the form `user NAME RULE...`. Throws an error that gives the line and the cause,
 * but never a password. `commandNames` lists the commands that a rule may refer to.
 */
export function parseAclFile(text: string, commandNames: ReadonlySet<string>): AclUsers {
  const users = new Map<string, AclUser>();
  for (const [index, line] of text.split(/\r\n|[\r\n]/u).entries()) {
    try {
      const user = parseLine(line.replace(/^\uFEFF/u, ''), commandNames);
      if (user === undefined) continue;
      if (users.has(user.name)) throw new Error(`user ${fromBytewise(user.name)} is defined twice`);
      users.set(user.name, user);
    } catch (cause) {
      throw new Error(`line ${index + 1}: ${(cause as Error).message}`, { cause });
    }
  }
  if (users.size === 0) throw new Error('it defines no user');
  return users;
}

function parseLine(line: string, commandNames: ReadonlySet<string>): AclUser | undefined {
  if (/^\s*(?:#|$)/u.test(line)) return undefined;
  if (/(?![ \t])[\p{Cc}\p{Z}\uFEFF]/u.test(line))
    throw new Error('it has a control character, or a space other than the ASCII one');
  const [keyword, name, ...rules] = toBytewise(line.trim()).split(/[ \t]+/u);
  if (keyword !== 'user' || name === undefined)
    throw new Error('it must have the form "user NAME RULE..."');
  const builder = new UserBuilder(commandNames);
  for (const [index, rule] of rules.entries()) {
    const error = builder.apply(rule);
    if (error === undefined) continue;
    // Quote the word only if it looks like a permission. Otherwise it may be part of a password.
    const subject = /^[+\-%(~&]/u.test(rule) ? `"${fromBytewise(rule)}"` : `number ${index + 1}`;
    throw new Error(`rule ${subject} of user ${fromBytewise(name)} ${error}`);
  }
  const user = builder.build(name);
  if (user.permissions.rules.length <= rulesBytesMax) return user;
  throw new Error(`the rules of user ${fromBytewise(name)} exceed ${rulesBytesMax} bytes`);
}

const aliases = new Map<string, readonly string[]>([
  ['allkeys', ['~*']],
  ['allchannels', ['&*']],
  ['allcommands', ['+@all']],
  ['nocommands', ['-@all']],
  ['reset', ['off', 'resetpass', 'resetkeys', 'resetchannels', '-@all']],
  // These rules do nothing, as raftchart has no RESTORE or selectors. Redis's ACL SAVE writes
  // `sanitize-payload`, so they must be accepted.
  ['sanitize-payload', []],
  ['skip-sanitize-payload', []],
  ['clearselectors', []],
]);

class UserBuilder {
  readonly #commandNames: ReadonlySet<string>;
  #isEnabled = false;
  #isOpen = false;
  readonly #passwords = new Set<string>();
  readonly #passwordHashes = new Set<string>();
  readonly #keyRules = new Set<string>();
  readonly #channelRules = new Set<string>();
  #commandRules = ['-@all'];

  constructor(commandNames: ReadonlySet<string>) {
    this.#commandNames = commandNames;
  }

  build(name: string): AclUser {
    const rules = [...this.#keyRules, ...this.#channelRules, ...this.#commandRules];
    return {
      name,
      isEnabled: this.#isEnabled,
      isOpen: this.#isOpen,
      passwords: [...this.#passwords],
      passwordHashes: [...this.#passwordHashes],
      permissions: new Permissions(rules.join(' ')),
    };
  }

  /** Applies one ACL rule to the user. Returns an error message if the rule is rejected. */
  apply(rule: string): string | undefined {
    if (/^[>#<!]/u.test(rule)) return this.#applyPasswordRule(rule[0]!, rule.slice(1));
    if (/^[+-]/u.test(rule)) return this.#applyCommandRule(rule.toLowerCase());
    if (/^[~%]/u.test(rule)) return this.#applyKeyRule(rule);
    if (rule.startsWith('(')) return 'is not supported: define another user instead of a selector';
    if (!rule.startsWith('&')) return this.#applyKeyword(rule.toLowerCase());
    this.#channelRules.add(rule);
    return undefined;
  }

  #applyKeyword(keyword: string): string | undefined {
    if (aliases.has(keyword)) for (const rule of aliases.get(keyword)!) this.apply(rule);
    else if (keyword === 'on' || keyword === 'off') this.#isEnabled = keyword === 'on';
    else if (keyword === 'resetkeys') this.#keyRules.clear();
    else if (keyword === 'resetchannels') this.#channelRules.clear();
    else if (keyword === 'nopass' || keyword === 'resetpass') {
      this.#isOpen = keyword === 'nopass';
      this.#passwords.clear();
      this.#passwordHashes.clear();
    } else return 'is unknown; a password begins with > and has no spaces';
    return undefined;
  }

  #applyPasswordRule(sign: string, value: string): string | undefined {
    const isHash = sign === '#' || sign === '!';
    if (isHash && !/^[0-9a-f]{64}$/u.test(value))
      return 'is not a SHA-256 hash in 64 lower-case hex digits; a comment needs its own line';
    if (value === '') return 'has an empty password';
    const values = isHash ? this.#passwordHashes : this.#passwords;
    if (sign === '<' || sign === '!')
      return values.delete(value)
        ? undefined
        : 'removes a password that was not added in that form';
    values.add(value);
    this.#isOpen = false;
    return undefined;
  }

  #applyKeyRule(rule: string): string | undefined {
    const [, access = 'RW', pattern] = /^(?:%([RW]+))?~(.*)$/isu.exec(rule) ?? [];
    if (pattern === undefined) return 'is not a key pattern';
    if (!/r/iu.test(access)) return 'is not supported: a user who may write a key may also read it';
    this.#keyRules.add(/w/iu.test(access) ? `~${pattern}` : `%R~${pattern}`);
    return undefined;
  }

  #applyCommandRule(rule: string): string | undefined {
    // There is only database 0.
    if (rule === '+select|0') return this.#applyCommandRule('+select');
    const target = rule.slice(1);
    if (target === '@all') this.#commandRules = [];
    else if (target.startsWith('@')) {
      if (isAbsentCategory(target.slice(1))) return undefined;
      if (!aclCategories.includes(target.slice(1))) return 'names an unknown category';
    } else if (!this.#commandNames.has(target)) {
      // A command that only Redis has needs no rule. A misspelled rule would forbid nothing.
      if (isAbsentCommand(target)) return undefined;
      return 'names a command or subcommand that this server does not have';
    }
    this.#commandRules.push(rule);
    return undefined;
  }
}
