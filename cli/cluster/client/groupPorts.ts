/** Derives the Raft ports of additional groups from the port of the first group. */
import { type Address, addressText, parseAddress } from '../../../actors/transport/address.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { groupPort, groupPortOffset } from '../../../services/platform/sharding/admin/groupName.js';
import { CliError } from '../../cliError.js';

export { groupPort, groupPortOffset };

const portMax = 65_535;

/** Returns a server's address in a group. Throws a {@link CliError} if the port is out of range. */
export function groupAddress(address: Address, groupNumber: number): Address {
  const port = groupPort(address.port, groupNumber);
  if (port <= portMax) return { ...address, port };
  const reason = `port ${port} would be above ${portMax}`;
  throw new CliError(`${addressText(address)} leaves no room for group ${groupNumber}: ${reason}`);
}

/** Applies {@link groupAddress} to all servers. */
export function groupAddresses(
  servers: Readonly<Record<ServerId, string>>,
  groupNumber: number,
): Readonly<Record<ServerId, string>> {
  const entries = Object.entries(servers).map(([id, text]) => {
    const address = parseAddress(text);
    return [id, address === undefined ? text : addressText(groupAddress(address, groupNumber))];
  });
  return Object.fromEntries(entries);
}

/**
 * Throws a {@link CliError} if two servers, in the same group or in different groups, would share
 * an address.
 */
export function assertNoPortCollisions(
  servers: Readonly<Record<ServerId, string>>,
  groupCount: number,
): void {
  const ownerByAddress = new Map<string, string>();
  for (let groupNumber = 1; groupNumber <= groupCount; groupNumber++) {
    for (const [id, address] of Object.entries(groupAddresses(servers, groupNumber))) {
      const owner = ownerByAddress.get(address.toLowerCase());
      ownerByAddress.set(address.toLowerCase(), id);
      if (owner === undefined || owner === id) continue;
      const reason = `each additional group uses a port ${groupPortOffset} above the previous one`;
      throw new CliError(`${address} would be the address of ${owner} and ${id}: ${reason}`);
    }
  }
}
