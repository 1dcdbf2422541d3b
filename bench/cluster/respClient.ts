/** A Redis client that sends one command at a time, for requests that are not timed. */
import { connect, type Socket } from 'node:net';
import { encodeRespCommand } from './respLoad.js';
import { ReplyScanner, type RespReply, replyAt } from './respReply.js';

const replyTimeoutMs = 5000;

export class RespClient {
  readonly #socket: Socket;
  readonly #scanner = new ReplyScanner();
  #pending: { resolve(reply: RespReply): void; reject(error: Error): void } | undefined;

  /** Connects to a loopback port. A connection failure surfaces in the first command. */
  constructor(port: number) {
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket.on('data', (chunk) => this.#receive(chunk));
    this.#socket.on('error', (error) => this.#pending?.reject(error));
    this.#socket.on('close', () =>
      this.#pending?.reject(new Error(`port ${port} closed the connection`)),
    );
  }

  /** Returns the command's reply. Rejects on an error reply, a closed connection or a timeout. */
  async command(...args: readonly string[]): Promise<RespReply> {
    const onTimeout = () => this.#socket.destroy(new Error('reply timed out'));
    const timer = setTimeout(onTimeout, replyTimeoutMs);
    try {
      const reply = await new Promise<RespReply>((resolve, reject) => {
        if (this.#socket.destroyed) throw new Error('the connection is closed');
        this.#pending = { resolve, reject };
        this.#socket.write(encodeRespCommand(...args));
      });
      if (reply.type === 'error') throw new Error(`${args[0]}: ${reply.text}`);
      return reply;
    } finally {
      clearTimeout(timer);
      this.#pending = undefined;
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Uint8Array): void {
    try {
      this.#scanner.scan(chunk, (bytes, start, end) =>
        this.#pending?.resolve(replyAt(bytes, start, end)),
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
