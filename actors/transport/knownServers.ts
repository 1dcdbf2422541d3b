/**
 * Tracks the peers that a server admits and dials. At first the peers are the servers given at
 * startup. Later they are the servers named in the log. An unknown server is also accepted as a
 * peer if its configuration is newer.
 *
 * A server that was down while all other servers were replaced knows none of the new servers. It
 * could never catch up if it admitted only known peers. Each hello (the first handshake frame)
 * therefore carries the sender's configuration index and address, and the newer configuration wins
 * (§6).
 */
import type { ServerId } from '../../machines/state/entry.js';
import { quoted } from '../basics/sanitizeText.js';
import type { Reach, TransportOptions } from './transport.js';

/** What a peer states about itself in a handshake. */
export interface PeerInfo {
  readonly storeId: string;
  readonly featureLevel: number;
  /** The peer's address according to its own log; empty if the log has none. */
  readonly address: string;
  /** Index of the configuration entry that `address` comes from; 0 if there is none. */
  readonly configurationIndex: number;
}

/**
 * Maximum number of admitted servers that the local log does not list. It exceeds the size of any
 * cluster, but is low enough that all of them can be dialed.
 */
const unknownServersMax = 64;

type Membership = Pick<Reach, 'founding' | 'level' | 'index' | 'committedIndex'>;

/**
 * Whether a server admits a peer that its log does not list, given the index of the peer's
 * configuration. An uncommitted configuration is no measure: a later leader may have added the peer
 * at a lower index, and the peer may need this server's vote.
 */
export function admitsUnknown(own: Membership, configurationIndex: number): boolean {
  return configurationIndex > (own.committedIndex ?? own.index);
}

/** One server's peer table: addresses, store ids and feature levels. */
export class KnownServers {
  /** The feature level of each peer, from its latest handshake. */
  readonly featureLevels = new Map<ServerId, number>();
  readonly #ownId: ServerId;
  /** What each peer stated in its latest successful handshake. */
  readonly #peerInfo = new Map<ServerId, PeerInfo>();
  readonly #storeIds: Map<ServerId, string>;
  readonly #startupAddresses: ReadonlyMap<ServerId, string>;
  #membership: Membership;
  #addresses: ReadonlyMap<ServerId, string>;
  #retiredIds: ReadonlySet<ServerId> = new Set();
  #isJoining: boolean;
  readonly #listensAtOwnAddress: boolean;
  /** The log's old addresses, which are not dialed. Set if all servers started at new addresses. */
  #abandonedAddresses: ReadonlyMap<ServerId, string> | undefined;

  constructor(options: TransportOptions) {
    const { serverId, servers, knownStores, founding = '', isNewcomer = false } = options;
    this.#ownId = serverId;
    this.#startupAddresses = new Map(Object.entries(servers));
    this.#addresses = isNewcomer ? new Map() : this.#startupAddresses;
    this.#storeIds = new Map(Object.entries(knownStores));
    this.#membership = { founding, level: 0, index: 0 };
    this.#isJoining = isNewcomer;
    this.#listensAtOwnAddress = options.listensAtOwnAddress === true;
  }

  /** A fingerprint of the cluster's initial members, which is empty while they are unknown. */
  get founding(): string {
    return this.#membership.founding;
  }

  /** Whether this server waits to be added, and so does not know the members. */
  get isJoining(): boolean {
    return this.#isJoining;
  }

  /** The servers to dial, including this one. */
  get servers(): Iterable<ServerId> {
    return this.#addresses.keys();
  }

  /** This server's own address and configuration index, which it announces in its handshakes. */
  get ownAddress(): Pick<PeerInfo, 'address' | 'configurationIndex'> {
    const { index } = this.#membership;
    const address = index === 0 ? '' : (this.#addresses.get(this.#ownId) ?? '');
    return { address, configurationIndex: index };
  }

  /** Adopts the membership from the log. Store ids in the log override those from handshakes. */
  setMembership(membership: Reach): void {
    this.#membership = { ...membership, founding: membership.founding || this.founding };
    this.#addresses = new Map(Object.entries(membership.servers));
    this.#abandonedAddresses ??= this.#haveAllAddressesChanged() ? this.#addresses : new Map();
    for (const [id, storeId] of Object.entries(membership.stores)) this.#storeIds.set(id, storeId);
    this.#retiredIds = new Set(membership.retired);
    this.#isJoining = false;
  }

  /**
   * Whether every member's startup address differs from its address in the log. Either all servers
   * have moved, or they run on copied data and the originals may still be at the old addresses.
   */
  #haveAllAddressesChanged(): boolean {
    const hasMoved = ([id, address]: [ServerId, string]) =>
      (this.#startupAddresses.get(id) ?? address) !== address;
    return this.#listensAtOwnAddress && [...this.#addresses].every(hasMoved);
  }

  isRetired(id: ServerId): boolean {
    return this.#retiredIds.has(id);
  }

  /**
   * Returns the addresses to dial for a server: first the address from the newest configuration,
   * then the address given at startup. If all servers move at once, only the startup addresses are
   * dialed. The list is empty for unknown and removed servers.
   */
  addressesOf(id: ServerId): readonly string[] {
    if (this.#retiredIds.has(id)) return [];
    const configuredAddress = this.#addresses.get(id);
    const info = this.#peerInfo.get(id);
    const prefersAnnouncedAddress =
      info !== undefined && (configuredAddress === undefined || this.#hasNewerConfiguration(info));
    const latestAddress =
      prefersAnnouncedAddress && info.address !== '' ? info.address : configuredAddress;
    if (latestAddress === undefined) return [];
    if (latestAddress === this.#abandonedAddresses?.get(id))
      return [this.#startupAddresses.get(id)!];
    return [...new Set([latestAddress, this.#startupAddresses.get(id) ?? latestAddress])];
  }

  /** Whether connections with the server `id` may be kept or opened. */
  isAllowed(id: ServerId): boolean {
    if (this.#retiredIds.has(id)) return false;
    const info = this.#peerInfo.get(id);
    return info === undefined ? this.#addresses.has(id) : this.validatePeer(id, info) === undefined;
  }

  /** Checks whether a server of this cluster may connect. Returns a rejection reason, if any. */
  validatePeer(id: ServerId, info: PeerInfo): string | undefined {
    const mayAdmitUnknown =
      this.#isJoining || admitsUnknown(this.#membership, info.configurationIndex);
    if (!this.#addresses.has(id) && (!mayAdmitUnknown || this.#exceedsUnknownLimit(id))) {
      const remedy =
        this.#membership.index > 0
          ? 'add it to the cluster first'
          : 'every server must be given the same servers';
      return `${quoted(this.#ownId)} knows of no server ${quoted(id)}; ${remedy}`;
    }
    if (info.featureLevel < this.#membership.level)
      return `${quoted(id)} runs a release that is too old for this cluster; upgrade it`;
    return this.validateStoreId(id, info.storeId);
  }

  /** Returns a rejection reason if a server presents a different store id than before. */
  validateStoreId(id: ServerId, storeId: string): string | undefined {
    const knownStoreId = this.#storeIds.get(id);
    // A joining server has no log yet, so it cannot know which store id is right.
    if (this.#isJoining || knownStoreId === undefined || knownStoreId === storeId) return undefined;
    const server = quoted(id);
    return (
      `${server} was known with store ${quoted(knownStoreId)} and comes with ${quoted(storeId)}: ` +
      'its folder was emptied or replaced; ' +
      'restore its folder, or replace this server by a new one ("raftchart member replace", in ' +
      'programs changeMembers)'
    );
  }

  /** Records a successful handshake. Returns true if the peer's store id was not known before. */
  recordPeer(id: ServerId, info: PeerInfo): boolean {
    this.#peerInfo.set(id, info);
    this.featureLevels.set(id, info.featureLevel);
    if (this.#isJoining || this.#storeIds.has(id)) return false;
    this.#storeIds.set(id, info.storeId);
    return true;
  }

  /** Builds a `PeerInfo` from a handshake reply. Keeps the known address and its log index. */
  infoFromReply(id: ServerId, reply: Pick<PeerInfo, 'storeId' | 'featureLevel'>): PeerInfo {
    const { storeId, featureLevel } = reply;
    const { address = '', configurationIndex = 0 } = this.#peerInfo.get(id) ?? {};
    return { storeId, featureLevel, address, configurationIndex };
  }

  #hasNewerConfiguration({ configurationIndex }: PeerInfo): boolean {
    return configurationIndex > this.#membership.index;
  }

  #exceedsUnknownLimit(id: ServerId): boolean {
    const unknownServers = [...this.#peerInfo.keys()].filter(
      (peerId) => !this.#addresses.has(peerId) && !this.#retiredIds.has(peerId),
    );
    return unknownServers.length >= unknownServersMax && !unknownServers.includes(id);
  }
}
