/** How servers of a simulated network meet: who is let in, and what those are told who are not. */
import type { Newcomer, TransportOptions } from '../../actors/transport/transport.js';
import { membersLevel } from '../../machines/change.js';
import type { ServerId } from '../../machines/entry.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Weather } from './activeFaults.js';
import type { Endpoint } from './endpoint.js';
import { Hands, type Stores } from './peerIdentity.js';

/** What is said takes this long to arrive. */
const latencyMs = 1;

export interface MeetingsOptions {
  readonly clock: VirtualClock;
  readonly weather: Weather;
  readonly ids: readonly ServerId[];
  /** Where each server is now. */
  readonly endpoints: readonly (Endpoint | undefined)[];
}

export class Meetings {
  /**
   * Whether servers are told whose stores they meet, and keep it on their disks; else all have met
   * each other before the run begins.
   */
  areTold = false;
  readonly #options: MeetingsOptions;
  readonly #stores: Stores = new Map();

  constructor(options: MeetingsOptions) {
    this.#options = options;
  }

  /** A process has opened: it dials all others, so that each knows the store of each. */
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

  /** How a process introduces itself that opens. */
  handsOf(endpoint: Endpoint, options: TransportOptions): Hands {
    if (!this.areTold) return new Hands(options, this.#stores);
    const known = new Map(Object.entries(options.knownStores));
    return new Hands(options, known, (serverId, storeId) => {
      const notice = { type: 'metStore', serverId, storeId } as const;
      endpoint.hear(() => endpoint.notices$.next(notice));
    });
  }

  /** Whether one server would talk to another as that is now; one that is down may come back so. */
  accepts(from: number, to: number): boolean {
    const { ids, endpoints } = this.#options;
    const there = endpoints[to]?.hands;
    return there === undefined || endpoints[from]!.hands!.accepts(ids[to]!, there.storeId);
  }

  /** Whether a server lets another in that comes with this store. */
  admits(to: number, from: number, storeId: string): boolean {
    const { ids, endpoints } = this.#options;
    const hands = endpoints[to]!.hands!;
    const isAccepted = hands.accepts(ids[from]!, storeId);
    if (isAccepted) hands.meet(ids[from]!, storeId);
    else if (hands.knowsRemoved(ids[from]!)) this.#tellRemoved(from, to);
    return isAccepted;
  }

  /** Shakes hands once with a server that is to be added. */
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
