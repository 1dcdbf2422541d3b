/** The kill test's clients, which append to keys through ioredis, the native `Clerk` or etcd. */
import { type Redis, ReplyError } from 'ioredis';
import { AsyncClient } from '../../../actors/client/asyncClient.js';
import { RaftError } from '../../../actors/raftError.js';
import { systemClock } from '../../../actors/time/clock.js';
import {
  type TcpClientPort,
  tcpClientPort,
} from '../../../actors/transport/tcp/nodeTcpClientPort.js';
import { sleep } from '../../../cli/polling.js';
import { Clerk, KvError } from '../../../services/kv/clerk.js';
import { bytesCodec } from '../../../services/kv/store/kvStore.js';
import { ioredisClient, singleConnection } from '../../harness/ioredisClient.js';
import { EtcdClient } from './etcdClient.js';

/**
 * The outcome of an append. *Done*: applied exactly once; `length` is the value's new length, if
 * the client reports it. *Not done*: never takes effect. *Unknown*: takes effect at most once.
 */
export type AppendOutcome =
  | { readonly type: 'done'; readonly length?: number }
  | { readonly type: 'notDone' | 'unknown'; readonly reason: string };

/** A client of the cluster that performs one append at a time. */
export interface Appender {
  /** Resolves with true when an append can be sent, or with false once the appender is closed. */
  whenReady(): Promise<boolean>;
  /** Appends `text` to the value of `key`. Always resolves. */
  append(key: string, text: string): Promise<AppendOutcome>;
  /** Closes the appender. An append that is in flight ends with the outcome `unknown`. */
  close(): void;
}

/** Timeout for connecting, including the protocol handshake. */
const connectTimeoutMs = 200;
const retryDelayMs = 10;

export interface AppendConnection {
  /** Appends `text` to the value of `key`. Never rejects. */
  append(key: string, text: string): Promise<AppendOutcome>;
  close(): void;
}

export interface FailoverOptions {
  /** Returns the client ports of the current members. */
  readonly ports: () => readonly number[];
  /** Picks the server to try next, and returns its index, which must be less than `count`. */
  readonly choose: (count: number) => number;
  /** Response timeout, in ms. On timeout, the outcome is unknown and the connection is closed. */
  readonly responseTimeoutMs: number;
}

/** Opens a connection whose responses time out after `timeoutMs`. Returns undefined on failure. */
export type Connect = (port: number, timeoutMs: number) => Promise<AppendConnection | undefined>;

/** An appender that switches to another server after any error, and never resends an append. */
export class FailoverAppender implements Appender {
  readonly #connect: Connect;
  readonly #options: FailoverOptions;
  #connection: AppendConnection | undefined;
  #isClosed = false;

  constructor(connect: Connect, options: FailoverOptions) {
    this.#connect = connect;
    this.#options = options;
  }

  async whenReady(): Promise<boolean> {
    const { choose, responseTimeoutMs } = this.#options;
    while (!this.#isClosed && this.#connection === undefined) {
      const ports = this.#options.ports();
      this.#connection = await this.#connect(ports[choose(ports.length)]!, responseTimeoutMs);
      if (this.#connection === undefined) await sleep(retryDelayMs);
    }
    if (this.#isClosed) this.#disconnect();
    return !this.#isClosed;
  }

  async append(key: string, text: string): Promise<AppendOutcome> {
    if (this.#connection === undefined) return { type: 'notDone', reason: 'not connected' };
    const outcome = await this.#connection.append(key, text);
    if (outcome.type !== 'done') this.#disconnect();
    return outcome;
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  #disconnect(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}

/** An etcd client that overwrites keys, as etcd has no append. Only its timing is measured. */
export class EtcdAppender extends FailoverAppender {
  constructor(options: FailoverOptions) {
    super(connectEtcd, options);
  }
}

async function connectEtcd(port: number, timeoutMs: number): Promise<AppendConnection | undefined> {
  const client = await EtcdClient.connect(port, connectTimeoutMs).catch(() => undefined);
  return (
    client && {
      append: (key, text) =>
        client.put(key, text, timeoutMs).then(
          () => ({ type: 'done' }),
          ({ message }: Error) => ({ type: 'unknown', reason: message }),
        ),
      close: () => client.close(),
    }
  );
}

/** Appends through the native client, whose session applies a retried append at most once. */
export class ClerkAppender implements Appender {
  readonly #port: TcpClientPort;
  readonly #client: AsyncClient<Uint8Array, Uint8Array, Uint8Array, Uint8Array>;
  readonly #clerk: Clerk;
  #isClosed = false;

  /** Connects to the cluster by the addresses (`host:port`) of its servers. */
  constructor(cluster: string, servers: readonly string[]) {
    this.#port = tcpClientPort({ cluster, servers });
    this.#client = new AsyncClient({ port: this.#port, clock: systemClock(), codec: bytesCodec });
    this.#clerk = new Clerk(this.#client);
  }

  whenReady(): Promise<boolean> {
    return Promise.resolve(!this.#isClosed);
  }

  async append(key: string, text: string): Promise<AppendOutcome> {
    try {
      await this.#clerk.append(key, text);
      return { type: 'done' };
    } catch (error) {
      return { type: isNotDone(error) ? 'notDone' : 'unknown', reason: (error as Error).message };
    }
  }

  close(): void {
    this.#isClosed = true;
    void this.#client.stop().then(() => this.#port.close());
  }
}

function isNotDone(error: unknown): boolean {
  return error instanceof KvError || (error instanceof RaftError && error.outcome === 'notDone');
}

export class RedisAppender extends FailoverAppender {
  constructor(options: FailoverOptions) {
    super(connectAppender, options);
  }
}

/** Connects a Redis client that never resends commands. Returns undefined if that fails. */
export async function connectRedis(port: number, timeoutMs: number): Promise<Redis | undefined> {
  const timeouts = { connectTimeout: connectTimeoutMs, commandTimeout: timeoutMs };
  const client = ioredisClient(port, { ...singleConnection, ...timeouts });
  const isReady = client.connect().then(
    () => true,
    () => false,
  );
  // Limit the wait for the connection. The kernel accepts connections even for a suspended process,
  // but that process never responds. ioredis would then keep waiting even after `disconnect`.
  if (await Promise.race([isReady, sleep(connectTimeoutMs).then(() => false)])) return client;
  client.disconnect();
  return undefined;
}

async function connectAppender(port: number, timeoutMs: number): ReturnType<Connect> {
  const client = await connectRedis(port, timeoutMs);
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

/** An error reply other than UNKNOWN means that the command did not run. */
export function outcomeTypeOf(error: unknown): 'notDone' | 'unknown' {
  const isReply = error instanceof ReplyError;
  return isReply && !(error as Error).message.startsWith('UNKNOWN ') ? 'notDone' : 'unknown';
}
