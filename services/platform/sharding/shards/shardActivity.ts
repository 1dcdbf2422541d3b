/** Monitoring data that one server reports about its group's shard moves and transactions. */
import type { LockHolder } from '../transactions/lockTable.js';
import type { BlockedMoves } from './shardStatus.js';

/**
 * Counts moves or transactions by outcome. Only the leader counts an outcome, so the counts of all
 * servers can be summed.
 */
export interface OutcomeCounts {
  readonly committed: number;
  readonly aborted: number;
}

export interface ShardActivity {
  /** The outcomes of the shard moves whose source is this group. */
  readonly moves: OutcomeCounts;
  /** The outcomes of the cross-group transactions whose first participant is this group. */
  readonly transactions: OutcomeCounts;
  readonly lockHolders: readonly LockHolder[];
  /** The groups to which shard moves are temporarily blocked. Empty except on the leader. */
  readonly blocked: readonly BlockedMoves[];
}
