/**
 * Checks that a snapshot holds all the state that matters. Before each entry, a twin of the state
 * machine is restored from a snapshot. It must give the same result and reach the same state.
 *
 * A schedule would need a snapshot and a restart within the few ms for which some state exists,
 * such as a lock. A twin tries every such moment, so it suits only machines with little state.
 */
import type { StateMachine } from '../../actors/applying/stateMachine.js';
import { boundMembers } from '../../services/platform/sharding/shardable/delegateMembers.js';
import { jsonShardCodec } from '../../services/platform/sharding/shards/shardCodec.js';
import type { ShardStatus } from '../../services/platform/sharding/shards/shardStatus.js';
import type { GroupsLaw } from '../../sim/groups/groupsLaw.js';

type Machine = StateMachine<any, any, any, any>;

const decoder = new TextDecoder();

export class RestoredTwins {
  readonly law: GroupsLaw;
  readonly #lastIndexes = new Map<string, number>();
  readonly #sometimes = { 'a restored twin applied an entry': 0 };
  #violation: string | undefined;

  constructor() {
    this.law = {
      name: 'Complete Snapshots',
      sentence: 'A state machine that is restored from a snapshot behaves like its original.',
      watch: () => ({ sometimes: this.#sometimes, appliedIn: () => this.#violation }),
    };
  }

  /** Returns a machine of `create`. It gets a twin for each entry that it is the first to apply. */
  wrap(group: string, create: () => Machine): Machine {
    const machine = create();
    const apply: Machine['apply'] = (command, entry) => {
      if (entry.index <= (this.#lastIndexes.get(group) ?? 0)) return machine.apply(command, entry);
      this.#lastIndexes.set(group, entry.index);
      const twin = create();
      twin.restore(machine.snapshot());
      const [restoredLocks, locks] = [twin, machine].map(locksOf);
      if (restoredLocks !== locks)
        this.#violation ??= `${group} has the locks ${locks}, but after a restore ${restoredLocks}`;
      const [actual, expected] = [twin, machine].map((item) => {
        const outcome = attempt(() => item.apply(command, entry));
        const text = 'error' in outcome ? String(outcome.error) : JSON.stringify(outcome.result);
        return { outcome, text: `${text}, with the state ${stateOf(item)}` };
      });
      this.#sometimes['a restored twin applied an entry']++;
      if (actual!.text !== expected!.text) {
        const original = `entry ${entry.index} of ${group} gives ${expected!.text}`;
        this.#violation ??= `${original}, but after a restore ${actual!.text}`;
      }
      if ('error' in expected!.outcome) throw expected!.outcome.error;
      return expected!.outcome.result;
    };
    return Object.assign(boundMembers(machine), { apply });
  }
}

function attempt(run: () => unknown): { readonly result: unknown } | { readonly error: unknown } {
  try {
    return { result: run() };
  } catch (error) {
    return { error };
  }
}

/** A restore rebuilds the locks, and they show only if the next entry happens to need one. */
function locksOf(machine: Machine): string {
  const status = jsonShardCodec.readAnswer(machine.query!(jsonShardCodec.statusQuery));
  const { transactions = [] } = status as ShardStatus;
  return transactions
    .map((lock) => JSON.stringify(lock))
    .sort()
    .join();
}

function stateOf(machine: Machine): string {
  return Array.from(machine.snapshot(), (chunk) => decoder.decode(chunk)).join('');
}
