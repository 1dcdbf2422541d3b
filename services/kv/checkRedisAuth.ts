/**
 * Checks that other machines cannot use the Redis port without a password. This matters because
 * every connected client has full access.
 */
import { isLoopback } from '../../actors/transport/address.js';

interface RedisAuthOptions {
  readonly redisHost?: string | undefined;
  readonly password?: string | undefined;
  readonly noPasswordBeyondLoopback?: boolean | undefined;
}

/** Returns an error message if the options expose the port without a password. */
export function checkRedisAuth({
  redisHost: host = '127.0.0.1',
  password,
  noPasswordBeyondLoopback = false,
}: RedisAuthOptions): string | undefined {
  const isSafe = isLoopback({ host, port: 0 }) || noPasswordBeyondLoopback;
  if (isSafe || (password !== undefined && password !== '')) return undefined;
  return (
    `Redis clients on ${host} can come from other machines, and need no password; ` +
    'set a password, or, in a network where you trust everybody, noPasswordBeyondLoopback'
  );
}
