/**
 * The assignment of slots to processes, for cluster-aware clients. It backs the CLUSTER commands
 * and MOVED redirects.
 */
import { type Address, isLoopback } from '../../../actors/transport/address.js';
import type { Shards } from '../sharding/shardable/shardRanges.js';
import { slotCount } from './protocol/keySlot.js';
import type { Reply } from './protocol/reply.js';

export interface SlotMap {
  /** This process's id; see {@link SlotProcess}. */
  readonly id: string;
  /** The version number of the current shard plan; 0 if the cluster is a single group. */
  readonly planNumber: number;
  /**
   * Calls `done` with the groups in creation order. Takes about a second at most, even if some
   * groups are unreachable. A group whose leader the client cannot reach is listed under this
   * process, which forwards the commands.
   */
  groups(done: (groups: readonly SlotGroup[]) => void, client?: ClientLocation): void;
  /**
   * Returns the slots that CLUSTER SLOTS assigns to this process. Returns undefined if the cluster
   * is a single group, because any process then serves all slots.
   */
  ownSlots(client?: ClientLocation): readonly Shards[] | undefined;
  /**
   * Returns the `MOVED` reply for a command whose slot is led by another process. Returns undefined
   * if there is no such leader, or if the client cannot reach it.
   */
  redirectFor(command: Uint8Array, client?: ClientLocation): Reply | undefined;
}

/**
 * Where a client is, which decides whether it can use loopback addresses:
 * - `local` (the default): on this machine.
 * - `remote`: on another machine.
 * - `mapped`: on a machine whose loopback ports are forwarded to the processes, as with containers.
 */
export type ClientLocation = 'local' | 'remote' | 'mapped';

/**
 * Infers where a client is. It uses `announce`, the address that the operator configured for
 * clients, or else `localAddress`, the server's end of the connection.
 */
export function locateClient(localAddress: string, announce: string | undefined): ClientLocation {
  if (announce !== undefined) return isLoopback(endpointOf(announce)) ? 'mapped' : 'remote';
  return isLoopback(endpointOf(localAddress)) ? 'local' : 'remote';
}

/**
 * Splits `host:port`. The host has the form that Redis sends: IPv6 without brackets, and IPv4
 * without the prefix that maps it to IPv6.
 */
export function endpointOf(address: string): Address {
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/u, '$1');
  return { host: host.replace(/^::ffff:(?=.*\.)/iu, ''), port: Number(address.slice(colon + 1)) };
}

/** A group and the slots that it currently serves. */
export interface SlotGroup {
  readonly name: string;
  readonly slots: readonly Shards[];
  /** Whether the group has a leader, as far as this process knows. */
  readonly isServed: boolean;
  /** The group's processes, at least one. The first is alive, and is listed as the master. */
  readonly processes: readonly SlotProcess[];
}

/** A process, as shown to clients. */
export interface SlotProcess {
  /** The process's id: 40 hexadecimal digits, the same on all processes and across restarts. */
  readonly id: string;
  /**
   * The `host:port` of the process's Redis front end. Undefined means the address that the client
   * connected to.
   */
  readonly address: string | undefined;
  /** Set if the process has not answered for some seconds. */
  readonly isFailed?: boolean;
}

/** The slot map of a port that serves all slots itself. */
export const standaloneSlotMap: SlotMap = {
  id: '0'.repeat(40),
  planNumber: 0,
  groups(done) {
    const slots = [{ first: 0, last: slotCount - 1 }];
    done([{ name: '', slots, isServed: true, processes: [{ id: this.id, address: undefined }] }]);
  },
  ownSlots: () => undefined,
  redirectFor: () => undefined,
};

/** The server mode reported to clients. A single group appears as a standalone server. */
export const redisModeOf = (slots: SlotMap | undefined) =>
  (slots?.planNumber ?? 0) > 0 ? 'cluster' : 'standalone';
