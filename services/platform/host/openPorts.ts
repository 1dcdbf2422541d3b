/** Refuses a server whose secrets protect some of its ports, while another gives the data away. */
import type { HostOptions, KvServerOptions } from './serverOptions.js';

type Credentials = Pick<
  HostOptions,
  'password' | 'acl' | 'noPasswordBeyondLoopback' | 'tls' | 'clientToken'
> &
  Pick<KvServerOptions, 'redisTls'>;

export interface Ports {
  /** The name of the port for commands, or undefined if the server has none. */
  readonly commandPort: 'Redis port' | 'admin port' | undefined;
  /** The tokens of the console, if the server has one. */
  readonly liveView?: { readonly token?: string; readonly adminToken?: string } | undefined;
}

/** Throws a RangeError if the server has a secret, but also a port that demands none. */
export function assertNoOpenPort(credentials: Credentials, ports: Ports): void {
  const { password, acl, noPasswordBeyondLoopback, tls, clientToken, redisTls } = credentials;
  if (password) return;
  const { token, adminToken } = ports.liveView ?? {};
  const { clientCa } = (typeof redisTls === 'function' ? redisTls() : redisTls) ?? {};
  const isRaftPortClosed = tls !== undefined || clientToken !== undefined;
  const isCommandPortClosed = acl !== undefined || clientCa !== undefined;
  if (!isRaftPortClosed && !isCommandPortClosed && !token && !adminToken) return;
  const openPorts = [
    isRaftPortClosed ? [] : 'Raft port',
    isCommandPortClosed || noPasswordBeyondLoopback ? [] : (ports.commandPort ?? []),
    ports.liveView === undefined || token ? [] : 'console',
  ].flat();
  if (openPorts.length === 0) return;
  // A password is that of the user `default`, who has all rights unless the ACL limits them.
  const remedy =
    acl === undefined
      ? 'set a password, which closes every port, or give each port a credential of its own'
      : 'give the Raft port --client-token-file or certificates, and the console --http-token';
  throw new RangeError(
    `this server has a secret, but its ${openPorts.join(' and its ')} would demand none; ${remedy}`,
  );
}
