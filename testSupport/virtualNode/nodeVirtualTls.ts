/**
 * A model of `node:tls` on virtual sockets. Both ends get the real certificate of their peer, and
 * learn whether one of their CAs has signed it. Nothing is encrypted, and there are no chains.
 */
import { X509Certificate } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import net, { type Socket } from 'node:net';
import tls from 'node:tls';

interface Side {
  readonly ca: string | readonly string[];
  readonly cert?: string;
  readonly rejectUnauthorized: boolean;
}

/** Gives a socket the members of a `TLSSocket`. Returns whether its side accepts the peer. */
function secure(socket: Socket, own: Side, peer: Side): boolean {
  const certificate = peer.cert === undefined ? undefined : new X509Certificate(peer.cert);
  const authorized = [own.ca]
    .flat()
    .some((ca) => certificate?.checkIssued(new X509Certificate(ca)));
  Object.assign(socket, {
    authorized,
    authorizationError: authorized ? undefined : 'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
    getPeerX509Certificate: () => certificate,
    isSessionReused: () => false,
  });
  return authorized || !own.rejectUnauthorized;
}

function connect(side: Side & net.NetConnectOpts): Socket {
  return Object.assign(net.connect(side), { side });
}

function createServer(initial: Side, accept: (socket: Socket) => void): net.Server {
  let side = initial;
  const handshake = (socket: Socket): void => {
    const dialer = Reflect.get(socket, 'peer') as Socket & { readonly side?: Side };
    server.emit('connection', socket);
    if (dialer.side && secure(dialer, dialer.side, side) && secure(socket, side, dialer.side)) {
      accept(socket);
      dialer.emit('secureConnect');
      return;
    }
    const error = new Error('the TLS handshake failed');
    dialer.destroy(error);
    server.emit('tlsClientError', error, socket);
  };
  const server = net.createServer((socket) => queueMicrotask(() => handshake(socket)));
  return Object.assign(server, { setSecureContext: (next: Side) => void (side = next) });
}

/** Replaces Node's functions, and returns a function that restores them. */
export function installVirtualTls(): () => void {
  const real = { connect: tls.connect, createServer: tls.createServer };
  const replace = (functions: object): void => {
    Object.assign(tls, functions);
    syncBuiltinESMExports();
  };
  replace({ connect, createServer });
  return () => replace(real);
}
