/** Holds one group's transaction locks, and validates and runs the commands of a transaction. */

import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import { ShortLivedMap } from '../../../../actors/basics/shortLivedMap.js';
import { invariant } from '../../../../machines/basics/invariant.js';
import type { ShardObjection } from '../shardable/shardable.js';
import type { CommandResult, ParticipantResult } from './transactionCommand.js';

export interface ParticipantHost<C, R> {
  readonly group: string;
  /** Returns how many times this group has left the shard plan. Undefined means 0. */
  incarnation(): number | undefined;
  shardsOf(command: C): readonly number[] | 'all';
  /** Returns a redirect if the shard is migrating or owned by another group. Ignores locks. */
  redirectFor(shard: number): ShardObjection | undefined;
  /** Whether a command is read-only. If absent, every command counts as a write. */
  onlyReads?(command: C): boolean;
  /** Checks a command's precondition. Returns the rejection result, or undefined to vote yes. */
  refuses(command: C): R | undefined;
  run(command: C, entry: AppliedEntry): R;
  /** Whether the current log entry has used its budget. */
  isOverBudget?(): boolean;
}

export type PrepareFailure<R> = Extract<
  ParticipantResult<R>,
  { readonly verdict: 'busy' | 'refused' | 'malformed' }
>;

/** A shard's lock. The transaction that holds it is identified by `from` and its id. */
export interface ShardLock {
  readonly from: string;
  readonly transaction: number;
  /** When the lock was taken, in log time (ms since 1970). */
  readonly at: number;
  /** True for a read lock, which blocks queries only if the shard can age. */
  readonly isRead?: boolean;
}

/** A cross-group transaction that has locked shards in this group. */
export interface LockHolder {
  /** The name of the first participant. With `transaction`, it identifies the transaction. */
  readonly from: string;
  readonly transaction: number;
  readonly shards: readonly number[];
  /** When the locks were taken, in log time (ms since 1970). */
  readonly at: number;
  /** The names of all participating groups. Only the first participant knows them. */
  readonly groups?: readonly string[] | undefined;
}

export class LockTable<C, R> {
  readonly #host: ParticipantHost<C, R>;
  readonly #locks = new ShortLivedMap<number, ShardLock>();

  constructor(host: ParticipantHost<C, R>) {
    this.#host = host;
  }

  get all(): ReadonlyMap<number, ShardLock> {
    return this.#locks.all;
  }

  /** Returns the reason why the commands cannot all run now, or undefined if they can. */
  validate(commands: readonly C[]): PrepareFailure<R> | undefined {
    for (const command of commands) {
      const shards = this.#host.shardsOf(command);
      // A command that accesses `'all'` would have to lock every shard of every group.
      if (shards === 'all')
        return { verdict: 'malformed', reason: 'a command accesses all shards' };
      for (const shard of shards) {
        const existingLock = this.#locks.get(shard);
        const objection: ShardObjection | undefined =
          existingLock === undefined
            ? this.#host.redirectFor(shard)
            : { why: 'busy', shard, to: this.#host.group };
        if (objection?.why === 'busy') return { verdict: 'busy', objection };
        if (objection !== undefined) return { verdict: 'refused', why: { objection } };
      }
    }
    for (const command of commands) {
      const refusal = this.#host.refuses(command);
      if (refusal !== undefined) return { verdict: 'refused', why: { refusal } };
    }
    return undefined;
  }

  /** Locks the shards of commands that have passed `validate`. */
  prepare(commands: readonly C[], lock: ShardLock): void {
    const shards = this.#shardsOf(commands);
    invariant(!shards.some((shard) => this.#locks.has(shard)), 'LocksAreExclusive');
    this.lock(commands, lock);
    invariant(
      shards.every((shard) => this.#locks.has(shard)),
      'PreparedShardsAreLocked',
    );
  }

  lock(commands: readonly C[], lock: ShardLock): void {
    const readLock = { ...lock, isRead: true };
    for (const command of commands) {
      const commandLock = this.#host.onlyReads?.(command) ? readLock : lock;
      for (const shard of this.#shardsOf([command])) {
        if (commandLock === lock || !this.#locks.has(shard)) this.#locks.set(shard, commandLock);
      }
    }
  }

  /** Unlocks the commands' shards. On commit, also runs the commands and returns their results. */
  commitOrAbort(
    commands: readonly C[],
    isCommitted: boolean,
    entry: AppliedEntry,
  ): readonly CommandResult<R>[] | undefined {
    this.unlock(commands);
    return isCommitted ? this.run(commands, entry) : undefined;
  }

  unlock(commands: readonly C[]): void {
    for (const shard of this.#shardsOf(commands)) this.#locks.delete(shard);
  }

  #shardsOf(commands: readonly C[]): readonly number[] {
    return commands.flatMap((command) => {
      const shards = this.#host.shardsOf(command);
      return shards === 'all' ? [] : shards;
    });
  }

  run(commands: readonly C[], entry: AppliedEntry): readonly CommandResult<R>[] {
    return commands.map((command) => {
      try {
        return { result: this.#host.run(command, entry) };
      } catch (error) {
        return { error: error instanceof Error ? error.message : String(error) };
      }
    });
  }
}
