/** The status that a group reports about its shards. */
import type { ServerId } from '../../../../machines/state/entry.js';
import type { Shards } from '../shardable/shardRanges.js';
import type { LockHolder } from '../transactions/lockTable.js';
import type { GroupIdentity, GroupRecovery } from './identity/identityRecords.js';
import type { OpenMove } from './openMove.js';
import type { ShardConfiguration } from './shardConfiguration.js';

export type { OpenMove };

export interface ShardStatus {
  /** The shards that the group owns, including those that are migrating away. */
  readonly owned: readonly Shards[];
  /** The outgoing moves in flight. */
  readonly open: readonly OpenMove[];
  /** The newest plan that the group knows. */
  readonly plan: ShardConfiguration;
  /** The addresses (`host:port`) of the Redis front ends, as announced by the group's servers. */
  readonly fronts: Readonly<Record<ServerId, string>>;
  /** The server that most recently announced itself as leader. */
  readonly leader?: ServerId | undefined;
  /** The group's id and addresses. Can be absent during an upgrade. */
  readonly identity?: GroupIdentity | undefined;
  /** The state of the recovery after a log rollback. Absent once shard ownership is reconciled. */
  readonly recovery?: GroupRecovery | undefined;
  /**
   * The checksums of the earlier plans from which this group derived `plan`, newest first. Present
   * only if `recovery` is set (see `identity/provisionalPlan.ts`).
   */
  readonly ancestors?: readonly number[] | undefined;
  /** A number greater than the id of every move that the group has begun. Set if `identity` is. */
  readonly nextMove?: number | undefined;
  /** The transactions that hold locks in this group. Set only in the result of a status query. */
  readonly transactions?: readonly LockHolder[];
  /**
   * The groups to which shard moves are temporarily blocked. The moves resume automatically. Set
   * only when the group's leader answers a status query.
   */
  readonly blocked?: readonly BlockedMoves[];
}

export interface BlockedMoves {
  readonly to: string;
  /** Why the moves are blocked, as a clause that fits into a message to the operator. */
  readonly reason: string;
}
