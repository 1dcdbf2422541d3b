/** Opens an outgoing connection, with or without TLS, and determines the peer's identity. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Address } from '../address.js';
import { type PeerIdentity, plainTextIdentity } from '../peerIdentity.js';
import { lookup } from './nodeHostResolver.js';
import { TcpConnection } from './nodeTcpConnection.js';
import type { TlsCredentials } from './nodeTls.js';

/** An outgoing connection that is being established. */
export interface OutgoingConnection {
  readonly socket: Socket;
  readonly connection: TcpConnection;
  /** Calls back once the peer's identity is known. Never calls back if the TLS handshake fails. */
  readonly whenIdentified: (onIdentified: (peerIdentity: PeerIdentity) => void) => void;
  /** The secrets that the handshake proves in a challenge. Default: none. */
  readonly secrets?: readonly string[];
  /** Connects again, to send a client's token to a release that knows no challenge. */
  readonly redial?: (() => void) | undefined;
}

export function plainSocketTo({ host, port }: Address): Socket {
  return connect({ host, port, lookup });
}

/** Dials `address`, with TLS if `credentials` are given. */
export function dial(
  { host, port }: Address,
  credentials: TlsCredentials | undefined,
  messageBytesMax: number,
): OutgoingConnection {
  if (credentials === undefined) {
    const socket = plainSocketTo({ host, port });
    const connection = new TcpConnection(socket, messageBytesMax);
    // The socket buffers writes until it is connected.
    return {
      socket,
      connection,
      whenIdentified: (onIdentified) => onIdentified(plainTextIdentity),
    };
  }
  const socket = connectTls({ host, port, lookup, ...credentials.dialOptions() });
  const connection = new TcpConnection(socket, messageBytesMax);
  return {
    socket,
    connection,
    whenIdentified: (onIdentified) =>
      void socket.once('secureConnect', () => {
        if (!connection.isEnded) onIdentified(credentials.identify(socket));
      }),
  };
}
