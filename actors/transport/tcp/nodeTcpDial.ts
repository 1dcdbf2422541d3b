/** Opens an outgoing connection, with or without TLS, and determines the peer's identity. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Address } from '../address.js';
import { nothingProven, type Proof } from '../handshakeProof.js';
import { Connection } from './nodeTcpConnection.js';
import type { TlsCredentials } from './nodeTls.js';

/** An outgoing connection that is being established. */
export interface Dialed {
  readonly socket: Socket;
  readonly connection: Connection;
  /** Calls back once the peer's identity is known. Never calls back if the TLS handshake fails. */
  readonly whenProven: (proven: (proof: Proof) => void) => void;
}

/** Dials `address`, with TLS if `credentials` are given. */
export function dial(
  { host, port }: Address,
  credentials: TlsCredentials | undefined,
  messageBytesMax: number,
): Dialed {
  if (credentials === undefined) {
    const socket = connect({ host, port });
    const connection = new Connection(socket, messageBytesMax);
    // The socket buffers writes until it is connected.
    return { socket, connection, whenProven: (proven) => proven(nothingProven) };
  }
  const socket = connectTls({ host, port, ...credentials.dialOptions() });
  const connection = new Connection(socket, messageBytesMax);
  return {
    socket,
    connection,
    whenProven: (proven) =>
      void socket.once('secureConnect', () => {
        if (!connection.isEnded) proven(credentials.proofOf(socket));
      }),
  };
}
