/**
 * Whom one process talks to, as it would find out by shaking hands. A server is its data folder:
 * one that comes with another than it was met with, or that the log names, has forgotten what it
 * promised, and is not heard. Nor is one that the log does not name, once members have changed.
 */
import type { Reach, TransportOptions } from '../../actors/transport/transport.js';
import type { ServerId } from '../../machines/entry.js';

/** The stores that servers were met with. */
export type Stores = Map<ServerId, string>;

export class Hands {
  readonly storeId: string;
  readonly #stores: Stores;
  readonly #met: (serverId: ServerId, storeId: string) => void;
  #reach: Reach | undefined;

  /** `met` is called when somebody is heard that was never met before. */
  constructor(
    { storeId, serverId }: Pick<TransportOptions, 'storeId' | 'serverId'>,
    stores: Stores,
    met: (serverId: ServerId, storeId: string) => void = () => {},
  ) {
    this.storeId = storeId;
    this.#stores = stores;
    this.#met = met;
    if (!stores.has(serverId)) stores.set(serverId, storeId);
  }

  /** From now on the log says who is talked to. */
  reach(reach: Reach): void {
    this.#reach = reach;
  }

  /** Whether that server, with that store, is one to talk to. */
  accepts(serverId: ServerId, storeId: string): boolean {
    const reach = this.#reach;
    if (reach !== undefined && !Object.hasOwn(reach.servers, serverId)) return false;
    const known = reach?.stores[serverId] ?? this.#stores.get(serverId);
    return known === undefined || known === storeId;
  }

  /** Somebody who is accepted is heard. */
  meet(serverId: ServerId, storeId: string): void {
    if (this.#stores.has(serverId)) return;
    this.#stores.set(serverId, storeId);
    this.#met(serverId, storeId);
  }

  /** Whether the log says that it was removed, which it is told. */
  knowsRemoved(serverId: ServerId): boolean {
    return this.#reach?.retired.includes(serverId) === true;
  }
}
