/**
 * The assignment of slots to processes, for cluster-aware clients. It backs the CLUSTER commands
 * and MOVED redirects.
 */
import type { Shards } from '../../shardable/shardRanges.js';
import type { Reply } from '../protocol/reply.js';
import { slotCount } from '../store/keySlot.js';

export interface SlotMap {
  /** This process's id; see {@link SlotProcess}. */
  readonly id: string;
  /** Number of the current shard plan; 0 if the cluster is a single group. */
  readonly planNumber: number;
  /**
   * Calls `done` with the groups in creation order. Takes about a second at most, even if some
   * groups are unreachable.
   */
  groups(done: (groups: readonly SlotGroup[]) => void): void;
  /**
   * Returns the slots that this process leads. Returns undefined if the cluster is a single group,
   * because any process then serves all slots.
   */
  ownSlots(): readonly Shards[] | undefined;
  /**
   * Returns the `MOVED` reply for a command whose slot another process leads. Returns undefined if
   * no other leader is known.
   */
  redirectFor(command: Uint8Array): Reply | undefined;
}

/** A group and the slots that it currently serves. */
export interface SlotGroup {
  readonly name: string;
  readonly slots: readonly Shards[];
  /** Whether the group has a leader, as far as this process knows. */
  readonly isServed: boolean;
  /** The group's processes, at least one. The leader, if known, comes first. */
  readonly processes: readonly SlotProcess[];
}

/** A process, as shown to clients. */
export interface SlotProcess {
  /**
   * The process's id: 40 hexadecimal digits. All processes agree on this id, and it survives
   * restarts.
   */
  readonly id: string;
  /**
   * The `host:port` of the process's Redis front end. Undefined means the address that the client
   * connected to.
   */
  readonly address: string | undefined;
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
