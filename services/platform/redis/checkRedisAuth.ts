/** Loads the Redis users, and checks that other machines cannot connect without a password. */

import { isLoopback } from '../../../actors/transport/address.js';
import {
  type AclUsers,
  defaultUserName,
  fromBytewise,
  parseAclFile,
  usersWithPassword,
} from './access/aclFile.js';
import { dataCommandNames } from './access/dataCommandNames.js';
import { withSubcommands } from './commands/command.js';
import { adminCommandTable } from './commands/hostCommands.js';
import type { RedisPlatform } from './platform.js';
import { latin1Bytes } from './protocol/latin1.js';

type Sha256 = RedisPlatform['sha256'];

interface RedisAuthOptions {
  readonly redisHost?: string | undefined;
  readonly password?: string | undefined;
  readonly acl?: string | (() => string) | undefined;
  readonly noPasswordBeyondLoopback?: boolean | undefined;
}

/**
 * Returns an error message if the users cannot be loaded, or if clients on other machines could
 * connect without a password.
 */
export function checkRedisAuth(options: RedisAuthOptions, sha256?: Sha256): string | undefined {
  try {
    loadRedisUsers(options, sha256);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Loads the Redis users. Throws if that fails, or if remote clients would need no password. */
export function loadRedisUsers(options: RedisAuthOptions, sha256?: Sha256): AclUsers {
  const { redisHost: host = '127.0.0.1', password, acl, noPasswordBeyondLoopback } = options;
  const users =
    acl === undefined ? usersWithPassword(password) : loadAcl(acl, password || undefined, sha256);
  const openUser = [...users.values()].find(
    ({ isEnabled, isOpen, passwords }) => isEnabled && (isOpen || passwords.includes('')),
  );
  if (openUser === undefined || noPasswordBeyondLoopback || isLoopback({ host, port: 0 }))
    return users;
  const asUser = acl === undefined ? '' : ` as user ${fromBytewise(openUser.name)}`;
  throw new Error(
    `clients on ${host} can come from other machines, and need no password${asUser}; ` +
      'set a password, or, in a network where you trust everybody, noPasswordBeyondLoopback',
  );
}

/** Parses an ACL file. Unlike in Redis, clients must log in if the file has no `default` user. */
function loadAcl(
  acl: string | (() => string),
  password: string | undefined,
  sha256: Sha256,
): AclUsers {
  const hostNames = withSubcommands(adminCommandTable).map(({ name }) => name);
  const commandNames = new Set([...hostNames, ...dataCommandNames]);
  let users: AclUsers;
  try {
    users = parseAclFile(typeof acl === 'function' ? acl() : acl, commandNames);
  } catch (cause) {
    throw new Error(`the ACL file cannot be used: ${(cause as Error).message}`, { cause });
  }
  if (password === undefined) return users;
  const defaultUser = users.get(defaultUserName);
  const passwordUsers = usersWithPassword(password);
  if (defaultUser === undefined) return new Map([...users, ...passwordUsers]);
  // Redis saves passwords as hashes.
  const isListed = (text: string): boolean =>
    defaultUser.passwords.includes(text) ||
    defaultUser.passwordHashes.includes(sha256?.(latin1Bytes(text)) ?? '');
  if (passwordUsers.get(defaultUserName)!.passwords.some(isListed)) return users;
  throw new Error(
    'the ACL file defines the user default, and the password option sets another password for ' +
      'that user; remove one of them',
  );
}
