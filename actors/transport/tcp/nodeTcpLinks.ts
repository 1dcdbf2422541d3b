/**
 * All links of one TCP transport: a link to each server that is to be reached, as its log names
 * them from time to time.
 */
import type { ServerId } from '../../../machines/entry.js';
import { type Address, invalidAddressMessage, parseAddress } from '../address.js';
import type { TcpContext } from './nodeTcpContext.js';
import { TcpLink } from './nodeTcpLink.js';

/** Returns an error message if the address must not be dialed. */
export type AddressValidator = (label: string, address: Address) => string | undefined;

/** The links of one transport, by server id. Kept in sync with the membership. */
export class TcpLinks {
  readonly #context: TcpContext;
  readonly #ownId: ServerId;
  readonly #validateAddress: AddressValidator;
  readonly #links = new Map<ServerId, TcpLink>();

  constructor(context: TcpContext, ownId: ServerId, validateAddress: AddressValidator) {
    this.#context = context;
    this.#ownId = ownId;
    this.#validateAddress = validateAddress;
  }

  get(id: ServerId): TcpLink | undefined {
    return this.#links.get(id);
  }

  /**
   * Disconnects servers that are no longer allowed, and dials new members and changed addresses.
   * Other links are untouched.
   */
  reconcile(): void {
    const { knownServers } = this.#context.handshake;
    for (const id of new Set([...this.#links.keys(), ...this.#context.peers()])) {
      if (knownServers.isAllowed(id)) continue;
      this.#links.get(id)?.close();
      this.#links.delete(id);
      this.#context.disconnect(id);
    }
    for (const id of knownServers.servers) this.#ensureLink(id);
  }

  /** Called when a server has connected to this one: updates its address and skips any backoff. */
  onIncomingConnection(id: ServerId): TcpLink | undefined {
    this.#ensureLink(id);
    const link = this.#links.get(id);
    link?.redialNow();
    return link;
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }

  #ensureLink(id: ServerId): void {
    if (id === this.#ownId) return;
    const addresses = this.#context.handshake.knownServers.addressesOf(id);
    const [preferred, ...fallbacks] = addresses.flatMap(
      (text) => this.#parseDialable(id, text) ?? [],
    );
    if (preferred === undefined) return;
    const link = this.#links.get(id);
    if (link === undefined)
      this.#links.set(id, new TcpLink(this.#context, id, [preferred, ...fallbacks]));
    else link.setAddresses([preferred, ...fallbacks]);
  }

  /** Parses and validates an address. Reports an invalid one, and returns undefined for it. */
  #parseDialable(id: ServerId, text: string): Address | undefined {
    const label = `of server ${id}`;
    const address = parseAddress(text);
    const error =
      address === undefined
        ? invalidAddressMessage(label, text)
        : this.#validateAddress(label, address);
    if (error === undefined) return address;
    this.#context.errorReporter.add(id, error);
    return undefined;
  }
}
