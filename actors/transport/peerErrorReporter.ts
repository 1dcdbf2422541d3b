/** Deduplicates connection errors, since an unreachable server is redialed every second. */

/** Prefix for a rejection reason that is quoted from the peer. */
export const peerRejectionPrefix = 'it refuses us: ';

const reasonsPerPeerMax = 8;
const peersMax = 256;

export class PeerErrorReporter {
  readonly #report: (peer: string, reason: string) => void;
  readonly #reportedReasons = new Map<string, Set<string>>();

  constructor(report: (peer: string, reason: string) => void) {
    this.#report = report;
  }

  /**
   * Reports `reason` unless it was already reported for `peer` since the last `forget`. A reason
   * quoted from the peer counts as a duplicate of the same local reason. To prevent log flooding,
   * at most 8 reasons are reported per peer. Only the latest 256 peers are tracked.
   */
  add(peer: string, reason: string): void {
    const reasons = this.#reportedReasons.get(peer) ?? new Set();
    const unprefixedReason = reason.startsWith(peerRejectionPrefix)
      ? reason.slice(peerRejectionPrefix.length)
      : reason;
    if (reasons.has(unprefixedReason) || reasons.size >= reasonsPerPeerMax) return;
    reasons.add(unprefixedReason);
    if (reasons.size === 1) this.#trackPeer(peer, reasons);
    this.#report(peer, reason);
  }

  /** Clears a peer's history once it is reachable again, so that its next error is reported. */
  forget(peer: string): void {
    this.#reportedReasons.delete(peer);
  }

  #trackPeer(peer: string, reasons: Set<string>): void {
    if (this.#reportedReasons.size >= peersMax)
      this.#reportedReasons.delete(this.#reportedReasons.keys().next().value!);
    this.#reportedReasons.set(peer, reasons);
  }
}
