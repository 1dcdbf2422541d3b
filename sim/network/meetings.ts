/**
 * Simulates the transport handshake: which peers are admitted, and what rejected peers are told.
 */
import type { Newcomer, TransportOptions } from '../../actors/transport/transport.js';
import { membersLevel } from '../../machines/change.js';
import type { ServerId } from '../../machines/entry.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Weather } from './activeFaults.js';
import type { Endpoint } from './endpoint.js';
import { Hands, type Stores } from './peerIdentity.js';

/** One-way latency of a handshake message, in ms. */
const latencyMs = 1;

export interface MeetingsOptions {
  readonly clock: VirtualClock;
  readonly weather: Weather;
  readonly ids: readonly ServerId[];
  /** The current endpoint of each server. */
  readonly endpoints: readonly (Endpoint | undefined)[];
}

export class Meetings {
  /**
   * Whether handshakes report new store ids to the servers, which persist them. If false, all
   * servers share one table of store ids.
   */
  areTold = false;
  readonly #options: MeetingsOptions;
  readonly #stores: Stores = new Map();

  constructor(options: MeetingsOptions) {
    this.#options = options;
  }

  /** Performs a handshake between a newly opened process and every reachable peer. */
  dialAll(from: number): void {
    if (!this.areTold) return;
    const { clock, weather, ids, endpoints } = this.#options;
    const here = endpoints[from]!;
    clock.schedule(2 * latencyMs, () => {
      for (const [to, there] of endpoints.entries()) {
        if (to === from || !here.isOpen || !there?.isOpen) continue;
        if (weather.stops(from, to) || weather.stops(to, from)) continue;
        if (!this.accepts(from, to) || !this.accepts(to, from)) continue;
        here.hands!.meet(ids[to]!, there.hands!.storeId);
        there.hands!.meet(ids[from]!, here.hands!.storeId);
      }
    });
  }

  /** Creates the peer checks for a process that is opening its transport. */
  handsOf(endpoint: Endpoint, options: TransportOptions): Hands {
    if (!this.areTold) return new Hands(options, this.#stores);
    const known = new Map(Object.entries(options.knownStores));
    return new Hands(options, known, (serverId, storeId) => {
      const notice = { type: 'metStore', serverId, storeId } as const;
      endpoint.hear(() => endpoint.notices$.next(notice));
    });
  }

  /** Whether server `from` would talk to the current store of `to`. True if `to` has not opened. */
  accepts(from: number, to: number): boolean {
    const { ids, endpoints } = this.#options;
    const there = endpoints[to]?.hands;
    return there === undefined || endpoints[from]!.hands!.accepts(ids[to]!, there.storeId);
  }

  /**
   * Whether server `to` admits a message from `from` with this store id. Notifies a removed sender.
   */
  admits(to: number, from: number, storeId: string): boolean {
    const { ids, endpoints } = this.#options;
    const hands = endpoints[to]!.hands!;
    const isAccepted = hands.accepts(ids[from]!, storeId);
    if (isAccepted) hands.meet(ids[from]!, storeId);
    else if (hands.knowsRemoved(ids[from]!)) this.#tellRemoved(from, to);
    return isAccepted;
  }

  /** Performs one handshake with a server that is about to be added. */
  meet(from: number, to: number, done: (error?: Error, newcomer?: Newcomer) => void): void {
    const { clock, weather, endpoints } = this.#options;
    const here = endpoints[from]!;
    clock.schedule(2 * latencyMs, () => {
      const there = endpoints[to];
      const isCut = weather.stops(from, to) || weather.stops(to, from);
      if (!here.isOpen) return;
      here.hear(() => {
        if (isCut || !there?.isOpen) return done(new Error('it does not answer'));
        done(undefined, { storeId: there.hands!.storeId, featureLevel: membersLevel });
      });
    });
  }

  #tellRemoved(whom: number, by: number): void {
    const { clock, weather, ids, endpoints } = this.#options;
    const refused = endpoints[whom];
    clock.schedule(latencyMs, () => {
      if (refused?.isOpen !== true || weather.stops(by, whom)) return;
      refused.hear(() => refused.notices$.next({ type: 'removed', peer: ids[by]! }));
    });
  }
}
