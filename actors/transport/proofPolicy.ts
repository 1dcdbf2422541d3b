/**
 * Decides whether a server without TLS admits a peer that has not proved their shared secret.
 *
 * A running group gets the secret, or a release that can prove it, one server at a time. So a
 * server admits such peers until every other member has proved the secret and announced the
 * capability `peerProofs`. From then on it demands the proof of every peer, whichever release the
 * peer claims to run. The server stores that decision, and revokes it only if it starts without a
 * secret. A new server has no such history, and demands the proof at once.
 *
 * A server that holds a lower feature level makes no decision, because its peers may be downgraded.
 */
import type { ServerId } from '../../machines/state/entry.js';
import { ownFeatureLevel, supports } from '../capabilities.js';
import type { KnownServers } from './knownServers.js';
import type { TransportOptions } from './transport.js';

/**
 * The pseudo server id under which a store remembers the decision among the known stores. Earlier
 * releases ignore that record, since no server has this id.
 */
export const proofRecordId = '(demands proof of the secret)';

export interface ProofPolicyOptions
  extends Pick<TransportOptions, 'serverId' | 'featureLevel' | 'demandsProof' | 'isNew'> {
  readonly hasSecret: boolean;
  readonly knownServers: Pick<KnownServers, 'servers' | 'isJoining'>;
  /** Called with each decision that differs from the stored one. */
  readonly onChange: (demandsProof: boolean) => void;
}

export class ProofPolicy {
  readonly #options: ProofPolicyOptions;
  /** The peers that proved the secret, and held no lower level, in their latest handshake. */
  readonly #readyIds = new Set<ServerId>();
  #demandsProof: boolean;

  constructor(options: ProofPolicyOptions) {
    this.#options = options;
    this.#demandsProof = options.demandsProof === true;
  }

  admits(hasProof: boolean): boolean {
    this.#decide();
    return hasProof || !this.#demandsProof;
  }

  recordPeer(id: ServerId, hasProof: boolean, featureLevel: number): void {
    if (hasProof && supports(featureLevel, 'peerProofs')) this.#readyIds.add(id);
    else this.#readyIds.delete(id);
    this.#decide();
  }

  #decide(): void {
    const demandsProof = this.#options.hasSecret && (this.#demandsProof || this.#isGroupReady());
    if (demandsProof === this.#demandsProof) return;
    this.#demandsProof = demandsProof;
    this.#options.onChange(demandsProof);
  }

  #isGroupReady(): boolean {
    const { serverId, featureLevel, isNew, knownServers } = this.#options;
    if (!supports(featureLevel?.() ?? ownFeatureLevel, 'peerProofs')) return false;
    if (isNew === true) return true;
    const isReady = (id: ServerId): boolean => id === serverId || this.#readyIds.has(id);
    return !knownServers.isJoining && [...knownServers.servers].every(isReady);
  }
}
