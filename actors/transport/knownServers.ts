/**
 * The peers that a server admits and dials: first the servers that it was started with, later those
 * in its log, and also unknown servers that have a newer configuration.
 *
 * A server that was down while all others were replaced knows none of them, and could never catch
 * up if it admitted only known peers. Each hello therefore carries the sender's configuration index
 * and address, and the newer configuration wins (§6).
 */
import type { ServerId } from '../../machines/entry.js';
import { quoted } from '../oneLine.js';
import type { Reach, TransportOptions } from './transport.js';

/** What a peer states about itself in a handshake. */
export interface Said {
  readonly storeId: string;
  readonly featureLevel: number;
  /** The peer's address according to its own log; empty if the log has none. */
  readonly address: string;
  /** Index of the configuration entry that `address` comes from; 0 if there is none. */
  readonly configurationIndex: number;
}

/** Limit on admitted unknown servers: more than any cluster has, but few enough to dial. */
const strangersMax = 64;

/** One server's peer table: addresses, store ids and feature levels. */
export class KnownServers {
  /** The feature level of each peer, from its latest handshake. */
  readonly featureLevels = new Map<ServerId, number>();
  readonly #id: ServerId;
  /** What each peer stated in its latest successful handshake. */
  readonly #said = new Map<ServerId, Said>();
  readonly #stores: Map<ServerId, string>;
  /** The addresses that this server was started with. */
  readonly #started: ReadonlyMap<ServerId, string>;
  #reach: Pick<Reach, 'founding' | 'level' | 'index'>;
  #addresses: ReadonlyMap<ServerId, string>;
  #retired: ReadonlySet<ServerId> = new Set();
  #isNewcomer: boolean;

  constructor(options: TransportOptions) {
    const { serverId, servers, knownStores, founding = '', isNewcomer = false } = options;
    this.#id = serverId;
    this.#started = new Map(Object.entries(servers));
    this.#addresses = isNewcomer ? new Map() : this.#started;
    this.#stores = new Map(Object.entries(knownStores));
    this.#reach = { founding, level: 0, index: 0 };
    this.#isNewcomer = isNewcomer;
  }

  /** The cluster's bootstrap fingerprint; empty if unknown. */
  get founding(): string {
    return this.#reach.founding;
  }

  /** The servers to dial, including this one. */
  get servers(): Iterable<ServerId> {
    return this.#addresses.keys();
  }

  /** This server's own address and configuration index, for its hello. */
  get place(): Pick<Said, 'address' | 'configurationIndex'> {
    const { index } = this.#reach;
    const address = index === 0 ? '' : (this.#addresses.get(this.#id) ?? '');
    return { address, configurationIndex: index };
  }

  /** Adopts the membership from the log. Its store ids override those seen in handshakes. */
  reach(reach: Reach): void {
    this.#reach = { ...reach, founding: reach.founding || this.founding };
    this.#addresses = new Map(Object.entries(reach.servers));
    for (const [id, storeId] of Object.entries(reach.stores)) this.#stores.set(id, storeId);
    this.#retired = new Set(reach.retired);
    this.#isNewcomer = false;
  }

  isRetired(id: ServerId): boolean {
    return this.#retired.has(id);
  }

  /**
   * Returns the addresses to dial for a server: the one from the newest configuration, then the one
   * given at startup. The fallback lets servers that all moved at once find each other and record
   * their new addresses. Empty for unknown and removed servers.
   */
  addressesOf(id: ServerId): readonly string[] {
    if (this.#retired.has(id)) return [];
    const listed = this.#addresses.get(id);
    const said = this.#said.get(id);
    const isNewer = said !== undefined && (listed === undefined || this.#isFurther(said));
    const latest = isNewer && said.address !== '' ? said.address : listed;
    if (latest === undefined) return [];
    return [...new Set([latest, this.#started.get(id) ?? latest])];
  }

  /** Whether connections to this server may be kept or opened. */
  mayStay(id: ServerId): boolean {
    if (this.#retired.has(id)) return false;
    const said = this.#said.get(id);
    return said === undefined ? this.#addresses.has(id) : this.objectionTo(id, said) === undefined;
  }

  /** Checks whether a server of this cluster may connect. Returns a rejection reason, if any. */
  objectionTo(id: ServerId, said: Said): string | undefined {
    const isExpected = this.#isNewcomer || this.#isFurther(said);
    if (!this.#addresses.has(id) && (!isExpected || this.#isCrowdedFor(id))) {
      const remedy =
        this.#reach.index > 0
          ? 'add it to the cluster first'
          : 'every server must be given the same servers';
      return `${quoted(this.#id)} knows of no server ${quoted(id)}; ${remedy}`;
    }
    if (said.featureLevel < this.#reach.level)
      return `${quoted(id)} runs a release that is too old for this cluster; upgrade it`;
    return this.objectionToStore(id, said.storeId);
  }

  /** Checks that a server still has its known store id. Returns a rejection reason, if any. */
  objectionToStore(id: ServerId, storeId: string): string | undefined {
    const known = this.#stores.get(id);
    // A joining server has no log yet, so it cannot know which store id is right.
    if (this.#isNewcomer || known === undefined || known === storeId) return undefined;
    const server = quoted(id);
    return (
      `${server} was known with store ${quoted(known)} and comes with ${quoted(storeId)}: ` +
      'its folder was emptied or replaced; ' +
      'restore its folder, or replace this server by a new one ("raftchart member replace", in ' +
      'programs changeMembers)'
    );
  }

  /** Records a successful handshake. Returns true if the peer's store id was not known before. */
  remember(id: ServerId, said: Said): boolean {
    this.#said.set(id, said);
    this.featureLevels.set(id, said.featureLevel);
    if (this.#isNewcomer || this.#stores.has(id)) return false;
    this.#stores.set(id, said.storeId);
    return true;
  }

  /** Combines a reply, which carries no address, with what the peer's last hello stated. */
  answered(id: ServerId, answer: Pick<Said, 'storeId' | 'featureLevel'>): Said {
    const { storeId, featureLevel } = answer;
    const { address = '', configurationIndex = 0 } = this.#said.get(id) ?? {};
    return { storeId, featureLevel, address, configurationIndex };
  }

  #isFurther({ configurationIndex }: Said): boolean {
    return configurationIndex > this.#reach.index;
  }

  #isCrowdedFor(id: ServerId): boolean {
    const strangers = [...this.#said.keys()].filter((other) => !this.#addresses.has(other));
    return strangers.length >= strangersMax && !strangers.includes(id);
  }
}
