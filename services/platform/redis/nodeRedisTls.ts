/** TLS for the Redis port. Certificates are loaded, checked and renewed as for the native port. */
import { constants } from 'node:crypto';
import type { ServerOpts, Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { isPortCheck } from '../../../actors/transport/tcp/nodeTcpError.js';
import {
  ReloadingTls,
  type TlsRules,
  validateKeyPair,
} from '../../../actors/transport/tcp/nodeTls.js';
import { describePart, findDefects } from '../../../actors/transport/tcp/nodeTlsFiles.js';
import type { ClientsName, ListenerHandlers, RedisTlsSource } from './platform.js';

const handshakeTimeoutMs = 10_000;
/** The maximum number of unfinished TLS handshakes. Beyond it, the oldest connection is closed. */
const handshakesMax = 4_096;
const serverAuthUsage = '1.3.6.1.5.5.7.3.1';

/** Loads the certificates. Throws an error that names the unusable file and the cause. */
export function loadRedisTls(
  source: RedisTlsSource,
  onError: (message: string) => void,
  clientsName: ClientsName = 'Redis clients',
): ReloadingTls {
  const rules: TlsRules = {
    name: `TLS for ${clientsName}`,
    needsCa: false,
    defectsOf: (material) => findDefects(material, false),
  };
  const tls = new ReloadingTls(source, onError, rules);
  const needsClientCertificate = tls.material.clientCas !== undefined;
  const error = tls.setValidator((material) => {
    const { options, chain, clientCas } = material;
    if (options.cert === undefined || options.key === undefined)
      return 'it needs both cert and key';
    if (needsClientCertificate !== (clientCas !== undefined))
      return 'adding or removing the client CA needs a restart';
    if ((chain[0]?.keyUsage as readonly string[] | undefined)?.includes(serverAuthUsage) === false)
      return `${describePart(options, 'cert')} needs the extended key usage serverAuth`;
    return validateKeyPair(material);
  });
  if (error !== undefined) throw new Error(`${rules.name} cannot be used: ${error}`);
  return tls;
}

/** Creates a TLS server, which hands over each socket once its handshake has succeeded. */
export function createRedisTlsServer(
  tls: ReloadingTls,
  socketOptions: ServerOpts,
  onSocket: (socket: Socket) => void,
  onFailedHandshake: ListenerHandlers['onFailedHandshake'],
): { readonly server: Server; readonly closeHandshakes: () => void } {
  const contextOptions = () => {
    const { cert, key, clientCa: ca } = tls.material.options;
    // Disable session tickets if client certificates are required: resumption would skip the check.
    const secureOptions = ca === undefined ? 0 : constants.SSL_OP_NO_TICKET;
    return { cert, key, ca, secureOptions, minVersion: 'TLSv1.2' } as const;
  };
  const requestCert = tls.material.clientCas !== undefined;
  const handshakes = new Map<string, Socket>();
  const server = createServer({
    ...socketOptions,
    ...contextOptions(),
    handshakeTimeout: handshakeTimeoutMs,
    // A client that closes its side during the handshake is gone.
    allowHalfOpen: false,
    requestCert,
    // Reject unauthorized clients in the listener below instead, so that the reason is logged.
    rejectUnauthorized: false,
  });
  server.on('secureConnection', (socket) => {
    handshakes.delete(endpointsOf(socket));
    socket.allowHalfOpen = socketOptions.allowHalfOpen === true;
    if (!requestCert || socket.authorized) return onSocket(socket);
    const reason =
      socket.getPeerX509Certificate() === undefined
        ? 'it shows no certificate'
        : `its certificate is not accepted (${String(socket.authorizationError)})`;
    onFailedHandshake(socket.remoteAddress, reason);
    socket.on('error', () => {});
    socket.end(`-ERR the client is refused: ${reason}\r\n`, () => socket.destroy());
  });
  tls.renewOnConnection(server, contextOptions);
  server.on('connection', (socket: Socket) => {
    const endpoints = endpointsOf(socket);
    handshakes.set(endpoints, socket);
    socket.on('error', () => {});
    socket.on('close', () => handshakes.get(endpoints) === socket && handshakes.delete(endpoints));
    if (handshakes.size <= handshakesMax) return;
    const [oldestEndpoints, oldest] = handshakes.entries().next().value!;
    handshakes.delete(oldestEndpoints);
    oldest.destroy();
  });
  server.on('tlsClientError', (error: NodeJS.ErrnoException, socket: TLSSocket) => {
    const { code = '', message } = error;
    // Ignore resets too: a load balancer's check may begin a handshake before it disconnects.
    const isReset = code === 'ECONNRESET' && !socket.readableEnded;
    if (!isReset && !isPortCheck(socket, error))
      onFailedHandshake(socket.remoteAddress, describeFailure(code, message));
    socket.destroy();
  });
  return { server, closeHandshakes: () => handshakes.forEach((socket) => socket.destroy()) };
}

const endpointsOf = (socket: Socket): string =>
  `${socket.remoteAddress}:${socket.remotePort} ${socket.localAddress}`;

function describeFailure(code: string, message: string): string {
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH|HTTP_REQUEST/u.test(code))
    return 'it does not use TLS; connect with rediss:// or --tls';
  if (/ALERT_UNKNOWN_CA|ALERT_BAD_CERT|ALERT_CERT/u.test(code))
    return `it does not accept this server's certificate (${code})`;
  if (code === 'ECONNRESET') return "it disconnects, and may not trust this server's certificate";
  return code || message;
}
