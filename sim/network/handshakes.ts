/** Simulates the transport handshake, which admits or rejects peers and notifies removed ones. */
import type { Newcomer, TransportOptions } from '../../actors/transport/transport.js';
import { membersLevel } from '../../machines/change.js';
import type { ServerId } from '../../machines/entry.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { ActiveFaults } from './activeFaults.js';
import type { Endpoint } from './endpoint.js';
import { PeerVerifier, type StoreIds } from './peerIdentity.js';

/** One-way latency of a handshake message, in ms. */
const latencyMs = 1;

export interface HandshakesOptions {
  readonly clock: VirtualClock;
  readonly activeFaults: ActiveFaults;
  readonly ids: readonly ServerId[];
  readonly endpoints: readonly (Endpoint | undefined)[];
}

export class Handshakes {
  /** Whether servers learn and persist store ids from handshakes, instead of sharing one table. */
  areTold = false;
  readonly #options: HandshakesOptions;
  readonly #stores: StoreIds = new Map();

  constructor(options: HandshakesOptions) {
    this.#options = options;
  }

  /** Performs a handshake between a newly opened process and every reachable peer. */
  dialAll(from: number): void {
    if (!this.areTold) return;
    const { clock, activeFaults, ids, endpoints } = this.#options;
    const local = endpoints[from]!;
    clock.schedule(2 * latencyMs, () => {
      for (const [to, remote] of endpoints.entries()) {
        if (to === from || !local.isOpen || !remote?.isOpen) continue;
        if (activeFaults.stops(from, to) || activeFaults.stops(to, from)) continue;
        if (!this.accepts(from, to) || !this.accepts(to, from)) continue;
        local.hands!.meet(ids[to]!, remote.hands!.storeId);
        remote.hands!.meet(ids[from]!, local.hands!.storeId);
      }
    });
  }

  /** Creates the peer checks for a process that is opening its transport. */
  handsOf(endpoint: Endpoint, options: TransportOptions): PeerVerifier {
    if (!this.areTold) return new PeerVerifier(options, this.#stores);
    const knownStores = new Map(Object.entries(options.knownStores));
    return new PeerVerifier(options, knownStores, (serverId, storeId) => {
      const notice = { type: 'metStore', serverId, storeId } as const;
      endpoint.hear(() => endpoint.notices$.next(notice));
    });
  }

  /** Whether server `from` would talk to the current store of `to`. True if `to` has not opened. */
  accepts(from: number, to: number): boolean {
    const { ids, endpoints } = this.#options;
    const remote = endpoints[to]?.hands;
    return remote === undefined || endpoints[from]!.hands!.accepts(ids[to]!, remote.storeId);
  }

  /** Whether server `to` admits `from` with this store id. Notifies a removed sender. */
  admits(to: number, from: number, storeId: string): boolean {
    const { ids, endpoints } = this.#options;
    const verifier = endpoints[to]!.hands!;
    const isAccepted = verifier.accepts(ids[from]!, storeId);
    if (isAccepted) verifier.meet(ids[from]!, storeId);
    else if (verifier.knowsRemoved(ids[from]!)) this.#notifyRemoved(from, to);
    return isAccepted;
  }

  /** Performs one handshake with a server that is about to be added. */
  meet(from: number, to: number, done: (error?: Error, newcomer?: Newcomer) => void): void {
    const { clock, activeFaults, endpoints } = this.#options;
    const local = endpoints[from]!;
    clock.schedule(2 * latencyMs, () => {
      const remote = endpoints[to];
      const isCut = activeFaults.stops(from, to) || activeFaults.stops(to, from);
      if (!local.isOpen) return;
      local.hear(() => {
        if (isCut || !remote?.isOpen) return done(new Error('it does not answer'));
        done(undefined, { storeId: remote.hands!.storeId, featureLevel: membersLevel });
      });
    });
  }

  #notifyRemoved(removed: number, notifier: number): void {
    const { clock, activeFaults, ids, endpoints } = this.#options;
    const endpoint = endpoints[removed];
    clock.schedule(latencyMs, () => {
      if (endpoint?.isOpen !== true || activeFaults.stops(notifier, removed)) return;
      endpoint.hear(() => endpoint.notices$.next({ type: 'removed', peer: ids[notifier]! }));
    });
  }
}
