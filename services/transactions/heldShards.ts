/**
 * The lock table of one group: the shards that transactions have locked. It also validates and runs
 * a transaction's commands.
 */
import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import { PassingMap } from '../../actors/pending/passingMap.js';
import type { ShardObjection } from '../shards/shardable.js';
import type { Answer, TransactionVerdict } from './transactionOrder.js';

/** The interface that a participant needs from its sharded state machine. */
export interface PartRunner<C, R> {
  /** The name of this group. */
  readonly group: string;
  /** This group's incarnation: how often it has left and been emptied. Undefined means 0. */
  life(): number | undefined;
  /** The shards that a command accesses, or `'all'`. */
  shardsOf(command: C): readonly number[] | 'all';
  /** Returns a redirect if the shard is migrating or owned by another group. Ignores locks. */
  objectionTo(shard: number): ShardObjection | undefined;
  /** Whether a command is read-only. If absent, every command counts as a write. */
  onlyReads?(command: C): boolean;
  /** Checks a command's precondition. Returns the rejection result, or undefined to vote yes. */
  refuses(command: C): R | undefined;
  run(command: C, entry: AppliedEntry): R;
}

/** The reason why commands cannot run now. */
export type Objection<R> = Extract<
  TransactionVerdict<R>,
  { readonly verdict: 'busy' | 'refused' | 'malformed' }
>;

/** The lock on one shard. `from` (the first participant) and `transaction` identify its owner. */
export interface ShardHold {
  readonly from: string;
  readonly transaction: number;
  /** When the lock was taken, in log time (ms since 1970). */
  readonly at: number;
  /** True for a read lock, which does not block queries. */
  readonly isRead?: boolean;
}

export class HeldShards<C, R> {
  readonly #runner: PartRunner<C, R>;
  readonly #held = new PassingMap<number, ShardHold>();

  constructor(runner: PartRunner<C, R>) {
    this.#runner = runner;
  }

  /** The locks, by shard. */
  get all(): ReadonlyMap<number, ShardHold> {
    return this.#held.all;
  }

  /** Returns the reason why the commands cannot all run now, or undefined if they can. */
  objectionTo(commands: readonly C[]): Objection<R> | undefined {
    for (const command of commands) {
      const shards = this.#runner.shardsOf(command);
      // Such a command would have to lock every shard of every group.
      const isForAll = shards === 'all';
      if (isForAll) return { verdict: 'malformed', reason: 'a command accesses all shards' };
      for (const shard of shards) {
        const held = this.#held.get(shard);
        const objection: ShardObjection | undefined =
          held === undefined
            ? this.#runner.objectionTo(shard)
            : { why: 'busy', shard, to: this.#runner.group };
        if (objection?.why === 'busy') return { verdict: 'busy', objection };
        if (objection !== undefined) return { verdict: 'refused', why: { objection } };
      }
    }
    for (const command of commands) {
      const refusal = this.#runner.refuses(command);
      if (refusal !== undefined) return { verdict: 'refused', why: { refusal } };
    }
    return undefined;
  }

  hold(commands: readonly C[], hold: ShardHold): void {
    const reads = { ...hold, isRead: true };
    for (const command of commands) {
      const own = this.#runner.onlyReads?.(command) ? reads : hold;
      for (const shard of this.#shardsOf([command])) {
        if (own === hold || !this.#held.has(shard)) this.#held.set(shard, own);
      }
    }
  }

  /** Unlocks the commands' shards. On commit, also runs the commands and returns their results. */
  free(
    commands: readonly C[],
    isDone: boolean,
    entry: AppliedEntry,
  ): readonly Answer<R>[] | undefined {
    this.release(commands);
    return isDone ? this.run(commands, entry) : undefined;
  }

  release(commands: readonly C[]): void {
    for (const shard of this.#shardsOf(commands)) this.#held.delete(shard);
  }

  #shardsOf(commands: readonly C[]): readonly number[] {
    return commands.flatMap((command) => {
      const shards = this.#runner.shardsOf(command);
      return shards === 'all' ? [] : shards;
    });
  }

  run(commands: readonly C[], entry: AppliedEntry): readonly Answer<R>[] {
    return commands.map((command) => {
      try {
        return { result: this.#runner.run(command, entry) };
      } catch (error) {
        return { error: error instanceof Error ? error.message : String(error) };
      }
    });
  }
}
