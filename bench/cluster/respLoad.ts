/** Clients of the Redis protocol: a load generator, and a plain client for untimed requests. */

import { RedisConnection } from '../../cli/cluster/client/redisClient.js';
import { encodeCommands, type RedisReply } from '../../cli/cluster/client/resp.js';
import { type Load, type LoadGenerator, type LoadProtocol, openClosedLoop } from './closedLoop.js';
import { ReplyScanner, replyAt } from './respReply.js';
import { benchValue, type OperationKind, RequestBlock, valueBytes } from './workload.js';

const replyTimeoutMs = 5000;

/** A Redis client that sends one command at a time. */
export class RespClient {
  readonly #connection: RedisConnection;

  /** Connects to a loopback port. A connection failure surfaces in the first command. */
  constructor(port: number) {
    this.#connection = new RedisConnection({ host: '127.0.0.1', port }, {});
  }

  /** Returns the command's reply. Rejects on an error reply, a closed connection or a timeout. */
  async command(...args: readonly string[]): Promise<RedisReply> {
    const [reply] = await this.#connection.send([args], replyTimeoutMs);
    if (reply!.type === 'error') throw new Error(`${args[0]}: ${reply!.text}`);
    return reply!;
  }

  close(): void {
    this.#connection.close();
  }
}

/** Runs `use` on a new connection, and closes it afterwards. */
export function withClient<T>(port: number, use: (client: RespClient) => Promise<T>): Promise<T> {
  const client = new RespClient(port);
  return use(client).finally(() => client.close());
}

/** One kind of request, and the length of its expected reply. */
export interface RespOperation {
  readonly name: string;
  encode(key: string): Uint8Array;
  /** Number of commands in a request; only the last reply is checked. Default: 1. */
  readonly commandCount?: number;
  readonly replyBytes: number;
}

/**
 * Returns a load generator that pipelines over up to `connections` sockets. By default, it uses all
 * benchmark keys.
 */
export function respGenerator(connections: number, keys?: readonly string[]): LoadGenerator {
  return {
    open: (port, kind, outstanding) =>
      openRespLoad(respOperations[kind], { port, connections, outstanding, keys }),
  };
}

export interface RespLoadOptions {
  readonly port: number;
  readonly connections: number;
  readonly outstanding: number;
  readonly keys?: readonly string[] | undefined;
}

export function openRespLoad(
  operation: RespOperation,
  { port, connections, outstanding, keys }: RespLoadOptions,
): Promise<Load> {
  const block = new RequestBlock((key) => operation.encode(key), keys);
  return openClosedLoop(port, connections, outstanding, () => new RespProtocol(operation, block));
}

export function encodeRespCommand(...args: readonly string[]): Uint8Array {
  return encodeCommands([args]);
}

export const okReplyBytes = '+OK\r\n'.length;
/** Length of a bulk reply with the benchmark's value. */
export const valueReplyBytes = `$${valueBytes}\r\n`.length + valueBytes + 2;

export const respOperations: Readonly<Record<OperationKind, RespOperation>> = {
  set: {
    name: 'set',
    encode: (key) => encodeRespCommand('SET', key, benchValue),
    replyBytes: okReplyBytes,
  },
  get: { name: 'get', encode: (key) => encodeRespCommand('GET', key), replyBytes: valueReplyBytes },
};

type RequestSource = Pick<RequestBlock, 'requestBytes' | 'take'>;

/** Matches replies to requests by order, as Redis replies in request order. */
export class RespProtocol implements LoadProtocol {
  readonly #operation: RespOperation;
  readonly #requests: RequestSource;
  readonly #scanner = new ReplyScanner();
  readonly #startTimesMs: number[] = [];
  #replyCount = 0;

  constructor(operation: RespOperation, requests: RequestSource) {
    this.#operation = operation;
    this.#requests = requests;
  }

  encodeRequests(count: number, nowMs: number): { bytes: Uint8Array; count: number } {
    const bytes = this.#requests.take(count);
    const requestCount = bytes.length / this.#requests.requestBytes;
    for (let i = 0; i < requestCount; i++) this.#startTimesMs.push(nowMs);
    return { bytes, count: requestCount };
  }

  receive(chunk: Uint8Array, onResponse: (startMs: number) => void): undefined {
    this.#scanner.scan(chunk, (bytes, start, end) => {
      const { name, replyBytes, commandCount = 1 } = this.#operation;
      if (++this.#replyCount % commandCount !== 0) return;
      if (end - start !== replyBytes || bytes[start] === errorMarker) {
        const reply = replyAt(bytes, start, end);
        throw new Error(`${name}: an unexpected reply: ${JSON.stringify(reply)}`);
      }
      onResponse(this.#startTimesMs.shift()!);
    });
  }
}

const errorMarker = 45;
