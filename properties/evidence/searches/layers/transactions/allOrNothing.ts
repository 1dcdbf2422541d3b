/** Atomicity: once no transaction is in flight, each has applied all of its steps or none. */
import type { StateMachine } from '../../../../../actors/applying/stateMachine.js';
import type {
  AppliedInGroup,
  GroupsLaw,
  GroupsWatch,
} from '../../../../../sim/groups/groupsLaw.js';

/** The accessors through which the atomicity invariant reads the state of transactions. */
export interface TransactionView {
  /** Returns, by transaction name, the number of steps applied in this group's shards. */
  doneIn(machine: StateMachine<any, any, any, any>): ReadonlyMap<string, number>;
  /** Returns the number of transactions and moves that lock shards in this group. */
  heldIn(machine: StateMachine<any, any, any, any>): number;
  /** Returns the total number of steps in each started transaction, by transaction name. */
  wanted(): ReadonlyMap<string, number>;
  /** Whether a live client is waiting for a transaction. */
  isWaiting(): boolean;
}

export function allOrNothing(view: TransactionView): GroupsLaw {
  return {
    name: 'All or Nothing',
    sentence: 'Every transaction ends, and either all groups apply their part or none does.',
    watch: () => new AllOrNothingWatch(view),
  };
}

type Machine = StateMachine<any, any, any, any>;

class AllOrNothingWatch implements GroupsWatch {
  readonly sometimes = {
    'a shard was held by a transaction': 0,
    'a transaction was done in several groups': 0,
    'a transaction was not done': 0,
  };
  readonly #view: TransactionView;
  readonly #groups = new Map<string, { readonly index: number; readonly machine: Machine }>();

  constructor(view: TransactionView) {
    this.#view = view;
  }

  appliedIn({ group, index, machine }: AppliedInGroup): undefined {
    if (index <= (this.#groups.get(group)?.index ?? 0)) return;
    this.#groups.set(group, { index, machine });
    if (this.#view.heldIn(machine) > 0) this.sometimes['a shard was held by a transaction']++;
  }

  isWaiting(): boolean {
    const states = [...this.#groups.values()];
    return states.some(({ machine }) => this.#view.heldIn(machine) > 0) || this.#view.isWaiting();
  }

  allLeftAlone(): string | undefined {
    const appliedSteps = new Map<string, number>();
    const groupCounts = new Map<string, number>();
    for (const [group, { machine }] of this.#groups) {
      const lockCount = this.#view.heldIn(machine);
      if (lockCount > 0) return `shards of ${group} stay locked by a transaction or a move`;
      for (const [name, count] of this.#view.doneIn(machine)) {
        appliedSteps.set(name, (appliedSteps.get(name) ?? 0) + count);
        groupCounts.set(name, (groupCounts.get(name) ?? 0) + 1);
      }
    }
    for (const [name, totalSteps] of this.#view.wanted()) {
      const count = appliedSteps.get(name) ?? 0;
      if (count !== 0 && count !== totalSteps)
        return `${name} has done ${count} of ${totalSteps} steps`;
      if (count === 0) this.sometimes['a transaction was not done']++;
      if (groupCounts.get(name)! > 1) this.sometimes['a transaction was done in several groups']++;
    }
    return this.#view.isWaiting() ? 'a client still waits for its transaction' : undefined;
  }
}
