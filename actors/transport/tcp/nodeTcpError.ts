/** Translates listen errors and TLS errors into messages that say how to fix the problem. */
import type { Socket } from 'node:net';
import type { Address } from '../address.js';

/** Wraps a listen error in an error that says how to fix the problem. The `code` is kept. */
export function listenError(error: NodeJS.ErrnoException, { host, port }: Address): Error {
  return Object.assign(new Error(explainListenError(error, host, port)), { code: error.code });
}

/** Explains that the host name of `address` resolved to the loopback address `bound`. */
export function loopbackNameMessage({ host, port }: Address, bound: Address): string {
  return (
    `${host} resolves to the loopback address ${bound.host} here, so other machines cannot ` +
    `connect; correct ${host} in /etc/hosts, or give --listen 0.0.0.0:${port}`
  );
}

/** Explains a TLS or DNS error. For other errors, returns the code or else the message. */
export function describeSocketError({ code = '', message }: NodeJS.ErrnoException): string {
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH|HTTP_REQUEST|UNSUPPORTED_PROTOCOL/u.test(code))
    return `it does not speak TLS 1.3, which this side requires: give it tls too (${code})`;
  if (/ALERT_UNKNOWN_CA|ALERT_BAD_CERT|ALERT_CERT/u.test(code))
    return `it does not accept our certificate (${code})`;
  if (/CERT|SIGNATURE|ISSUER/u.test(code))
    return `its certificate is not accepted here (${code}): expired, or our ca did not sign it`;
  if (code === 'EAI_AGAIN') return `DNS does not answer for its name (${code})`;
  return code === '' ? message : code;
}

function explainListenError(error: NodeJS.ErrnoException, host: string, port: number): string {
  const location = `port ${port} on ${host}`;
  switch (error.code) {
    case 'EADDRINUSE':
      return `${location} is already in use; free it or choose another with --listen`;
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return `${host} is not an address of this machine; choose one that is with --listen`;
    case 'EACCES':
      return `${location} may not be opened by this user; choose one above 1023 with --listen`;
    default:
      return `cannot listen on ${location}: ${error.message}`;
  }
}

/**
 * Whether the peer has disconnected without sending a byte, like a load balancer's port check.
 * A TLS socket counts only decrypted bytes, so this reads the count of the TCP socket below it.
 */
export function isPortCheck(socket: Socket, error = socket.errored): boolean {
  const { _parent: tcpSocket } = socket as Socket & { readonly _parent?: Socket | null };
  const isReset = (error as NodeJS.ErrnoException | null)?.code === 'ECONNRESET';
  return (tcpSocket ?? socket).bytesRead === 0 && (socket.readableEnded || isReset);
}
