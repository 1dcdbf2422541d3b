/** What one server of a group reports about moves and transactions, for monitoring. */
import type { LockHolder } from '../transactions/lockTable.js';
import type { BlockedMoves } from './shardStatus.js';

/** Counts moves or transactions by outcome. Only leaders count, so servers' counts add up. */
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
  /** The destinations to which moves are blocked for now. Empty except on the leader. */
  readonly blocked: readonly BlockedMoves[];
}
