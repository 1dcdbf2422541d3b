/** The authenticated identity of a peer: the names that its TLS certificate proves, if any. */
import type { ServerId } from '../../machines/state/entry.js';
import { quoted } from '../basics/sanitizeText.js';

/** What the connection itself proves about a peer, as opposed to what the peer claims. */
export interface PeerIdentity {
  /** The peer certificate's URIs. Empty unless the server CA signed it; undefined without TLS. */
  readonly names: ReadonlySet<string> | undefined;
  /** Why the certificate is invalid. Undefined if it is valid or if TLS is not used. */
  readonly certificateError: string | undefined;
  /** Whether the peer's certificate is valid as a client certificate. */
  readonly isClient: boolean;
  /** Whether the peer has proved the shared secret, on a connection without TLS. */
  readonly hasProof?: boolean;
}

/** The identity of a peer without TLS, unless it proves the shared secret. */
export const plainTextIdentity: PeerIdentity = {
  names: undefined,
  certificateError: undefined,
  isClient: false,
};

/** Returns the URI that identifies a server among a certificate's subject alternative names. */
export function certificateName(clusterId: string, serverId: ServerId): string {
  return `raftchart://${encodeURIComponent(clusterId)}/${encodeURIComponent(serverId)}`;
}

/**
 * Whether `names` includes the given server, or any server of the cluster if `serverId` is empty. A
 * certificate for the cluster `main` is also valid for its groups, such as `main/2`.
 */
export function isCertified(
  names: ReadonlySet<string>,
  clusterId: string,
  serverId: ServerId,
): boolean {
  const parentClusterId = clusterId.replace(/\/\d+$/u, '');
  const acceptedNames = [clusterId, parentClusterId].map((cluster) =>
    certificateName(cluster, serverId),
  );
  if (serverId !== '') return acceptedNames.some((name) => names.has(name));
  return [...names].some((name) => acceptedNames.some((prefix) => name.startsWith(prefix)));
}

/** Checks that the peer's certificate is for `serverId`. Returns a rejection reason, if any. */
export function validateServerIdentity(
  { names, certificateError }: PeerIdentity,
  clusterId: string,
  serverId: ServerId,
): string | undefined {
  if (names === undefined) return undefined;
  const server = quoted(serverId);
  const name = certificateName(clusterId, serverId);
  if (isCertified(names, clusterId, serverId)) return undefined;
  if (certificateError !== undefined)
    return `${server} is not verified: ${certificateError}; it needs a certificate for ${name}`;
  const presentedNames = names.size === 0 ? 'no server' : [...names].map(quoted).join(', ');
  return `${server} comes with a certificate for ${presentedNames}; it needs one for ${name}`;
}
