/**
 * A native client's side of the handshake. It accepts any server of its cluster. With TLS, it sends
 * its token only after the server's certificate has been verified.
 */
import {
  type Introduction,
  objectionToVerdict,
  selfDescription,
  wireVersions,
} from './handshake.js';
import type { Hello, Reply } from './handshakeFormat.js';
import { certificateName, isCertified, objectionToServer, type Proof } from './handshakeProof.js';

/** The handshake of one client connection. */
export class HandshakeClient implements Introduction {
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

  objectionToProof({ names }: Proof): string | undefined {
    if (names === undefined || isCertified(names, this.#clusterId, '')) return undefined;
    const anyServer = certificateName(this.#clusterId, '');
    return `its certificate is for no server of this cluster: it needs the name ${anyServer}<id>`;
  }

  objectionToReply(reply: Reply, proof: Proof): string | undefined {
    const refusal = objectionToVerdict(reply);
    if (refusal !== undefined || reply.type === 'refused') return refusal;
    this.featureLevel = reply.featureLevel;
    return objectionToServer(proof, this.#clusterId, reply.serverId);
  }
}
