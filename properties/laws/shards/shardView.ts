/** The view that the shard invariants have of a group. */
import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import type { ShardStatus } from '../../../services/shards/shardStatus.js';

/** Reads shard ownership from a group's state machine. */
export interface ShardView {
  readonly shardCount: number;
  /** Returns the shard status. The object is the same until the status changes. */
  statusOf(machine: StateMachine<any, any, any, any>): ShardStatus;
  /** Whether the state machine serves `shard` rather than redirecting clients. */
  serves(machine: StateMachine<any, any, any, any>, shard: number): boolean;
}
