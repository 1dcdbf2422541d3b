/**
 * Connects two-phase commit to one group's sharded state machine: applies protocol commands,
 * reports locks, and runs the recovery coordinator while this server leads.
 */
import type { LeaveOffice, Office } from '../../actors/applying/office.js';
import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import type { Shardable, ShardObjection } from '../shards/shardable.js';
import type { ShardOrder, ShardVerdict } from '../shards/shardOrder.js';
import type { Shards } from '../shards/shardRanges.js';
import type { HoldingTransaction } from '../shards/shardStatus.js';
import type { ShardHold } from './heldShards.js';
import type { TransactionCodec } from './transactionCodec.js';
import type { TransactionVerdict } from './transactionOrder.js';
import { type GroupsExecute, TransactionSuccessor } from './transactionSuccessor.js';
import { type PackedTransactions, TransactionTable } from './transactionTable.js';

/** A lock of this age, in ms, prevents a move of its shard from starting. */
const heldMsMax = 500;

export interface ShardTransactionsOptions<C, R> {
  /** The name of this group. */
  readonly group: string;
  readonly machine: Pick<Shardable<C, R>, 'shardsOf' | 'onlyReads' | 'refuses' | 'apply' | 'tick'>;
  /** Undefined disables transactions. */
  readonly codec: TransactionCodec<C, R> | undefined;
  readonly neighbours: GroupsExecute<C>;
  /** Returns a redirect if the shard is migrating or owned by another group. Ignores locks. */
  readonly objectionTo: (shard: number) => ShardObjection | undefined;
  /** This group's incarnation: how often it has left and been emptied. Undefined means 0. */
  readonly life: () => number | undefined;
}

export class ShardTransactions<C, R> {
  readonly #options: ShardTransactionsOptions<C, R>;
  #table: TransactionTable<C, R>;
  #successor: TransactionSuccessor<C, R> | undefined;
  #isLost: (group: string) => boolean = () => false;

  constructor(options: ShardTransactionsOptions<C, R>) {
    this.#options = options;
    this.#table = this.#tableOf(undefined);
  }

  /** The locks, by shard. */
  get held(): ReadonlyMap<number, ShardHold> {
    return this.#table.held;
  }

  /** The transactions that have locks in this group, for status queries. */
  get holding(): readonly HoldingTransaction[] {
    const byName = new Map<string, HoldingTransaction & { readonly shards: number[] }>();
    for (const [shard, { from, transaction, at }] of this.#table.held) {
      const name = `${transaction} ${from}`;
      const known = byName.get(name);
      if (known !== undefined) known.shards.push(shard);
      else
        byName.set(name, {
          from,
          transaction,
          at,
          shards: [shard],
          ...this.#groupsOf(from, transaction),
        });
    }
    return [...byName.values()];
  }

  #groupsOf(from: string, name: number): Pick<HoldingTransaction, 'groups'> {
    if (from !== this.#options.group) return {};
    const open = this.#table.open.find(({ transaction }) => transaction === name);
    return { groups: open!.parts.map(({ group }) => group) };
  }

  /** Applies a command of the transaction protocol. Returns undefined for any other command. */
  apply(command: C, entry: AppliedEntry): R | undefined {
    const { codec, machine } = this.#options;
    const order = codec?.readOrder(command);
    if (order === undefined) return undefined;
    machine.tick?.(entry.at);
    const verdict: TransactionVerdict<R> = this.#table.carryOut(order, entry);
    this.#successor?.look();
    return codec!.answer(verdict);
  }

  /** Returns a `busy` redirect if one of the shards is locked. Read locks do not block queries. */
  objectionTo(shards: readonly number[] | 'all', isQuery = false): ShardObjection | undefined {
    const { held } = this.#table;
    if (held.size === 0) return undefined;
    const isInTheWay = (one: number) => held.has(one) && !(isQuery && held.get(one)!.isRead);
    const shard = (shards === 'all' ? [...held.keys()] : shards).find(isInTheWay);
    return shard === undefined ? undefined : { why: 'busy', shard, to: this.#options.group };
  }

  /**
   * Abandons the transactions begun by permanently lost groups, and stops contacting such groups.
   */
  giveUp(isLost: (group: string) => boolean): void {
    this.#isLost = isLost;
    this.#table.giveUp(isLost);
  }

  /** Whether any of the shards is locked. A locked shard may still change, so it cannot be sent. */
  holds({ first, last }: Shards): boolean {
    return [...this.#table.held.keys()].some((shard) => first <= shard && shard <= last);
  }

  /** Returns a shard of the range that has been locked for {@link lockAgeMaxMs} or more, if any. */
  objectionToMove(order: ShardOrder, { at }: AppliedEntry): ShardVerdict | undefined {
    if (order.order !== 'begin') return undefined;
    for (const [shard, hold] of this.#table.held) {
      if (shard < order.first || order.last < shard || at - hold.at < heldMsMax) continue;
      return { verdict: 'notBegun', reason: `shard ${shard} is held by a transaction` };
    }
    return undefined;
  }

  /** Returns the state for a snapshot, or undefined if there has never been a transaction. */
  pack(): PackedTransactions<C, R> | undefined {
    return this.#table.pack();
  }

  /** Restores the state that {@link pack} returned. */
  restore(packed: unknown): void {
    this.#table = this.#tableOf(packed as PackedTransactions<C, R> | undefined);
    this.#successor?.look();
  }

  /** Starts the recovery coordinator on the leader. Returns the function that stops it. */
  lead(office: Office<C>): LeaveOffice {
    const { codec, neighbours, group } = this.#options;
    if (codec === undefined) return () => {};
    const table = () => this.#table;
    const successor = new TransactionSuccessor({
      office,
      codec,
      neighbours,
      group,
      table,
      isLost: (name) => this.#isLost(name),
    });
    this.#successor = successor;
    return () => {
      this.#successor = undefined;
      successor.leave();
    };
  }

  #tableOf(packed: PackedTransactions<C, R> | undefined): TransactionTable<C, R> {
    const { group, machine, objectionTo, life } = this.#options;
    const runner = {
      group,
      life,
      objectionTo,
      shardsOf: (command: C) => machine.shardsOf(command),
      onlyReads: (command: C) => machine.onlyReads?.(command) === true,
      refuses: (command: C) => machine.refuses?.(command),
      run: (command: C, entry: AppliedEntry) => machine.apply(command, entry),
    };
    return new TransactionTable(runner, packed);
  }
}
