/**
 * The Redis client with which tests and benchmarks check a server's guarantees. It is ioredis, so
 * it shares no code with the server's parser.
 */
import { Redis, type RedisOptions } from 'ioredis';

/** The options of a client that connects on request, and fails while it is not connected. */
export const singleConnection = {
  lazyConnect: true,
  retryStrategy: null,
  enableOfflineQueue: false,
} as const satisfies RedisOptions;

/** Returns a client of a loopback port. By default it reconnects, but never resends a command. */
export function ioredisClient(port: number, options: RedisOptions = {}): Redis {
  const neverResends = { autoResendUnfulfilledCommands: false, maxRetriesPerRequest: 0 };
  // Error events can be ignored, because every error also fails the pending commands.
  return new Redis({ host: '127.0.0.1', port, ...neverResends, ...options }).on('error', () => {});
}
