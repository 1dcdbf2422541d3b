/**
 * Chooses the server that a client dials next, from its seed addresses and from the member
 * addresses that servers advertise.
 *
 * Servers advertise the addresses that they use among themselves. The list counts as verified if it
 * contains the address at which the client reached the advertising server. A verified list takes
 * priority over the seeds, which may be outdated. An unverified list implies a proxy or port
 * mapping in between, so the seeds come first and each advertised address is dropped after one
 * failure.
 */
import type { Address } from './address.js';

export class ServerAddresses {
  readonly #seeds: readonly Address[];
  /** Where to start in each address list, as a random fraction. This spreads the clients' load. */
  readonly #startFraction: number;
  #advertisedAddresses: readonly Address[] = [];
  #isMemberListVerified = false;
  /** Addresses dialed since the last response from a server. */
  readonly #triedAddresses = new Set<string>();
  readonly #lastDialNumbers = new Map<string, number>();
  #dialCount = 0;

  constructor(seeds: readonly Address[], startFraction: number) {
    this.#seeds = rotateAddresses(seeds, startFraction);
    this.#startFraction = startFraction;
  }

  /** Whether exactly one server address is known, so that there is no other server to switch to. */
  get hasSingleAddress(): boolean {
    return this.addressesByPriority().flat().length === 1;
  }

  /** Returns the next address to dial. Every address is tried before any is repeated. */
  nextAddress(): Address {
    let address = this.#nextUntried();
    if (address === undefined) {
      this.#triedAddresses.clear();
      address = this.#nextUntried()!;
    }
    this.markDialed(address);
    return address;
  }

  /** Makes `address` wait for its next turn. */
  markDialed(address: Address): void {
    this.#triedAddresses.add(formatAddress(address));
    this.#lastDialNumbers.set(formatAddress(address), ++this.#dialCount);
  }

  /** Whether the address was only advertised by a server, and so may be unreachable from here. */
  isUnverified(address: Address): boolean {
    return !this.#isMemberListVerified && !includesAddress(this.#seeds, address);
  }

  /** Whether the address is a seed, or is on a verified list. */
  isTrusted(address: Address): boolean {
    return (
      !this.isUnverified(address) && includesAddress(this.addressesByPriority().flat(), address)
    );
  }

  /** Returns the other trusted addresses. Those that were dialed longest ago come first. */
  alternativesTo(address: Address): readonly Address[] {
    const [trusted] = this.addressesByPriority();
    return excludeAddresses(trusted!, [address]).toSorted(
      (a, b) => this.#lastDialNumber(a) - this.#lastDialNumber(b),
    );
  }

  markResponsive(address: Address): void {
    this.#triedAddresses.clear();
    this.#triedAddresses.add(formatAddress(address));
  }

  /** Records that the connection to `address` failed or ended. */
  markFailed(address: Address): void {
    if (this.isUnverified(address))
      this.#advertisedAddresses = excludeAddresses(this.#advertisedAddresses, [address]);
  }

  /** Stores the member addresses that the server at `from` advertised. */
  setAdvertised(addresses: readonly Address[], from: Address): void {
    // A server that is being removed no longer lists itself, so also look for its address in the
    // previous list.
    const wasVerified =
      this.#isMemberListVerified && includesAddress(this.#advertisedAddresses, from);
    this.#isMemberListVerified = wasVerified || includesAddress(addresses, from);
    this.#advertisedAddresses = rotateAddresses(addresses, this.#startFraction);
  }

  #nextUntried(): Address | undefined {
    for (const addresses of this.addressesByPriority()) {
      const [first] = addresses
        .filter((address) => !this.#triedAddresses.has(formatAddress(address)))
        .sort((a, b) => this.#lastDialNumber(a) - this.#lastDialNumber(b));
      if (first !== undefined) return first;
    }
    return undefined;
  }

  #lastDialNumber(address: Address): number {
    return this.#lastDialNumbers.get(formatAddress(address)) ?? 0;
  }

  addressesByPriority(): readonly (readonly Address[])[] {
    const [seeds, advertised] = [this.#seeds, this.#advertisedAddresses];
    return this.#isMemberListVerified
      ? [advertised, excludeAddresses(seeds, advertised)]
      : [seeds, excludeAddresses(advertised, seeds)];
  }
}

export function formatAddress({ host, port }: Address): string {
  return `${host}:${port}`;
}

export function isSameAddress(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}

function includesAddress(addresses: readonly Address[], address: Address): boolean {
  return addresses.some((candidate) => isSameAddress(candidate, address));
}

function excludeAddresses(
  addresses: readonly Address[],
  excluded: readonly Address[],
): readonly Address[] {
  return addresses.filter((address) => !includesAddress(excluded, address));
}

function rotateAddresses(addresses: readonly Address[], startFraction: number): readonly Address[] {
  const start = Math.floor(startFraction * addresses.length);
  return [...addresses.slice(start), ...addresses.slice(0, start)];
}
