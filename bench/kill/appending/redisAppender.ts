/** Appends through ioredis, with automatic resending disabled. */
import { Redis, type RedisOptions, ReplyError } from 'ioredis';
import { sleep } from '../../../cli/polling.js';
import type { Outcome } from './appender.js';
import {
  type Connection,
  connectMsMax,
  RovingAppender,
  type RovingOptions,
} from './rovingAppender.js';

const sendsOnce: RedisOptions = {
  host: '127.0.0.1',
  lazyConnect: true,
  retryStrategy: null,
  maxRetriesPerRequest: 0,
  autoResendUnfulfilledCommands: false,
  enableOfflineQueue: false,
  connectTimeout: connectMsMax,
};

export class RedisAppender extends RovingAppender {
  constructor(options: RovingOptions) {
    super(connectAppender, options);
  }
}

/** Returns a client that never resends, or undefined if the connection fails or times out. */
export async function connectRedis(port: number, answerMsMax: number): Promise<Redis | undefined> {
  const client = new Redis({ ...sendsOnce, port, commandTimeout: answerMsMax });
  // Every error also fails the pending command.
  client.on('error', () => {});
  const isReady = client.connect().then(
    () => true,
    () => false,
  );
  // The kernel still accepts connections for a suspended process, which then never responds.
  // ioredis would keep waiting even after `disconnect`.
  if (await Promise.race([isReady, sleep(connectMsMax).then(() => false)])) return client;
  client.disconnect();
  return undefined;
}

async function connectAppender(port: number, answerMsMax: number): Promise<Connection | undefined> {
  const client = await connectRedis(port, answerMsMax);
  if (client === undefined) return undefined;
  return {
    append: (key, text) => append(client, key, text),
    close: () => client.disconnect(),
  };
}

async function append(client: Redis, key: string, text: string): Promise<Outcome> {
  try {
    return { type: 'done', length: await client.append(key, text) };
  } catch (error) {
    return { type: failedType(error), reason: (error as Error).message };
  }
}

/**
 * An error reply means that the command was not executed. Any other error leaves the outcome
 * unknown.
 */
export function failedType(error: unknown): 'notDone' | 'unknown' {
  return error instanceof ReplyError ? 'notDone' : 'unknown';
}
