/**
 * State shared by all connections of one TCP transport: limits, handshake, credentials, sockets.
 */
import type { Socket } from 'node:net';
import type { ServerId } from '../../../machines/entry.js';
import { MemoryBudget } from '../../wire/frameFragments.js';
import type { Address } from '../address.js';
import type { Handshake } from '../handshake.js';
import type { Refusals } from '../refusals.js';
import type { Connection } from './nodeTcpConnection.js';
import { type Dialed, dial } from './nodeTcpDial.js';
import type { TcpLimits } from './nodeTcpLimits.js';
import type { TlsCredentials } from './nodeTls.js';

/** The dependencies of a {@link TcpContext}. */
export interface TcpStationParts {
  readonly limits: TcpLimits;
  readonly handshake: Handshake;
  readonly refusals: Refusals;
  /** Undefined without TLS. */
  readonly credentials: TlsCredentials | undefined;
}

/** Created each time that a transport is opened. Tracks all of its sockets. */
export class TcpStation implements TcpStationParts {
  readonly limits: TcpLimits;
  readonly handshake: Handshake;
  readonly refusals: Refusals;
  readonly credentials: TlsCredentials | undefined;
  /** Memory budget for the partially received requests of all clients. */
  readonly unfinished: MemoryBudget;
  readonly #sockets = new Map<Socket, Connection | undefined>();
  #whenEmpty: (() => void) | undefined;

  constructor(parts: TcpStationParts) {
    this.limits = parts.limits;
    this.handshake = parts.handshake;
    this.refusals = parts.refusals;
    this.credentials = parts.credentials;
    this.unfinished = new MemoryBudget(parts.limits.client.unfinishedBytesMax);
  }

  /** Dials `address` and tracks the socket. `peer` is omitted for a server that is not a member. */
  dial(address: Address, peer?: ServerId): Dialed {
    const dialed = dial(address, this.credentials, this.limits.messageBytesMax);
    dialed.connection.peer = peer;
    this.keep(dialed.socket, dialed.connection);
    return dialed;
  }

  /** Tracks a socket, and its connection if it has one, until the socket closes. */
  keep(socket: Socket, connection?: Connection): void {
    this.#sockets.set(socket, connection);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) this.#whenEmpty?.();
    });
  }

  /** Returns the servers with an open connection in either direction. */
  peers(): readonly ServerId[] {
    return [...this.#sockets.values()].flatMap((connection) => connection?.peer ?? []);
  }

  /** Closes all connections with `peer`. */
  part(peer: ServerId): void {
    for (const connection of this.#sockets.values())
      if (connection?.peer === peer) connection.close('it does not belong to the cluster');
  }

  /** Closes all connections, and calls back once the last socket is closed. */
  close(done: () => void): void {
    if (this.#sockets.size === 0) return done();
    this.#whenEmpty = done;
    for (const connection of this.#sockets.values()) connection?.close('closed');
    for (const socket of this.#sockets.keys()) socket.destroy();
  }
}
