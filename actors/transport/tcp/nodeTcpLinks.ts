/**
 * All links of one TCP transport: a link to each server that is to be reached, as its log names
 * them from time to time.
 */
import type { ServerId } from '../../../machines/entry.js';
import { type Address, notAnAddress, parseAddress } from '../address.js';
import type { TcpStation } from './nodeTcpContext.js';
import { TcpLink } from './nodeTcpLink.js';

/** Why nothing may be said at such an address; undefined if it may. */
export type AddressFlaw = (whose: string, address: Address) => string | undefined;

/** The links, by server. */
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
   * Ends all connections with those that may not stay, and dials those that are to be reached and
   * are not, or are elsewhere now. Nothing else is touched.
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

  /** It has just dialed us, and may have said where it is: it is worth trying now. */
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

  /** What cannot be dialed is said, and changes nothing. */
  #checked(id: ServerId, text: string): Address | undefined {
    const whose = `of server ${id}`;
    const address = parseAddress(text);
    const flaw = address === undefined ? notAnAddress(whose, text) : this.#flawOf(whose, address);
    if (flaw === undefined) return address;
    this.#station.refusals.add(id, flaw);
    return undefined;
  }
}
