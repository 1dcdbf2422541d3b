/** State shared by a TCP transport's connections: limits, handshake, credentials, sockets. */
import type { Socket } from 'node:net';
import type { ServerId } from '../../../machines/state/entry.js';
import { MemoryBudget } from '../../wire/frameFragments.js';
import type { Address } from '../address.js';
import type { Handshake } from '../handshake.js';
import type { PeerErrorReporter } from '../peerErrorReporter.js';
import type { TcpConnection } from './nodeTcpConnection.js';
import { dial, type OutgoingConnection } from './nodeTcpDial.js';
import type { TcpLimits } from './nodeTcpOptions.js';
import type { TlsCredentials } from './nodeTls.js';

export interface TcpContextOptions {
  readonly limits: TcpLimits;
  readonly handshake: Handshake;
  readonly errorReporter: PeerErrorReporter;
  /** The TLS certificates; undefined if TLS is not used. */
  readonly credentials: TlsCredentials | undefined;
  /** The secrets that handshakes prove; empty with TLS. */
  readonly secrets: readonly string[];
}

/** The shared state and the sockets of a transport, created each time that it is opened. */
export class TcpContext implements TcpContextOptions {
  readonly limits: TcpLimits;
  readonly handshake: Handshake;
  readonly errorReporter: PeerErrorReporter;
  readonly credentials: TlsCredentials | undefined;
  readonly secrets: readonly string[];
  /** Memory budget for the partially received requests of all clients. */
  readonly partialRequestBudget: MemoryBudget;
  readonly #sockets = new Map<Socket, TcpConnection | undefined>();
  #onAllClosed: (() => void) | undefined;

  constructor(options: TcpContextOptions) {
    this.limits = options.limits;
    this.handshake = options.handshake;
    this.errorReporter = options.errorReporter;
    this.credentials = options.credentials;
    this.secrets = options.secrets;
    this.partialRequestBudget = new MemoryBudget(options.limits.client.unfinishedBytesMax);
  }

  /** Dials `address` and tracks the socket. `peer` is omitted for a server that is not a member. */
  dial(address: Address, peer?: ServerId): OutgoingConnection {
    const outgoing = dial(address, this.credentials, this.limits.messageBytesMax);
    outgoing.connection.peer = peer;
    this.trackSocket(outgoing.socket, outgoing.connection);
    return { ...outgoing, secrets: this.secrets };
  }

  /** Tracks a socket, and its connection if it has one, until the socket closes. */
  trackSocket(socket: Socket, connection?: TcpConnection): void {
    this.#sockets.set(socket, connection);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) this.#onAllClosed?.();
    });
  }

  /** Returns the servers with an open connection in either direction. */
  connectedPeers(): readonly ServerId[] {
    return [...this.#sockets.values()].flatMap((connection) => connection?.peer ?? []);
  }

  disconnect(peer: ServerId): void {
    for (const connection of this.#sockets.values())
      if (connection?.peer === peer) connection.close('it does not belong to the cluster');
  }

  disconnectPeersWithoutProof(): void {
    for (const connection of this.#sockets.values())
      if (connection?.peer !== undefined && connection.lacksProof)
        connection.close('it has not proved the secret');
  }

  /** Closes all connections, and calls back once the last socket is closed. */
  close(done: () => void): void {
    if (this.#sockets.size === 0) return done();
    this.#onAllClosed = done;
    for (const connection of this.#sockets.values()) connection?.close('closed');
    for (const socket of this.#sockets.keys()) socket.destroy();
  }
}
