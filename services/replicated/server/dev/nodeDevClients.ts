/** Serves native clients and workers on the HTTP port of a development server. */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import { Subject } from '../../../../actors/observing/rxjsImports.js';
import { BufferRetainer } from '../../../../actors/transport/bufferRetention.js';
import { Handshake } from '../../../../actors/transport/handshake.js';
import type { Hello } from '../../../../actors/transport/handshakeFormat.js';
import { PeerErrorReporter } from '../../../../actors/transport/peerErrorReporter.js';
import { plainTextIdentity } from '../../../../actors/transport/peerIdentity.js';
import { TcpForwardReceiver } from '../../../../actors/transport/tcp/nodeForwardReceiver.js';
import { TcpConnection } from '../../../../actors/transport/tcp/nodeTcpConnection.js';
import { TcpContext } from '../../../../actors/transport/tcp/nodeTcpContext.js';
import { runListenerHandshake } from '../../../../actors/transport/tcp/nodeTcpHandshake.js';
import { tcpLimits } from '../../../../actors/transport/tcp/nodeTcpOptions.js';
import type { Forwarded } from '../../../../actors/transport/transport.js';
import { withCancellation } from '../../../../actors/transport/watchCancellation.js';
import { devIdentity } from './devStore.js';

const ignore = (): void => {};

/** Passes the requests of native clients to `port`. Returns a function that closes all sockets. */
export function acceptNativeClients(http: Server, port: RequestPort): () => void {
  const { id, cluster, servers } = devIdentity;
  const identity = { clusterId: cluster, serverId: id, storeId: id, servers, knownStores: {} };
  const limits = tcpLimits({});
  const context = new TcpContext({
    limits,
    handshake: new Handshake(identity, ignore, () => true),
    errorReporter: new PeerErrorReporter(ignore),
    credentials: undefined,
    secrets: [],
  });
  const options = {
    kind: 'client',
    limits: { ...limits, ...limits.client },
    retainer: new BufferRetainer(),
    requests$: new Subject<Forwarded>(),
    pieces$: new Subject<string>(),
  } as const;
  options.requests$.subscribe((request) =>
    port.request(
      withCancellation(request, (cancel) => request.whenGone(cancel)),
      (response) => request.answer(response),
    ),
  );
  const checkKind = ({ kind }: Hello) =>
    kind === 'client' ? undefined : 'a development server has no peers';
  const serveClient = (socket: Socket): void => {
    // An HTTP server keeps a socket open after the other side has ended it.
    socket.on('end', () => socket.destroy());
    const connection = new TcpConnection(socket, limits.messageBytesMax);
    runListenerHandshake(connection, context, plainTextIdentity, checkKind, (_, rejection) => {
      if (rejection === undefined)
        connection.handler = new TcpForwardReceiver(connection, options, ignore);
    });
  };
  const [serveHttp] = http.listeners('connection') as ((socket: Socket) => void)[];
  http.removeAllListeners('connection').on('connection', (socket: Socket) => {
    const close = () => socket.destroy();
    context.trackSocket(socket.on('error', ignore).on('end', close));
    socket.once('data', (chunk) => {
      socket.off('end', close).pause().unshift(chunk);
      // The fourth byte of a handshake is the kind of its frame. No HTTP request has a zero there.
      if (chunk[3] === 0) serveClient(socket);
      else serveHttp!.call(http, socket);
      socket.resume();
    });
  });
  return () => context.close(ignore);
}
