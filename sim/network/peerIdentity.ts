/**
 * The peer checks of the transport handshake. A server is identified by its store id. A peer must
 * keep the store id that the log records, or else the id that it first presented. A peer with
 * another id has lost its durable state and is rejected. After a membership change, peers that the
 * log does not list are rejected too, unless their own configuration is newer.
 */
import { admitsUnknown } from '../../actors/transport/knownServers.js';
import type { Reach, TransportOptions } from '../../actors/transport/transport.js';
import type { ServerId } from '../../machines/entry.js';

/** The store id that was first seen for each server. */
export type StoreIds = Map<ServerId, string>;

export class PeerVerifier {
  readonly storeId: string;
  readonly #storeIds: StoreIds;
  readonly #onNewPeer: (serverId: ServerId, storeId: string) => void;
  #membership: Reach | undefined;

  constructor(
    { storeId, serverId }: Pick<TransportOptions, 'storeId' | 'serverId'>,
    stores: StoreIds,
    onNewPeer: (serverId: ServerId, storeId: string) => void = () => {},
  ) {
    this.storeId = storeId;
    this.#storeIds = stores;
    this.#onNewPeer = onNewPeer;
    if (!stores.has(serverId)) stores.set(serverId, storeId);
  }

  /** Sets which peers are acceptable, according to the membership recorded in the log. */
  reach(reach: Reach): void {
    this.#membership = reach;
  }

  /** The index of the server's configuration, which it announces in a handshake. */
  get configurationIndex(): number {
    return this.#membership?.index ?? 0;
  }

  accepts(serverId: ServerId, storeId: string, configurationIndex: number): boolean {
    const reach = this.#membership;
    const isUnknown = reach !== undefined && !Object.hasOwn(reach.servers, serverId);
    if (isUnknown && (this.knowsRemoved(serverId) || !admitsUnknown(reach, configurationIndex)))
      return false;
    const expectedStoreId = reach?.stores[serverId] ?? this.#storeIds.get(serverId);
    return expectedStoreId === undefined || expectedStoreId === storeId;
  }

  /** Records the store id of an accepted peer. */
  meet(serverId: ServerId, storeId: string): void {
    if (this.#storeIds.has(serverId)) return;
    this.#storeIds.set(serverId, storeId);
    this.#onNewPeer(serverId, storeId);
  }

  knowsRemoved(serverId: ServerId): boolean {
    return this.#membership?.retired.includes(serverId) === true;
  }
}
