/**
 * The connections that have not yet said who they are. There may be so many of them: the oldest
 * makes room for the next, so that nobody keeps servers out by being many and slow.
 */
import type { Socket } from 'node:net';

/**
 * Connections that have not completed their handshake. At the limit the oldest is evicted, so that
 * many slow connections cannot lock servers out.
 */
export class UnauthenticatedSockets {
  readonly #countMax: number;
  readonly #onEvict: () => void;
  /** Oldest first. Keyed by remote address and port, since a TLS connection has two sockets. */
  readonly #sockets = new Map<string, Socket>();

  /** `onEvict` is called for each evicted connection. */
  constructor(countMax: number, onEvict: () => void) {
    this.#countMax = countMax;
    this.#onEvict = onEvict;
  }

  add(socket: Socket): void {
    const key = socketKey(socket);
    this.#sockets.set(key, socket);
    socket.once('close', () => {
      if (this.#sockets.get(key) === socket) this.#sockets.delete(key);
    });
    if (this.#sockets.size <= this.#countMax) return;
    const [oldest] = this.#sockets.entries();
    this.#sockets.delete(oldest![0]);
    oldest![1].destroy();
    this.#onEvict();
  }

  /** Stops tracking a connection whose handshake succeeded. */
  remove(socket: Socket): void {
    this.#sockets.delete(socketKey(socket));
  }
}

function socketKey({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
