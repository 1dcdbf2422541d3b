/** Appends through ioredis, with automatic resending disabled. */
import { Redis, type RedisOptions, ReplyError } from 'ioredis';
import { sleep } from '../../../cli/polling.js';
import type { AppendOutcome } from './appender.js';
import {
  type AppendConnection,
  connectTimeoutMs,
  FailoverAppender,
  type FailoverOptions,
} from './appender.js';

const noRetryOptions: RedisOptions = {
  host: '127.0.0.1',
  lazyConnect: true,
  retryStrategy: null,
  maxRetriesPerRequest: 0,
  autoResendUnfulfilledCommands: false,
  enableOfflineQueue: false,
  connectTimeout: connectTimeoutMs,
};

export class RedisAppender extends FailoverAppender {
  constructor(options: FailoverOptions) {
    super(connectAppender, options);
  }
}

/** Returns a client that never resends, or undefined if the connection fails or times out. */
export async function connectRedis(
  port: number,
  responseTimeoutMs: number,
): Promise<Redis | undefined> {
  const client = new Redis({ ...noRetryOptions, port, commandTimeout: responseTimeoutMs });
  // Every error also fails the pending command.
  client.on('error', () => {});
  const isReady = client.connect().then(
    () => true,
    () => false,
  );
  // The kernel still accepts connections for a suspended process, which then never responds.
  // ioredis would keep waiting even after `disconnect`.
  if (await Promise.race([isReady, sleep(connectTimeoutMs).then(() => false)])) return client;
  client.disconnect();
  return undefined;
}

async function connectAppender(
  port: number,
  responseTimeoutMs: number,
): Promise<AppendConnection | undefined> {
  const client = await connectRedis(port, responseTimeoutMs);
  if (client === undefined) return undefined;
  return { append: (key, text) => append(client, key, text), close: () => client.disconnect() };
}

async function append(client: Redis, key: string, text: string): Promise<AppendOutcome> {
  try {
    return { type: 'done', length: await client.append(key, text) };
  } catch (error) {
    return { type: outcomeTypeOf(error), reason: (error as Error).message };
  }
}

/** An error reply means that the command was not executed. Other errors leave that unknown. */
export function outcomeTypeOf(error: unknown): 'notDone' | 'unknown' {
  return error instanceof ReplyError ? 'notDone' : 'unknown';
}
