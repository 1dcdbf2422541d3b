/** Runs the Redis front end (`redisServer.ts`) on Node's TCP sockets. */
import { createServer, type Socket } from 'node:net';
import { systemClock } from '../../../actors/time/clock.js';
import type { ClientListener, ClientSocket, ListenerHandlers, RedisPlatform } from './platform.js';
import { RedisServer, type RedisServerOptions } from './redisServer.js';

export type { RedisServer, RedisServerOptions };

const listenerOptions = {
  // A client that has sent its last request can still receive replies.
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  /** Idle time before the first TCP keepalive probe, in ms. */
  keepAliveInitialDelay: 300_000,
};

/** Creates a server. It accepts connections once `listen` is called. */
export function redisServer(options: RedisServerOptions): RedisServer {
  return new RedisServer(nodeRedisPlatform(), options);
}

export function nodeRedisPlatform(): RedisPlatform {
  return {
    clock: systemClock(),
    createListener,
    memory() {
      const { heapUsed, external, rss } = process.memoryUsage();
      return { usedBytes: heapUsed + external, residentBytes: rss };
    },
    random: () => Math.random(),
  };
}

function createListener({ onSocket, onError }: ListenerHandlers): ClientListener {
  const server = createServer(listenerOptions, (socket) => onSocket(toClientSocket(socket)));
  let onListening: ((error?: Error) => void) | undefined;
  server.on('error', (error) => {
    const done = onListening ?? onError;
    onListening = undefined;
    done(error);
  });
  return {
    listen(host, tcpPort, done) {
      onListening = done;
      server.listen(tcpPort, host, () => {
        onListening = undefined;
        done();
      });
    },
    tcpPort() {
      const address = server.address();
      return address === null || typeof address === 'string' ? 0 : address.port;
    },
    close() {
      if (server.listening) server.close();
    },
  };
}

function toClientSocket(socket: Socket): ClientSocket {
  // Socket errors are not logged. The 'close' event that follows cleans up the connection.
  socket.on('error', () => socket.destroy());
  return {
    address: `${socket.remoteAddress}:${socket.remotePort}`,
    localAddress: `${socket.localAddress}:${socket.localPort}`,
    on: (event: string, listener: (chunk: Uint8Array) => void) => void socket.on(event, listener),
    write: (bytes) => void socket.write(bytes),
    unsentBytes: () => socket.writableLength,
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    end: () => void socket.end(),
    destroy: () => void socket.destroy(),
  };
}
