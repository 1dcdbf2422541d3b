/** The HTTP listener of `--http`. It opens before the server starts, to answer health probes. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Address } from '../../../actors/transport/address.js';
import type { MonitoringHandler } from '../../../services/operations/monitoring/nodeMonitoringHandler.js';
import { CliError } from '../../cliError.js';
import { addressText } from '../../optionValues.js';

/** Maximum number of HTTP connections, so that clients cannot use up the file descriptors. */
export const connectionsMax = 128;
const requestTimeoutMs = 10_000;

export class HttpPort {
  /** Serves the requests once the server exists. */
  handler: MonitoringHandler | undefined;
  /** Describes what the process is doing, for responses that are sent before `handler` is set. */
  #activity = 'is starting';
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  constructor() {
    const timeouts = { headersTimeout: requestTimeoutMs, requestTimeout: requestTimeoutMs };
    this.#server = createServer({ ...timeouts, connectionsCheckingInterval: 1_000 });
    this.#server.on('request', (request, response) => this.#respond(request, response));
    this.#server.on('connection', (socket) => this.#track(socket));
  }

  /** Starts listening. Rejects with a {@link CliError} if the port cannot be opened. */
  listen(address: Address): Promise<void> {
    return listenForHttp(this.#server, address, '--http');
  }

  /** Responds as a process without a server, which is live but not ready. */
  setWaiting(activity: string): void {
    this.handler?.close();
    this.handler = undefined;
    this.#activity = activity;
  }

  close(): void {
    this.#server.close().closeAllConnections();
    this.handler?.close();
  }

  #respond(request: IncomingMessage, response: ServerResponse): void {
    if (this.handler !== undefined) return this.handler.node(request, response);
    const status = request.url?.split('?', 1)[0] === '/live' ? 200 : 503;
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' });
    response.end(`the server ${this.#activity}\n`);
  }

  /** Tracks a socket. At the limit, closes the oldest, so that health probes can connect. */
  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    if (this.#sockets.size <= connectionsMax) return;
    const [oldest] = this.#sockets;
    this.#sockets.delete(oldest!);
    oldest!.destroy();
  }
}

/** Opens the port that `flag` names. Rejects with a {@link CliError} if that fails. */
export function listenForHttp(server: Server, address: Address, flag: string): Promise<void> {
  return new Promise((resolve, reject) => {
    // This listener is never removed, because a failed `accept` must not end the process.
    server.on('error', (cause: NodeJS.ErrnoException) => {
      const reason = cause.code === 'EADDRINUSE' ? 'another program listens there' : cause.message;
      const problem = `cannot serve HTTP on ${addressText(address)}: ${reason}`;
      reject(new CliError(`${problem}; choose another address with ${flag}`, { cause }));
    });
    server.listen(address, resolve);
  });
}
