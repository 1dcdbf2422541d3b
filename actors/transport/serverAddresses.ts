/**
 * Chooses the server that a client dials next, from its seed addresses and from the member
 * addresses that servers advertise.
 *
 * Servers advertise the addresses that they use among themselves. If the advertising server's own
 * address is the one that the client dialed, the list is verified and takes priority over the
 * seeds, which may be outdated. Otherwise a proxy or port mapping lies in between: the seeds come
 * first, and each advertised address is dropped after one failure.
 */
import type { Address } from './address.js';

export class ServerAddresses {
  readonly #given: readonly Address[];
  /** A random number in [0, 1) that spreads clients over the servers. */
  readonly #chance: number;
  #told: readonly Address[] = [];
  #isToldWell = false;
  /** Addresses dialed since the last response from a server. */
  readonly #tried = new Set<string>();
  readonly #dialed = new Map<string, number>();
  #turn = 0;

  constructor(given: readonly Address[], chance: number) {
    this.#given = rotated(given, chance);
    this.#chance = chance;
  }

  /** Whether only one address is known. */
  get isSingle(): boolean {
    return this.#inOrder().flat().length === 1;
  }

  /** Returns the next address to dial. Every address is tried before any is repeated. */
  next(): Address {
    let address = this.#untried();
    if (address === undefined) {
      this.#tried.clear();
      address = this.#untried()!;
    }
    this.#tried.add(nameOf(address));
    this.#dialed.set(nameOf(address), ++this.#turn);
    return address;
  }

  /** Whether the address is only advertised, with no evidence that the client can reach it. */
  isGuess(address: Address): boolean {
    return !this.#isToldWell && !isIn(this.#given, address);
  }

  /** Records that a server responded at `address`. */
  answered(address: Address): void {
    this.#tried.clear();
    this.#tried.add(nameOf(address));
  }

  /** Records that the connection to `address` failed or ended. */
  lost(address: Address): void {
    if (this.isGuess(address)) this.#told = without(this.#told, [address]);
  }

  /** Stores the member addresses that the server at `from` advertised. */
  told(addresses: readonly Address[], from: Address): void {
    // A leaving server no longer lists itself, but appeared in the previous list.
    const wasToldWell = this.#isToldWell && isIn(this.#told, from);
    this.#isToldWell = wasToldWell || isIn(addresses, from);
    this.#told = rotated(addresses, this.#chance);
  }

  #untried(): Address | undefined {
    for (const addresses of this.#inOrder()) {
      const [first] = addresses
        .filter((address) => !this.#tried.has(nameOf(address)))
        .sort((a, b) => this.#dialedLast(a) - this.#dialedLast(b));
      if (first !== undefined) return first;
    }
    return undefined;
  }

  #dialedLast(address: Address): number {
    return this.#dialed.get(nameOf(address)) ?? 0;
  }

  #inOrder(): readonly (readonly Address[])[] {
    const [given, told] = [this.#given, this.#told];
    return this.#isToldWell ? [told, without(given, told)] : [given, without(told, given)];
  }
}

export function nameOf({ host, port }: Address): string {
  return `${host}:${port}`;
}

function isIn(addresses: readonly Address[], address: Address): boolean {
  return addresses.some((one) => nameOf(one) === nameOf(address));
}

function without(addresses: readonly Address[], others: readonly Address[]): readonly Address[] {
  return addresses.filter((address) => !isIn(others, address));
}

function rotated(addresses: readonly Address[], chance: number): readonly Address[] {
  const start = Math.floor(chance * addresses.length);
  return [...addresses.slice(start), ...addresses.slice(0, start)];
}
