/**
 * The listening socket of a TCP transport: accepts connections, limits their number, and runs their
 * handshakes.
 */
import { createServer, type Server, type Socket } from 'node:net';
import {
  createServer as createTlsServer,
  type TLSSocket,
  type Server as TlsServer,
} from 'node:tls';
import type { ServerId } from '../../../machines/entry.js';
import { type Address, isLoopback } from '../address.js';
import type { ConnectionKind, Hello } from '../handshakeFormat.js';
import { nothingProven, type Proof } from '../handshakeProof.js';
import { Connection } from './nodeTcpConnection.js';
import type { TcpStation } from './nodeTcpContext.js';
import { connectionError, listenError } from './nodeTcpError.js';
import { receive, type Visit } from './nodeTcpHandshake.js';
import { TcpStrangers } from './nodeTcpStrangers.js';

/** The handlers of accepted connections, by connection kind. */
export type Visitors = Readonly<
  Record<ConnectionKind, (connection: Connection, from: ServerId) => void>
>;

/** Accepts connections, and passes on those whose handshake succeeds. */
export class TcpListener {
  readonly #station: TcpStation;
  readonly #visitors: Visitors;
  readonly #server: Server;
  readonly #strangers: TcpStrangers;
  readonly #open: Record<ConnectionKind, number> = { raft: 0, forward: 0, client: 0 };

  constructor(station: TcpStation, visitors: Visitors) {
    this.#station = station;
    this.#visitors = visitors;
    const { strangersMax } = station.limits;
    this.#strangers = new TcpStrangers(strangersMax, () =>
      this.#complain(
        `${strangersMax} connections have not finished their handshake; closing the oldest`,
      ),
    );
    this.#server = station.credentials === undefined ? this.#plainServer() : this.#tlsServer();
  }

  /** Starts listening. Calls back once, with a one-line error on failure. */
  open(address: Address, done: (error: Error | undefined) => void): void {
    const server = this.#server;
    const failed = (error: NodeJS.ErrnoException) => done(listenError(error, address));
    server.once('error', failed);
    server.listen({ host: address.host, port: address.port }, () => {
      server.off('error', failed);
      server.on('error', (error) => this.#complain(error.message));
      done(undefined);
    });
  }

  /** Stops listening, and calls back once all accepted sockets are closed. */
  close(done: () => void): void {
    if (this.#server.listening) this.#server.close(() => done());
    else done();
  }

  #plainServer(): Server {
    return createServer((socket) => {
      this.#strangers.add(socket);
      const host = (socket.remoteAddress ?? '').replace(/^::ffff:/u, '');
      this.#welcome(socket, { ...nothingProven, isLocal: isLoopback({ host, port: 0 }) });
    });
  }

  #tlsServer(): Server {
    const credentials = this.#station.credentials!;
    const handshakeTimeout = this.#station.limits.handshakeMs;
    const server: TlsServer = createTlsServer(
      { ...credentials.listenOptions(), handshakeTimeout },
      (socket) => this.#welcome(socket, credentials.proofOf(socket)),
    );
    let { edition } = credentials;
    // Runs before the TLS server's own listener, so this connection gets renewed certificates.
    server.prependListener('connection', (socket) => {
      socket.on('error', () => {});
      this.#station.keep(socket);
      this.#strangers.add(socket);
      credentials.renew();
      if (credentials.edition === edition) return;
      edition = credentials.edition;
      server.setSecureContext(credentials.listenOptions());
    });
    server.on('tlsClientError', (error, socket: TLSSocket) => {
      const from = socket.remoteAddress ?? 'an unknown address';
      this.#station.refusals.add(from, connectionError(error));
      socket.destroy();
    });
    return server;
  }

  #welcome(socket: Socket, proof: Proof): void {
    const { messageBytesMax } = this.#station.limits;
    const connection = new Connection(socket, messageBytesMax);
    this.#station.keep(socket, connection);
    const { remoteHost } = connection;
    const isFull = (hello: Hello) => this.#isFull(hello);
    receive(connection, this.#station, proof, isFull, ({ hello, objection }: Visit) => {
      const { refusals, handshake } = this.#station;
      if (hello !== undefined && objection === undefined)
        return this.#admit(socket, connection, hello);
      // Do not attribute the error to a claimed server id if the certificate is invalid.
      const name = proof.flaw === undefined ? hello?.serverId : undefined;
      const isKnown = name !== undefined && handshake.known.addressesOf(name).length > 0;
      refusals.add(isKnown ? name : remoteHost, objection!);
    });
  }

  #admit(socket: Socket, connection: Connection, { kind, serverId }: Hello): void {
    if (kind !== 'client') connection.peer = serverId;
    this.#strangers.remove(socket);
    this.#open[kind]++;
    socket.once('close', () => this.#open[kind]--);
    this.#visitors[kind](connection, serverId);
  }

  /** Raft connections are not limited, since a server's new connection replaces its old one. */
  #isFull({ kind }: Hello): string | undefined {
    if (kind === 'raft') return undefined;
    const { connectionsMax } = this.#station.limits[kind];
    return this.#open[kind] < connectionsMax
      ? undefined
      : `${connectionsMax} ${kind} connections are open, which is the limit; try another server`;
  }

  #complain(reason: string): void {
    this.#station.refusals.add('the listener', reason);
  }
}
