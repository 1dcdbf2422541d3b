/**
 * All links of one TCP transport: a link to each server that is to be reached, as its log names
 * them from time to time.
 */
import type { ServerId } from '../../../machines/entry.js';
import { type Address, notAnAddress, parseAddress } from '../address.js';
import type { TcpStation } from './nodeTcpContext.js';
import { TcpLink } from './nodeTcpLink.js';

/** Returns an error message if the address must not be dialed. */
export type AddressFlaw = (whose: string, address: Address) => string | undefined;

/** The links of one transport, by server id. Kept in sync with the membership. */
export class TcpLinks {
  readonly #station: TcpStation;
  readonly #ownId: ServerId;
  readonly #flawOf: AddressFlaw;
  readonly #links = new Map<ServerId, TcpLink>();

  constructor(station: TcpStation, ownId: ServerId, flawOf: AddressFlaw) {
    this.#station = station;
    this.#ownId = ownId;
    this.#flawOf = flawOf;
  }

  get(id: ServerId): TcpLink | undefined {
    return this.#links.get(id);
  }

  /**
   * Disconnects servers that are no longer allowed, and dials new members and changed addresses.
   * Other links are untouched.
   */
  follow(): void {
    const { known } = this.#station.handshake;
    for (const id of new Set([...this.#links.keys(), ...this.#station.peers()])) {
      if (known.mayStay(id)) continue;
      this.#links.get(id)?.close();
      this.#links.delete(id);
      this.#station.part(id);
    }
    for (const id of known.servers) this.#reach(id);
  }

  /** Called when a server has connected to this one: updates its address and skips any backoff. */
  calledBy(id: ServerId): TcpLink | undefined {
    this.#reach(id);
    const link = this.#links.get(id);
    link?.hurry();
    return link;
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }

  #reach(id: ServerId): void {
    if (id === this.#ownId) return;
    const places = this.#station.handshake.known.addressesOf(id);
    const [first, ...others] = places.flatMap((text) => this.#checked(id, text) ?? []);
    if (first === undefined) return;
    const link = this.#links.get(id);
    if (link === undefined) this.#links.set(id, new TcpLink(this.#station, id, [first, ...others]));
    else link.moveTo([first, ...others]);
  }

  /** Parses and validates an address. Reports an invalid one, and returns undefined for it. */
  #checked(id: ServerId, text: string): Address | undefined {
    const whose = `of server ${id}`;
    const address = parseAddress(text);
    const flaw = address === undefined ? notAnAddress(whose, text) : this.#flawOf(whose, address);
    if (flaw === undefined) return address;
    this.#station.refusals.add(id, flaw);
    return undefined;
  }
}
