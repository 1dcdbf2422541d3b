/** Clients of the Redis protocol: a load generator, and a plain client for untimed requests. */
import { connect, type Socket } from 'node:net';
import { type Load, type LoadGenerator, type LoadProtocol, openClosedLoop } from './closedLoop.js';
import { concatenate } from './grpcMessage.js';
import { ReplyScanner, type RespReply, replyAt } from './respReply.js';
import { benchValue, type OperationKind, RequestBlock, valueBytes } from './workload.js';

const replyTimeoutMs = 5000;

/** A Redis client that sends one command at a time. */
export class RespClient {
  readonly #socket: Socket;
  readonly #scanner = new ReplyScanner();
  #pendingReply: { resolve(reply: RespReply): void; reject(error: Error): void } | undefined;

  /** Connects to a loopback port. A connection failure surfaces in the first command. */
  constructor(port: number) {
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket.on('data', (chunk) => this.#receive(chunk));
    this.#socket.on('error', (error) => this.#pendingReply?.reject(error));
    this.#socket.on('close', () =>
      this.#pendingReply?.reject(new Error(`port ${port} closed the connection`)),
    );
  }

  /** Returns the command's reply. Rejects on an error reply, a closed connection or a timeout. */
  async command(...args: readonly string[]): Promise<RespReply> {
    const onTimeout = () => this.#socket.destroy(new Error('reply timed out'));
    const timer = setTimeout(onTimeout, replyTimeoutMs);
    try {
      const reply = await new Promise<RespReply>((resolve, reject) => {
        if (this.#socket.destroyed) throw new Error('the connection is closed');
        this.#pendingReply = { resolve, reject };
        this.#socket.write(encodeRespCommand(...args));
      });
      if (reply.type === 'error') throw new Error(`${args[0]}: ${reply.text}`);
      return reply;
    } finally {
      clearTimeout(timer);
      this.#pendingReply = undefined;
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Uint8Array): void {
    try {
      this.#scanner.scan(chunk, (bytes, start, end) =>
        this.#pendingReply?.resolve(replyAt(bytes, start, end)),
      );
    } catch (error) {
      this.#socket.destroy(error as Error);
    }
  }
}

/** Runs `use` on a new connection, and closes it afterwards. */
export function withClient<T>(port: number, use: (client: RespClient) => Promise<T>): Promise<T> {
  const client = new RespClient(port);
  return use(client).finally(() => client.close());
}

const encoder = new TextEncoder();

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

/** Encodes a command as an array of bulk strings. */
export function encodeRespCommand(...args: readonly string[]): Uint8Array {
  const parts = args.map((arg) => {
    const bytes = encoder.encode(arg);
    return concatenate([encoder.encode(`$${bytes.length}\r\n`), bytes, encoder.encode('\r\n')]);
  });
  return concatenate([encoder.encode(`*${args.length}\r\n`), ...parts]);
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

/** Matches replies to requests by order, as Redis replies in request order. */
class RespProtocol implements LoadProtocol {
  readonly #operation: RespOperation;
  readonly #requestBlock: RequestBlock;
  readonly #scanner = new ReplyScanner();
  readonly #startTimesMs: number[] = [];
  #replyCount = 0;

  constructor(operation: RespOperation, block: RequestBlock) {
    this.#operation = operation;
    this.#requestBlock = block;
  }

  encodeRequests(count: number, nowMs: number): { bytes: Uint8Array; count: number } {
    const bytes = this.#requestBlock.take(count);
    const requestCount = bytes.length / this.#requestBlock.requestBytes;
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
