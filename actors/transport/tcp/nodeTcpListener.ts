/** A TCP transport's listening socket: accepts and limits connections, and runs handshakes. */
import { createServer, type Server, type Socket } from 'node:net';
import {
  createServer as createTlsServer,
  type TLSSocket,
  type Server as TlsServer,
} from 'node:tls';
import type { ServerId } from '../../../machines/state/entry.js';
import { type Address, isLoopback } from '../address.js';
import type { ConnectionKind, Hello } from '../handshakeFormat.js';
import { type PeerIdentity, plainTextIdentity } from '../peerIdentity.js';
import { hostResolver } from './nodeHostResolver.js';
import { TcpConnection } from './nodeTcpConnection.js';
import type { TcpContext } from './nodeTcpContext.js';
import {
  describeSocketError,
  isPortCheck,
  listenError,
  loopbackNameMessage,
} from './nodeTcpError.js';
import { runListenerHandshake } from './nodeTcpHandshake.js';

/** The handlers of accepted connections, by connection kind. */
export type ConnectionAcceptors = Readonly<
  Record<ConnectionKind, (connection: TcpConnection, from: ServerId) => void>
>;

const admittedWithoutProof =
  'it has not proved the secret; until all servers do, any host that reaches this port can act ' +
  'as a server';

/** Accepts connections, and passes on those whose handshake succeeds. */
export class TcpListener {
  /** How many connections failed their handshake, or exceeded a limit. */
  rejectedCount = 0;
  readonly #context: TcpContext;
  readonly #acceptors: ConnectionAcceptors;
  readonly #server: Server;
  readonly #unauthenticatedSockets: UnauthenticatedSockets;
  readonly #openCounts: Record<ConnectionKind | 'witness', number> = {
    raft: 0,
    forward: 0,
    client: 0,
    witness: 0,
  };

  constructor(context: TcpContext, acceptors: ConnectionAcceptors) {
    this.#context = context;
    this.#acceptors = acceptors;
    const { strangersMax } = context.limits;
    this.#unauthenticatedSockets = new UnauthenticatedSockets(strangersMax, () =>
      this.#reportError(
        `${strangersMax} connections have not finished their handshake; closing the oldest`,
      ),
    );
    this.#server =
      context.credentials === undefined ? this.#createPlainServer() : this.#createTlsServer();
  }

  /** Starts listening, and calls back once. `peers` is used only to warn of a loopback address. */
  open(
    address: Address,
    peers: readonly Address[],
    done: (error: Error | undefined) => void,
  ): void {
    const server = this.#server;
    const onListenError = (error: NodeJS.ErrnoException) => done(listenError(error, address));
    server.once('error', onListenError);
    hostResolver.resolve(address.host, (resolution) => {
      if (!Array.isArray(resolution)) return onListenError(resolution);
      // Avoid link-local IPv6 addresses, which cannot be bound without naming their network
      // interface.
      const bindableAddress = resolution.find(
        (candidate) => !/^fe[89ab].:/iu.test(candidate.address),
      );
      const boundAddress = {
        host: (bindableAddress ?? resolution[0]!).address,
        port: address.port,
      };
      // Without `exclusive`, `node:cluster` would divide the connections among its workers.
      server.listen({ ...boundAddress, exclusive: true }, () => {
        server.off('error', onListenError);
        server.on('error', (error) => this.#reportError(error.message));
        if (isLoopback(boundAddress) && !isLoopback(address))
          this.#warnOfLoopback(address, boundAddress, peers);
        done(undefined);
      });
    });
  }

  /** Stops listening, and calls back once all accepted sockets are closed. */
  close(done: () => void): void {
    if (this.#server.listening) this.#server.close(() => done());
    else done();
  }

  /** Warns if the host name resolves to loopback while a peer is on another machine. */
  #warnOfLoopback(address: Address, boundAddress: Address, peers: readonly Address[]): void {
    const warn = (): void => this.#reportError(loopbackNameMessage(address, boundAddress));
    if (peers.length === 0) warn();
    for (const { host, port } of peers) {
      hostResolver.resolve(host, (resolution) => {
        if (!Array.isArray(resolution) || !isLoopback({ host: resolution[0]!.address, port }))
          warn();
      });
    }
  }

  #createPlainServer(): Server {
    return createServer((socket) => {
      this.#unauthenticatedSockets.add(socket);
      this.#startHandshake(socket, plainTextIdentity);
    });
  }

  #createTlsServer(): Server {
    const credentials = this.#context.credentials!;
    const handshakeTimeout = this.#context.limits.handshakeMs;
    const server: TlsServer = createTlsServer(
      { ...credentials.listenOptions(), handshakeTimeout },
      (socket) => this.#startHandshake(socket, credentials.identify(socket)),
    );
    credentials.renewOnConnection(server, () => credentials.listenOptions());
    server.prependListener('connection', (socket) => {
      socket.on('error', () => {});
      this.#context.trackSocket(socket);
      this.#unauthenticatedSockets.add(socket);
    });
    server.on('tlsClientError', (error, socket: TLSSocket) => {
      if (!isPortCheck(socket, error)) {
        this.rejectedCount++;
        const from = socket.remoteAddress ?? 'an unknown address';
        this.#context.errorReporter.add(from, describeSocketError(error));
      }
      socket.destroy();
    });
    return server;
  }

  #startHandshake(socket: Socket, peerIdentity: PeerIdentity): void {
    const context = this.#context;
    const connection = new TcpConnection(socket, context.limits.messageBytesMax);
    context.trackSocket(socket, connection);
    const { remoteHost } = connection;
    const checkCapacity = (hello: Hello) => this.#checkCapacity(hello);
    runListenerHandshake(connection, context, peerIdentity, checkCapacity, (hello, rejection) => {
      const { errorReporter, handshake } = context;
      if (hello !== undefined && rejection === undefined)
        return this.#admit(socket, connection, hello);
      if (isPortCheck(socket)) return;
      this.rejectedCount++;
      // Do not attribute the error to a claimed server id if the certificate is invalid.
      const claimedId = peerIdentity.certificateError === undefined ? hello?.serverId : undefined;
      const isKnown =
        claimedId !== undefined && handshake.knownServers.addressesOf(claimedId).length > 0;
      errorReporter.add(isKnown ? claimedId : remoteHost, rejection!);
    });
  }

  #admit(socket: Socket, connection: TcpConnection, { kind, serverId }: Hello): void {
    if (kind !== 'client') connection.peer = serverId;
    this.#unauthenticatedSockets.remove(socket);
    this.#openCounts[kind]++;
    let countedAs: ConnectionKind | 'witness' = kind;
    socket.once('close', () => this.#openCounts[countedAs]--);
    // A client works without a witness, so such connections must not keep other clients out.
    connection.onWitnessPoll = () => {
      if (countedAs !== 'client') return;
      countedAs = 'witness';
      this.#openCounts.client--;
      if (++this.#openCounts.witness > this.#context.limits.client.connectionsMax)
        connection.close('too many clients use this server as a witness');
    };
    this.#acceptors[kind](connection, serverId);
    if (kind === 'raft' && connection.lacksProof && this.#context.secrets.length > 0)
      this.#context.errorReporter.add(serverId, admittedWithoutProof);
  }

  /** Returns an error if too many connections of this kind are open. Kind `raft` has no limit. */
  #checkCapacity({ kind }: Hello): string | undefined {
    if (kind === 'raft') return undefined;
    const { connectionsMax } = this.#context.limits[kind];
    return this.#openCounts[kind] < connectionsMax
      ? undefined
      : `${connectionsMax} ${kind} connections are open, which is the limit; try another server`;
  }

  #reportError(reason: string): void {
    this.#context.errorReporter.add('the listener', reason);
  }
}

/**
 * The sockets that are still in their handshake. At the limit, the oldest is closed, so that slow
 * connections cannot lock out real servers.
 */
class UnauthenticatedSockets {
  readonly #countMax: number;
  readonly #onEvict: () => void;
  /**
   * The sockets, oldest first. The key is the remote address and port, because one TLS connection
   * has two socket objects.
   */
  readonly #sockets = new Map<string, Socket>();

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

  remove(socket: Socket): void {
    this.#sockets.delete(socketKey(socket));
  }
}

function socketKey({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
