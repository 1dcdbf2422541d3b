/**
 * Users and logins of one Redis front end. Users are part of a process's configuration, and are not
 * replicated. `aclFile.ts` parses them, and `../protocol/permissions.ts` checks commands.
 *
 * Failed logins are counted for each client host and user. Each failure doubles the delay before
 * later logins get their reply, up to a second. Correct logins are delayed too, since a client
 * could otherwise treat any slow reply as a failure. No user is ever locked out, because an
 * attacker could then lock out the application.
 */

import type { Clock } from '../../../../actors/time/clock.js';
import { backoffMs } from '../../../../actors/time/retry.js';
import { latin1Bytes } from '../protocol/latin1.js';
import { type AclUser, type AclUsers, defaultUserName } from './aclFile.js';

export interface AccessControlOptions {
  /** Loads the users. On failure, throws an error whose message is meant for the operator. */
  readonly loadUsers: () => AclUsers;
  readonly hasAclFile: boolean;
  readonly clock: Pick<Clock, 'monotonicMs' | 'schedule'>;
  /** Returns a SHA-256 digest in hexadecimal. Without it, no hashed password matches. */
  readonly sha256: ((bytes: Uint8Array) => string) | undefined;
}

export interface LoginResult {
  /** The user who has logged in, or undefined if the login failed. */
  readonly user: AclUser | undefined;
  /** How long the reply must wait, in ms. */
  readonly delayMs: number;
}

const failureDelays = { firstMs: 50, maxMs: 1_000 };
/** Failed logins are forgotten this long after the latest one. */
const failureMemoryMs = 60_000;
const failureKeysMax = 10_000;

export class AccessControl {
  readonly #options: AccessControlOptions;
  #users: AclUsers = new Map();
  /** The recent failed logins by host and user, ordered from oldest to newest. */
  readonly #failures = new Map<string, { readonly count: number; readonly atMs: number }>();

  /** The user list is empty until `reload` is called. */
  constructor(options: AccessControlOptions) {
    this.#options = options;
  }

  get users(): AclUsers {
    return this.#users;
  }

  get hasAclFile(): boolean {
    return this.#options.hasAclFile;
  }

  /** The user that applies before a login: `default`, provided that it needs no password. */
  get anonymousUser(): AclUser | undefined {
    const user = this.#users.get(defaultUserName);
    return user?.isEnabled && user.isOpen ? user : undefined;
  }

  /** Loads the users. On failure, keeps the previous users and returns the error. */
  reload(): Error | undefined {
    try {
      this.#users = this.#options.loadUsers();
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  /** Checks a user name and password. `address` is the client's `host:port`. */
  logIn(address: string, name: string, password: Uint8Array): LoginResult {
    const user = this.#users.get(name);
    const isValid = this.#matches(user, password) && user!.isEnabled;
    const failureKey = failureKeyOf(address, name);
    const count = this.#failureCountOf(failureKey) + (isValid ? 0 : 1);
    if (!isValid) {
      this.#failures.delete(failureKey);
      this.#failures.set(failureKey, { count, atMs: this.#options.clock.monotonicMs() });
      if (this.#failures.size > failureKeysMax)
        this.#failures.delete(this.#failures.keys().next().value!);
    }
    const delayMs = count === 0 ? 0 : backoffMs(failureDelays, count - 1);
    return { user: isValid ? user : undefined, delayMs };
  }

  hasRecentFailure(address: string, name: string): boolean {
    return this.#failureCountOf(failureKeyOf(address, name)) > 0;
  }

  after(delayMs: number, run: () => void): void {
    this.#options.clock.schedule(delayMs, run);
  }

  hashesOf({ passwords, passwordHashes }: AclUser): readonly string[] {
    const { sha256 } = this.#options;
    const hashes = sha256 ? passwords.map((password) => sha256(latin1Bytes(password))) : [];
    return [...new Set([...hashes, ...passwordHashes])];
  }

  #failureCountOf(failureKey: string): number {
    const failures = this.#failures.get(failureKey);
    const isRecent =
      failures && this.#options.clock.monotonicMs() - failures.atMs < failureMemoryMs;
    return isRecent ? failures.count : 0;
  }

  #matches(user: AclUser | undefined, password: Uint8Array): boolean {
    const hash = latin1Bytes(this.#options.sha256?.(password) ?? '');
    if (user === undefined) return false;
    return (
      user.isOpen ||
      user.passwords.some((secret) => constantTimeEquals(secret, password)) ||
      user.passwordHashes.some((secret) => constantTimeEquals(secret, hash))
    );
  }
}

export const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(':'));

/**
 * Returns the key under which failed logins are counted. Unknown user names are counted too, so
 * that the delays do not reveal which users exist.
 */
function failureKeyOf(address: string, name: string): string {
  return `${hostOf(address)} ${name.slice(0, 64)}`;
}

/** Compares in constant time, so that timing does not reveal how much of `candidate` is correct. */
function constantTimeEquals(secret: string, candidate: Uint8Array): boolean {
  let difference = secret.length ^ candidate.length;
  for (let index = 0; index < candidate.length; index++)
    difference |= candidate[index]! ^ secret.charCodeAt(index % secret.length);
  return difference === 0;
}
