/** The HTTP listener of `--http`, `--web`, the development server and the playground. */
import type { RequestListener, Server } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo, Socket } from 'node:net';
import { type Address, addressText } from '../../../../actors/transport/address.js';

export interface HttpLimits {
  /** Above this many connections the oldest is closed, so that health probes can connect. */
  readonly connectionsMax?: number;
  /** How long a whole request may take to arrive, in ms. */
  readonly requestTimeoutMs?: number;
}

export class HttpListener {
  readonly server: Server;

  constructor(respond: RequestListener, { connectionsMax, requestTimeoutMs }: HttpLimits = {}) {
    const timeouts = {
      headersTimeout: requestTimeoutMs,
      requestTimeout: requestTimeoutMs,
      connectionsCheckingInterval: 1_000,
    };
    // An `import` evaluates the module's lazy exports, and so loads Node's whole `fetch` client.
    const { createServer } = createRequire(import.meta.url)(
      'node:http',
    ) as typeof import('node:http');
    this.server = createServer(requestTimeoutMs === undefined ? {} : timeouts, respond);
    if (connectionsMax !== undefined) limitConnections(this.server, connectionsMax);
  }

  /** Resolves with the bound port. The message of an error ends with `remedy`. */
  listen(address: Address, remedy: string): Promise<number> {
    const { server } = this;
    return new Promise((resolve, reject) => {
      // This listener is never removed, because a failed `accept` must not end the process.
      server.on('error', (cause: NodeJS.ErrnoException) => {
        const reason = cause.code === 'EADDRINUSE' ? 'that port is already in use' : cause.message;
        const problem = `cannot serve HTTP on ${addressText(address)}: ${reason}`;
        reject(new Error(`${problem}; ${remedy}`, { cause }));
      });
      // Without `exclusive`, `node:cluster` would divide the connections among its workers.
      server.listen({ ...address, exclusive: true }, () =>
        resolve((server.address() as AddressInfo).port),
      );
    });
  }

  /** Stops listening. Resolves when the requests in flight have ended. */
  close(): Promise<void> {
    return new Promise((resolve) => void this.server.close(() => resolve()));
  }

  /** Stops listening, and drops all connections. */
  destroy(): void {
    this.server.close().closeAllConnections();
  }
}

function limitConnections(server: Server, countMax: number): void {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    if (sockets.size <= countMax) return;
    const [oldest] = sockets;
    sockets.delete(oldest!);
    oldest!.destroy();
  });
}
