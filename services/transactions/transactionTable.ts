/**
 * The replicated state of a two-phase-commit participant: transaction records, votes, outcomes and
 * locks. Only protocol commands from the log and the loss of a group change it.
 *
 * Locked shards are busy to other requests, so no client sees part of a transaction. An outcome is
 * kept until the first participant's low watermark passes it, which makes late and duplicate
 * commands harmless.
 */
import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import { Numbered } from '../../actors/pending/numbered.js';
import { HeldShards, type PartRunner, type ShardHold } from './heldShards.js';
import type {
  Answer,
  Answers,
  OpenTransaction,
  Refusal,
  TransactionOrder,
  TransactionVerdict,
} from './transactionOrder.js';

type OrderOf<C, R, T extends TransactionOrder<C, R>['order']> = Extract<
  TransactionOrder<C, R>,
  { order: T }
>;

/**
 * A transaction at a middle or last participant: prepared (`held`), committed (`done`) or aborted
 * (`undone`).
 */
type Known<C, R> =
  | { readonly state: 'held'; readonly commands: readonly C[]; readonly at: number }
  | {
      readonly state: 'done' | 'undone';
      readonly answers?: readonly Answer<R>[] | undefined;
      readonly why?: Refusal<R> | undefined;
    };

/** The transactions that this group takes part in and that share one first participant. */
interface Source<C, R> {
  /** That group's incarnation. A later incarnation may be a new group with the same name. */
  readonly life: number;
  /** Low watermark: transactions with lower ids have finished. */
  floor: number;
  known: Map<number, Known<C, R>>;
}

/** The outcome of a transaction that a recovery coordinator finished. */
interface Closed<R> {
  readonly transaction: number;
  readonly isDone: boolean;
  readonly answers: Answers<R>;
}

/** The participant's state in snapshots. */
export interface PackedTransactions<C, R> {
  readonly open: readonly OpenTransaction<C>[];
  readonly next: number;
  readonly sources: readonly {
    readonly group: string;
    readonly life: number;
    readonly floor: number;
    readonly known: readonly (readonly [transaction: number, Known<C, R>])[];
  }[];
  readonly closed: readonly Closed<R>[];
}

/** How many outcomes of recovered transactions are kept for their original coordinators. */
const closedMax = 64;

export class TransactionTable<C, R> {
  readonly #runner: PartRunner<C, R>;
  readonly #open = new Numbered<OpenTransaction<C>>();
  readonly #sources = new Map<string, Source<C, R>>();
  readonly #held: HeldShards<C, R>;
  /** The low watermark while no transaction is open. */
  #next = 0;
  #closed: readonly Closed<R>[] = [];

  constructor(runner: PartRunner<C, R>, packed?: PackedTransactions<C, R>) {
    this.#runner = runner;
    this.#held = new HeldShards(runner);
    if (packed === undefined) return;
    this.#next = packed.next;
    this.#closed = packed.closed;
    for (const open of packed.open) {
      this.#open.set(open.transaction, open);
      const { transaction, at = 0, parts } = open;
      this.#held.hold(parts[0]!.commands, { from: runner.group, transaction, at });
    }
    for (const { group: from, life, floor, known } of packed.sources) {
      this.#sources.set(from, { life, floor, known: new Map(known) });
      for (const [transaction, one] of known) {
        if (one.state !== 'held') continue;
        this.#held.hold(one.commands, { from, transaction, at: one.at });
      }
    }
  }

  /** Returns the state for a snapshot, or undefined if there has never been a transaction. */
  pack(): PackedTransactions<C, R> | undefined {
    if (this.#next === 0 && this.#sources.size === 0) return undefined;
    const sources = [...this.#sources].map(([group, { life, floor, known }]) => ({
      group,
      life,
      floor,
      known: [...known],
    }));
    return { open: this.open, next: this.#next, sources, closed: this.#closed };
  }

  /** The unfinished transactions whose first participant is this group, oldest first. */
  get open(): readonly OpenTransaction<C>[] {
    return this.#open.all();
  }

  /** Every transaction that this group began with a lower id has finished. */
  get floor(): number {
    return this.#open.all()[0]?.transaction ?? this.#next;
  }

  /** The locks, by shard. */
  get held(): ReadonlyMap<number, ShardHold> {
    return this.#held.all;
  }

  /** Applies a protocol command from the log. */
  carryOut(order: TransactionOrder<C, R>, entry: AppliedEntry): TransactionVerdict<R> {
    if (order.order === 'run') return this.#runAll(order, entry);
    if (order.order === 'begin') return this.#begin(order, entry);
    if (order.order === 'close') return this.#close(order, entry);
    const source = this.#sourceOf(order);
    if (source === undefined || order.transaction < source.floor) return { verdict: 'over' };
    if (order.order === 'hold') return this.#holdFor(order, source, entry);
    return order.order === 'decide'
      ? this.#decide(order, source, entry)
      : this.#end(order, source, entry);
  }

  #runAll({ commands }: OrderOf<C, R, 'run'>, entry: AppliedEntry): TransactionVerdict<R> {
    const objection = this.#held.objectionTo(commands);
    if (objection !== undefined) return objection;
    return { verdict: 'decided', isDone: true, answers: this.#held.run(commands, entry) };
  }

  /**
   * Releases the locks of transactions whose first participant is permanently lost. Parts that have
   * not been committed here are discarded, whatever the decision was.
   */
  giveUp(isLost: (group: string) => boolean): void {
    for (const [group, source] of this.#sources) {
      if (isLost(group)) this.#forget(source, Number.POSITIVE_INFINITY);
    }
  }

  #begin({ parts }: OrderOf<C, R, 'begin'>, { index, at }: AppliedEntry): TransactionVerdict<R> {
    const isInOrder = parts.every(({ group }, i) => i === 0 || parts[i - 1]!.group < group);
    const [own] = parts;
    if (own?.group !== this.#runner.group || parts.length < 2 || !isInOrder) {
      return { verdict: 'malformed', reason: `group ${this.#runner.group} is not the first` };
    }
    const objection = this.#held.objectionTo(own.commands);
    if (objection !== undefined) return objection;
    const life = this.#runner.life();
    this.#open.set(index, { transaction: index, life, at, parts });
    this.#next = index + 1;
    this.#held.hold(own.commands, { from: own.group, transaction: index, at });
    return { verdict: 'begun', transaction: index, life, floor: this.floor };
  }

  #holdFor(
    { from, transaction, commands }: OrderOf<C, R, 'hold'>,
    { known }: Source<C, R>,
    { at }: AppliedEntry,
  ): TransactionVerdict<R> {
    // A duplicate prepare. If a decision exists, the last participant will report it.
    if (known.has(transaction)) return { verdict: 'held' };
    const objection = this.#held.objectionTo(commands);
    if (objection !== undefined) return objection;
    known.set(transaction, { state: 'held', commands, at });
    this.#held.hold(commands, { from, transaction, at });
    return { verdict: 'held' };
  }

  #decide(
    { transaction, commands, isReady }: OrderOf<C, R, 'decide'>,
    { known }: Source<C, R>,
    entry: AppliedEntry,
  ): TransactionVerdict<R> {
    const before = known.get(transaction);
    if (before !== undefined && before.state !== 'held') return decided(before);
    const objection = isReady ? this.#held.objectionTo(commands) : undefined;
    if (objection?.verdict === 'busy') return objection;
    const now: Known<C, R> =
      isReady && objection === undefined
        ? { state: 'done', answers: this.#held.run(commands, entry) }
        : { state: 'undone', why: objection?.verdict === 'refused' ? objection.why : undefined };
    known.set(transaction, now);
    return decided(now);
  }

  #end(
    { transaction, isDone }: OrderOf<C, R, 'end'>,
    { known }: Source<C, R>,
    entry: AppliedEntry,
  ): TransactionVerdict<R> {
    const before = known.get(transaction);
    if (before !== undefined && before.state !== 'held') {
      return { verdict: 'ended', answers: before.answers };
    }
    const answers =
      before === undefined ? undefined : this.#held.free(before.commands, isDone, entry);
    // Record the outcome even if never prepared here, so that a late prepare takes no locks.
    known.set(transaction, { state: isDone ? 'done' : 'undone', answers });
    return { verdict: 'ended', answers };
  }

  #close(
    { transaction, isDone, answers }: OrderOf<C, R, 'close'>,
    entry: AppliedEntry,
  ): TransactionVerdict<R> {
    const open = this.#open.take(transaction);
    if (open === undefined) {
      const known = this.#closed.find((one) => one.transaction === transaction);
      return { verdict: 'closed', isDone: known?.isDone, answers: known?.answers };
    }
    const { group, commands } = open.parts[0]!;
    const own = this.#held.free(commands, isDone, entry);
    const all = { ...answers, ...(own === undefined ? {} : { [group]: own }) };
    if (answers !== undefined) {
      const closed = { transaction, isDone, answers: all };
      this.#closed = [...this.#closed, closed].slice(-closedMax);
    }
    return { verdict: 'closed', isDone, answers: all };
  }

  /**
   * Returns the state kept for a first participant, after advancing its low watermark. Returns
   * undefined if the command comes from an earlier incarnation of that group.
   */
  #sourceOf({ from, life = 0, floor }: OrderOf<C, R, 'hold' | 'decide' | 'end'>) {
    const before = this.#sources.get(from);
    if (before !== undefined && life < before.life) return undefined;
    const isKnown = before?.life === life;
    const source: Source<C, R> = isKnown ? before : { life, floor: 0, known: new Map() };
    if (!isKnown) this.#forget(before, Number.POSITIVE_INFINITY);
    this.#sources.set(from, source);
    if (floor > source.floor) {
      source.floor = floor;
      this.#forget(source, floor);
    }
    return source;
  }

  #forget(source: Source<C, R> | undefined, floor: number): void {
    if (source === undefined) return;
    // Build a new Map, because deleted entries would stay in memory.
    const known = new Map<number, Known<C, R>>();
    for (const [transaction, one] of source.known) {
      if (transaction >= floor) known.set(transaction, one);
      else if (one.state === 'held') this.#held.release(one.commands);
    }
    source.known = known;
  }
}

function decided<C, R>(known: Exclude<Known<C, R>, { state: 'held' }>): TransactionVerdict<R> {
  const { state, answers, why } = known;
  return { verdict: 'decided', isDone: state === 'done', answers, why };
}
