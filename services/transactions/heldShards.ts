/**
 * The shards of a group that transactions hold, and what is run once they do: nobody else is served
 * with them meanwhile.
 */
import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import { PassingMap } from '../../actors/pending/passingMap.js';
import type { ShardObjection } from '../shards/shardable.js';
import type { Answer, TransactionVerdict } from './transactionOrder.js';

/** What the table wants of the state machine whose shards it holds. */
export interface PartRunner<C, R> {
  /** The name of this group. */
  readonly group: string;
  /** How often this group has left and become empty; undefined: never. */
  life(): number | undefined;
  /** *All* where a command is about every shard. */
  shardsOf(command: C): readonly number[] | 'all';
  /** Why a shard is not to be had here now, whatever transactions hold. */
  objectionTo(shard: number): ShardObjection | undefined;
  /** Whether a command changes nothing; without it, any may change something. */
  onlyReads?(command: C): boolean;
  /** What is answered if a command must not be run as it is; undefined if it may. */
  refuses(command: C): R | undefined;
  run(command: C, entry: AppliedEntry): R;
}

/** Why commands cannot be run now. */
export type Objection<R> = Extract<
  TransactionVerdict<R>,
  { readonly verdict: 'busy' | 'refused' | 'malformed' }
>;

/** Whom a shard waits for: a transaction by its lowest group and its name there. */
export interface ShardHold {
  readonly from: string;
  readonly transaction: number;
  /** Since when, by log time, ms since 1970. */
  readonly at: number;
  /** It will not change the shard: others can read that meanwhile. */
  readonly isRead?: boolean;
}

export class HeldShards<C, R> {
  readonly #runner: PartRunner<C, R>;
  readonly #held = new PassingMap<number, ShardHold>();

  constructor(runner: PartRunner<C, R>) {
    this.#runner = runner;
  }

  /** By shard, for whom it is held. */
  get all(): ReadonlyMap<number, ShardHold> {
    return this.#held.all;
  }

  /** Why these commands cannot be run now, all together. */
  objectionTo(commands: readonly C[]): Objection<R> | undefined {
    for (const command of commands) {
      const shards = this.#runner.shardsOf(command);
      // What is about all shards would have to hold them in every group.
      const isForAll = shards === 'all';
      if (isForAll) return { verdict: 'malformed', reason: 'a command is about all shards' };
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

  /** Serves the shards again, once the commands are run if they are to be. */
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
