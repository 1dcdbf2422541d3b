/**
 * A native client's side of the handshake. It accepts any server of its cluster. With TLS, it sends
 * its token only after the server's certificate has been verified.
 */
import {
  type DialerHandshake,
  selfDescription,
  validateAcceptance,
  wireVersions,
} from './handshake.js';
import type { HandshakeReply, Hello } from './handshakeFormat.js';
import {
  certificateName,
  isCertified,
  type PeerIdentity,
  validateServerIdentity,
} from './handshakeProof.js';

/** The handshake of one client connection. */
export class ClientHandshake implements DialerHandshake {
  readonly #clusterId: string;
  readonly #token: string;
  featureLevel: number | undefined;

  /** `token` is empty if the client has none. */
  constructor(clusterId: string, token: string) {
    this.#clusterId = clusterId;
    this.#token = token;
  }

  hello(): Hello {
    return {
      lowestVersion: wireVersions.lowest,
      highestVersion: wireVersions.highest,
      kind: 'client',
      clusterId: this.#clusterId,
      serverId: '',
      storeId: '',
      receiverId: '',
      ...selfDescription,
      token: this.#token,
      founding: '',
      address: '',
      configurationIndex: 0,
      wallMs: 0,
    };
  }

  validatePeerIdentity({ names }: PeerIdentity): string | undefined {
    if (names === undefined || isCertified(names, this.#clusterId, '')) return undefined;
    const namePrefix = certificateName(this.#clusterId, '');
    return `its certificate is for no server of this cluster: it needs the name ${namePrefix}<id>`;
  }

  validateReply(reply: HandshakeReply, peerIdentity: PeerIdentity): string | undefined {
    const reason = validateAcceptance(reply);
    if (reason !== undefined || reply.type === 'refused') return reason;
    this.featureLevel = reply.featureLevel;
    return validateServerIdentity(peerIdentity, this.#clusterId, reply.serverId);
  }
}
