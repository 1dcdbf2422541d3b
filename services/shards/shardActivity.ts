/** What one server of a group reports about moves and transactions, for monitoring. */
import type { LockHolder } from '../transactions/lockTable.js';
import type { BlockedMoves } from './shardStatus.js';

/** How many moves or transactions ended. Only leaders count them, so servers can be summed. */
export interface OutcomeCounts {
  readonly committed: number;
  readonly aborted: number;
}

export interface ShardActivity {
  /** The moves whose source is this group. */
  readonly moves: OutcomeCounts;
  /** The cross-group transactions whose first participant is this group. */
  readonly transactions: OutcomeCounts;
  readonly lockHolders: readonly LockHolder[];
  /** Empty unless this server leads. */
  readonly blocked: readonly BlockedMoves[];
}
