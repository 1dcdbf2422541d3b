/** Runs the Redis front end (`redisServer.ts`) on Node's TCP sockets. */
import { createHash } from 'node:crypto';
import { createServer, type Server, type Socket } from 'node:net';
import { systemClock } from '../../../actors/time/clock.js';
import type { ReloadingTls } from '../../../actors/transport/tcp/nodeTls.js';
import type { ClientSocket } from './clientSocket.js';
import { createRedisTlsServer, loadRedisTls } from './nodeRedisTls.js';
import { slicedOutput } from './nodeSlicedOutput.js';
import type {
  ClientListener,
  ClientsName,
  ListenerHandlers,
  RedisPlatform,
  RedisTlsSource,
} from './platform.js';

/** Returns the SHA-256 digest in hexadecimal. */
export const sha256 = (bytes: Uint8Array): string =>
  createHash('sha256').update(bytes).digest('hex');

const listenerOptions = {
  // A client that has sent its last request can still receive replies.
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  /** Idle time before the first TCP keepalive probe, in ms. */
  keepAliveInitialDelay: 300_000,
};

/** The first two bytes that a TLS client sends. */
const [tlsHandshakeType, tlsMajorVersion] = [0x16, 3];

export function nodeRedisPlatform(clientsName?: ClientsName): RedisPlatform {
  return {
    clock: systemClock(),
    clientsName,
    createListener: (handlers, tls) => createListener(handlers, tls, clientsName),
    memory() {
      const { heapUsed, external, rss } = process.memoryUsage();
      return { usedBytes: heapUsed + external, residentBytes: rss };
    },
    random: () => Math.random(),
    sha256,
  };
}

function createListener(
  handlers: ListenerHandlers,
  tlsSource?: RedisTlsSource,
  clientsName?: ClientsName,
): ClientListener {
  const onSocket = (socket: Socket): void => handlers.onSocket(toClientSocket(socket));
  const onPlainSocket = (socket: Socket): void => {
    // Detect a TLS client. Its handshake parses as an incomplete request, so it would hang.
    socket.once('data', ([type, version]: Uint8Array) => {
      if (type !== tlsHandshakeType || version !== tlsMajorVersion) return;
      handlers.onFailedHandshake(socket.remoteAddress, 'it uses TLS, and this port does not');
      socket.destroy();
    });
    onSocket(socket);
  };
  let tls: ReloadingTls | undefined;
  let listener: { readonly server: Server; readonly closeHandshakes?: () => void } | undefined;
  return {
    listen(host, tcpPort, done) {
      tls = tlsSource && loadRedisTls(tlsSource, handlers.onTlsNotice, clientsName);
      listener = tls
        ? createRedisTlsServer(tls, listenerOptions, onSocket, handlers.onFailedHandshake)
        : { server: createServer(listenerOptions, onPlainSocket) };
      const { server } = listener;
      server.once('error', done);
      // Without `exclusive`, `node:cluster` would divide the connections among its workers.
      server.listen({ port: tcpPort, host, exclusive: true }, () => {
        server.off('error', done).on('error', handlers.onError);
        done();
      });
    },
    tcpPort() {
      const address = listener?.server.address();
      return typeof address === 'object' && address !== null ? address.port : 0;
    },
    certificateExpiries() {
      const { server, client_ca: clientCa } = tls?.expiries() ?? {};
      if (server === undefined) return undefined;
      return { redis: server, ...(clientCa !== undefined && { redis_ca: clientCa }) };
    },
    close() {
      if (listener?.server.listening) listener.server.close();
      listener?.closeHandshakes?.();
    },
  };
}

function toClientSocket(socket: Socket): ClientSocket {
  // Socket errors are not logged. The 'close' event that follows cleans up the connection.
  socket.on('error', () => socket.destroy());
  const { write, unsentBytes, end } = slicedOutput(socket);
  return {
    address: `${socket.remoteAddress}:${socket.remotePort}`,
    localAddress: `${socket.localAddress}:${socket.localPort}`,
    on: (event: string, listener: (chunk: Uint8Array) => void) => void socket.on(event, listener),
    write,
    unsentBytes,
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    end,
    destroy: () => void socket.destroy(),
  };
}
