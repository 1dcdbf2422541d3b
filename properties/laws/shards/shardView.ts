/** The view that the shard invariants have of a group. */

import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import type { ShardStatus } from '../../../services/shards/shardStatus.js';
import type { AppliedInGroup } from '../../../sim/groups/groupsLaw.js';

/** Reads shard ownership from a group's state machine. */
export interface ShardView {
  readonly shardCount: number;
  /** Returns the shard status. The object is the same until the status changes. */
  statusOf(machine: StateMachine<any, any, any, any>): ShardStatus;
  /** Whether the state machine serves `shard` rather than redirecting clients. */
  serves(machine: StateMachine<any, any, any, any>, shard: number): boolean;
}

/** Tracks the newest shard status of each group, from its server with the highest applied index. */
export class NewestStates {
  readonly #view: ShardView;
  readonly #groups = new Map<string, { readonly index: number; readonly status: ShardStatus }>();

  constructor(view: ShardView) {
    this.#view = view;
  }

  /** Records an applied entry. Returns whether the group's status changed. */
  record({ group, index, machine }: AppliedInGroup): boolean {
    const previous = this.#groups.get(group);
    if (previous !== undefined && index <= previous.index) return false;
    const status = this.#view.statusOf(machine);
    this.#groups.set(group, { index, status });
    return status !== previous?.status;
  }

  get all(): readonly (readonly [group: string, status: ShardStatus])[] {
    return [...this.#groups].map(([group, { status }]) => [group, status]);
  }
}
