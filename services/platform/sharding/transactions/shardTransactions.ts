/** Connects two-phase commit to a sharded state machine, and checks requests for lock conflicts. */
import type { LeaderCleanup, LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { UpcomingCalls } from '../../../../actors/applying/logAhead.js';
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import type { Shardable, ShardObjection } from '../shardable/shardable.js';
import type { Shards } from '../shardable/shardRanges.js';
import type { LockHolder, ShardLock } from './lockTable.js';
import { type PackedTransactions, Participant } from './participant.js';
import {
  type ConfirmDrained,
  type GroupExecutor,
  RecoveryCoordinator,
} from './recoveryCoordinator.js';
import type { TransactionCodec } from './transactionCodec.js';
import type { ParticipantResult } from './transactionCommand.js';

/** A shard that has been locked for this long, in ms, cannot start to move. */
const lockAgeMaxMs = 500;

export interface ShardTransactionsOptions<C, R> {
  readonly group: string;
  readonly machine: Pick<
    Shardable<C, R>,
    'shardsOf' | 'onlyReads' | 'refuses' | 'apply' | 'tick' | 'isOverBudget'
  >;
  /** The codec for protocol commands. If undefined, transactions are disabled. */
  readonly codec: TransactionCodec<C, R> | undefined;
  readonly neighbours: GroupExecutor<C>;
  /** Returns a redirect if the shard is migrating or owned by another group. Ignores locks. */
  readonly redirectFor: (shard: number) => ShardObjection | undefined;
  /** Whether time alone can change the shard. Servers may differ in this. */
  readonly mayAge: (shard: number) => boolean;
  /** Returns how many times this group has left the shard plan. Undefined means 0. */
  readonly incarnation: () => number | undefined;
  readonly isGroupLost: (group: string) => boolean;
}

export class ShardTransactions<C, R> {
  /** Outcome counts of the transactions that this group began. Only the leader counts them. */
  readonly outcomes = { committed: 0, aborted: 0 };
  readonly #options: ShardTransactionsOptions<C, R>;
  #participant: Participant<C, R>;
  #recovery: RecoveryCoordinator<C, R> | undefined;

  constructor(options: ShardTransactionsOptions<C, R>) {
    this.#options = options;
    this.#participant = this.#createParticipant(undefined);
  }

  get locks(): ReadonlyMap<number, ShardLock> {
    return this.#participant.locks;
  }

  /**
   * The oldest transaction comes first. The list is part of the result of log entries, so it must
   * not follow the order of the lock table, which differs after a restore from a snapshot. Ties
   * have the order of a restored table, so an entry of an existing log keeps its result if that
   * result was the same with and without a restore.
   */
  get lockHolders(): readonly LockHolder[] {
    const byId = new Map<string, LockHolder & { readonly shards: number[] }>();
    for (const [shard, { from, transaction, at }] of this.#participant.locks) {
      const key = `${transaction} ${from}`;
      const holder = byId.get(key);
      if (holder !== undefined) holder.shards.push(shard);
      else {
        const groups = this.#groupsOf(from, transaction);
        byId.set(key, { from, transaction, at, shards: [shard], ...groups });
      }
    }
    const { origins } = this.#participant;
    return [...byId.values()].sort(
      (a, b) => a.at - b.at || origins.indexOf(a.from) - origins.indexOf(b.from),
    );
  }

  #groupsOf(from: string, id: number): Pick<LockHolder, 'groups'> {
    if (from !== this.#options.group) return {};
    const open = this.#participant.open.find(({ transaction }) => transaction === id);
    return { groups: open!.parts.map(({ group }) => group) };
  }

  /** Applies a command of the transaction protocol. Returns undefined for any other command. */
  apply(command: C, entry: AppliedEntry): R | undefined {
    const { codec, machine } = this.#options;
    const protocolCommand = codec?.readOrder(command);
    if (protocolCommand === undefined) return undefined;
    machine.tick?.(entry.at);
    if (protocolCommand.order === 'close' && this.#recovery !== undefined) {
      const { transaction, isDone } = protocolCommand;
      if (this.#participant.isOpen(transaction)) this.outcomes[isDone ? 'committed' : 'aborted']++;
    }
    const verdict: ParticipantResult<R> = this.#participant.apply(protocolCommand, entry);
    this.#recovery?.reconcile();
    return codec!.answer(verdict);
  }

  /** Predicts the calls that `apply` makes to the machine. Returns undefined where `apply` does. */
  callsOf(command: C): UpcomingCalls<C> | undefined {
    const protocolCommand = this.#options.codec?.readOrder(command);
    if (protocolCommand === undefined) return undefined;
    const isDivisible = protocolCommand.order === 'run' && protocolCommand.isDivisible === true;
    return {
      commands: [undefined, ...this.#participant.commandsRunBy(protocolCommand)],
      isDivisible,
    };
  }

  /**
   * Returns a `busy` redirect if one of the shards is locked. A read lock blocks queries only if
   * the shard can age. The transaction reads it after the commit point, so a query could otherwise
   * see the transaction's writes together with data that the transaction later finds expired.
   */
  lockConflict(shards: readonly number[] | 'all', isQuery = false): ShardObjection | undefined {
    const { locks } = this.#participant;
    if (locks.size === 0) return undefined;
    const isBlocked = (candidate: number) =>
      locks.has(candidate) &&
      !(isQuery && locks.get(candidate)!.isRead && !this.#options.mayAge(candidate));
    const shard = (shards === 'all' ? this.#lockedShards : shards).find(isBlocked);
    return shard === undefined ? undefined : { why: 'busy', shard, to: this.#options.group };
  }

  /** Abandons the transactions begun by permanently lost groups. */
  abandonLostGroups(): void {
    this.#participant.abandonLostGroups(this.#options.isGroupLost);
  }

  /** Whether any of the shards is locked. A locked shard may change, so it cannot move. */
  isAnyLocked({ first, last }: Shards): boolean {
    return [...this.#participant.locks.keys()].some((shard) => first <= shard && shard <= last);
  }

  /** Returns a shard of the range that has been locked for {@link lockAgeMaxMs} or more, if any. */
  findLongLockedShard({ first, last }: Shards, nowMs: number): number | undefined {
    const { locks } = this.#participant;
    return this.#lockedShards.find(
      (shard) => first <= shard && shard <= last && nowMs - locks.get(shard)!.at >= lockAgeMaxMs,
    );
  }

  /**
   * The shards in the order in which they were locked, so that every server names the same one in a
   * result. Sorting them by number would change the results of entries in existing logs.
   */
  get #lockedShards(): readonly number[] {
    return this.lockHolders.flatMap(({ shards }) => shards);
  }

  /** Returns the state for a snapshot, or undefined if there has never been a transaction. */
  pack(): PackedTransactions<C, R> | undefined {
    return this.#participant.pack();
  }

  restore(packed: unknown): void {
    this.#participant = this.#createParticipant(packed as PackedTransactions<C, R> | undefined);
    this.#recovery?.reconcile();
  }

  /** Starts the recovery coordinator on the leader. Returns the function that stops it. */
  lead(leaderContext: LeaderContext<C>, confirmDrained: ConfirmDrained): LeaderCleanup {
    const { codec, neighbours, group } = this.#options;
    if (codec === undefined) return () => {};
    const participant = () => this.#participant;
    const isLost = this.#options.isGroupLost;
    const options = {
      leaderContext,
      codec,
      neighbours,
      group,
      participant,
      isLost,
      confirmDrained,
    };
    const recovery = new RecoveryCoordinator(options);
    this.#recovery = recovery;
    return () => {
      this.#recovery = undefined;
      recovery.stop();
    };
  }

  #createParticipant(packed: PackedTransactions<C, R> | undefined): Participant<C, R> {
    const { group, machine, redirectFor, incarnation } = this.#options;
    const host = {
      group,
      incarnation,
      redirectFor,
      shardsOf: (command: C) => machine.shardsOf(command),
      onlyReads: (command: C) => machine.onlyReads?.(command) === true,
      refuses: (command: C) => machine.refuses?.(command),
      isOverBudget: () => machine.isOverBudget?.() === true,
      run: (command: C, entry: AppliedEntry) => machine.apply(command, entry),
    };
    return new Participant(host, packed);
  }
}
