/**
 * The replicated state of a two-phase-commit participant: transaction records, votes, outcomes and
 * locks. This state changes only through protocol commands from the log, or when a group is lost.
 *
 * Other requests for locked shards are answered with `busy`, so no client sees part of a
 * transaction. An outcome is kept until the first participant reports that the transaction and all
 * earlier ones have finished. Keeping outcomes makes late and duplicate commands harmless.
 */

import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import { SequenceMap } from '../../../../actors/pending/sequenceMap.js';
import { invariant } from '../../../../machines/basics/invariant.js';
import { LockTable, type ParticipantHost, type ShardLock } from './lockTable.js';
import type {
  AbortReason,
  CommandResult,
  ParticipantResult,
  ResultsByGroup,
  TransactionCommand,
  TransactionRecord,
} from './transactionCommand.js';

type CommandOf<C, R, T extends TransactionCommand<C, R>['order']> = Extract<
  TransactionCommand<C, R>,
  { order: T }
>;

/**
 * A transaction's state in any participant but the first: `held` (prepared), `done` (committed) or
 * `undone` (aborted).
 */
type ParticipantRecord<C, R> =
  | { readonly state: 'held'; readonly commands: readonly C[]; readonly at: number }
  | {
      readonly state: 'done' | 'undone';
      readonly answers?: readonly CommandResult<R>[] | undefined;
      readonly why?: AbortReason<R> | undefined;
    };

/** This group's records of the transactions that a particular other group began. */
interface OriginState<C, R> {
  /** The first participant's incarnation number. It increases when the group's name is reused. */
  readonly incarnation: number;
  /** Low watermark: transactions with lower ids have finished. */
  floor: number;
  known: Map<number, ParticipantRecord<C, R>>;
}

interface RecoveredOutcome<R> {
  readonly transaction: number;
  readonly isDone: boolean;
  readonly answers: ResultsByGroup<R>;
}

/** The participant's state in snapshots. */
export interface PackedTransactions<C, R> {
  readonly open: readonly TransactionRecord<C>[];
  readonly next: number;
  readonly sources: readonly {
    readonly group: string;
    /** The group's incarnation number. */
    readonly life: number;
    readonly floor: number;
    readonly known: readonly (readonly [transaction: number, ParticipantRecord<C, R>])[];
  }[];
  readonly closed: readonly RecoveredOutcome<R>[];
}

/** How many outcomes of recovered transactions are kept for the original coordinators to fetch. */
const recoveredOutcomesMax = 64;

export class Participant<C, R> {
  readonly #host: ParticipantHost<C, R>;
  readonly #openTransactions = new SequenceMap<TransactionRecord<C>>();
  readonly #origins = new Map<string, OriginState<C, R>>();
  readonly #locks: LockTable<C, R>;
  /** A lower bound for the next transaction id. It is the low watermark while none is open. */
  #nextId = 0;
  #recoveredOutcomes: readonly RecoveredOutcome<R>[] = [];

  constructor(host: ParticipantHost<C, R>, packed?: PackedTransactions<C, R>) {
    this.#host = host;
    this.#locks = new LockTable(host);
    if (packed === undefined) return;
    this.#nextId = packed.next;
    this.#recoveredOutcomes = packed.closed;
    for (const open of packed.open) {
      this.#openTransactions.set(open.transaction, open);
      const { transaction, at = 0, parts } = open;
      this.#locks.lock(parts[0]!.commands, { from: host.group, transaction, at });
    }
    for (const { group: from, life: incarnation, floor, known } of packed.sources) {
      this.#origins.set(from, { incarnation, floor, known: new Map(known) });
      for (const [transaction, record] of known) {
        if (record.state !== 'held') continue;
        this.#locks.lock(record.commands, { from, transaction, at: record.at });
      }
    }
  }

  /** Returns the state for a snapshot, or undefined if there has never been a transaction. */
  pack(): PackedTransactions<C, R> | undefined {
    if (this.#nextId === 0 && this.#origins.size === 0) return undefined;
    const sources = [...this.#origins].map(([group, { incarnation, floor, known }]) => ({
      group,
      life: incarnation,
      floor,
      known: [...known],
    }));
    return { open: this.open, next: this.#nextId, sources, closed: this.#recoveredOutcomes };
  }

  /** The unfinished transactions whose first participant is this group, oldest first. */
  get open(): readonly TransactionRecord<C>[] {
    return this.#openTransactions.all();
  }

  isOpen(transaction: number): boolean {
    return this.#openTransactions.get(transaction) !== undefined;
  }

  /** The low watermark: every transaction that this group began with a lower id has finished. */
  get lowWatermark(): number {
    return this.#openTransactions.all()[0]?.transaction ?? this.#nextId;
  }

  /** The groups that have begun transactions here, in the order in which a restore locks them. */
  get origins(): readonly string[] {
    return [this.#host.group, ...this.#origins.keys()];
  }

  get locks(): ReadonlyMap<number, ShardLock> {
    return this.#locks.all;
  }

  apply(command: TransactionCommand<C, R>, entry: AppliedEntry): ParticipantResult<R> {
    if (command.order === 'run') return this.#commitOnePhase(command, entry);
    if (command.order === 'begin') return this.#prepareFirst(command, entry);
    if (command.order === 'close') return this.#resolveFirst(command, entry);
    const origin = this.#originOf(command);
    if (origin === undefined || command.transaction < origin.floor) return { verdict: 'over' };
    if (command.order === 'hold') return this.#prepareMiddle(command, origin, entry);
    return command.order === 'decide'
      ? this.#decide(command, origin, entry)
      : this.#resolveMiddle(command, origin, entry);
  }

  #commitOnePhase(
    { commands, isDivisible }: CommandOf<C, R, 'run'>,
    entry: AppliedEntry,
  ): ParticipantResult<R> {
    const failure = this.#locks.validate(commands);
    if (failure !== undefined) return failure;
    const answers: CommandResult<R>[] = [];
    for (const command of commands) {
      answers.push(this.#locks.run([command], entry)[0]!);
      if (isDivisible === true && this.#host.isOverBudget?.() === true) break;
    }
    return { verdict: 'decided', isDone: true, answers };
  }

  /** Returns the machine's commands that applying `command` runs, unless it is rejected. */
  commandsRunBy(command: TransactionCommand<C, R>): readonly C[] {
    if (command.order === 'run' || command.order === 'decide') return command.commands;
    if (command.order === 'begin' || command.order === 'hold' || !command.isDone) return [];
    if (command.order === 'close') {
      return this.#openTransactions.get(command.transaction)?.parts[0]!.commands ?? [];
    }
    const record = this.#origins.get(command.from)?.known.get(command.transaction);
    return record?.state === 'held' ? record.commands : [];
  }

  /**
   * Releases the locks of transactions whose first participant is permanently lost. Parts that have
   * not been committed here are discarded, whatever the decision was.
   */
  abandonLostGroups(isLost: (group: string) => boolean): void {
    for (const [group, origin] of this.#origins) {
      if (isLost(group)) this.#forgetBelow(origin, Number.POSITIVE_INFINITY);
    }
  }

  #prepareFirst(
    { parts }: CommandOf<C, R, 'begin'>,
    { index, at }: AppliedEntry,
  ): ParticipantResult<R> {
    const isInOrder = parts.every(({ group }, i) => i === 0 || parts[i - 1]!.group < group);
    const [ownPart] = parts;
    if (ownPart?.group !== this.#host.group || parts.length < 2 || !isInOrder) {
      return { verdict: 'malformed', reason: `group ${this.#host.group} is not the first` };
    }
    const failure = this.#locks.validate(ownPart.commands);
    if (failure !== undefined) return failure;
    const incarnation = this.#host.incarnation();
    this.#openTransactions.set(index, { transaction: index, life: incarnation, at, parts });
    this.#nextId = index + 1;
    this.#locks.prepare(ownPart.commands, { from: ownPart.group, transaction: index, at });
    return { verdict: 'begun', transaction: index, life: incarnation, floor: this.lowWatermark };
  }

  #prepareMiddle(
    { from, transaction, commands }: CommandOf<C, R, 'hold'>,
    { known }: OriginState<C, R>,
    { at }: AppliedEntry,
  ): ParticipantResult<R> {
    // This prepare is a duplicate. If the transaction has already been decided, the coordinator
    // learns that from the last participant.
    if (known.has(transaction)) return { verdict: 'held' };
    const failure = this.#locks.validate(commands);
    if (failure !== undefined) return failure;
    known.set(transaction, { state: 'held', commands, at });
    this.#locks.prepare(commands, { from, transaction, at });
    return { verdict: 'held' };
  }

  #decide(
    { transaction, commands, isReady }: CommandOf<C, R, 'decide'>,
    { known }: OriginState<C, R>,
    entry: AppliedEntry,
  ): ParticipantResult<R> {
    const existing = known.get(transaction);
    if (existing !== undefined && existing.state !== 'held') return decisionResult(existing);
    assertUndecided(known.get(transaction));
    const failure = isReady ? this.#locks.validate(commands) : undefined;
    if (failure?.verdict === 'busy') return failure;
    const decision: ParticipantRecord<C, R> =
      isReady && failure === undefined
        ? { state: 'done', answers: this.#locks.run(commands, entry) }
        : { state: 'undone', why: failure?.verdict === 'refused' ? failure.why : undefined };
    known.set(transaction, decision);
    return decisionResult(decision);
  }

  #resolveMiddle(
    { transaction, isDone }: CommandOf<C, R, 'end'>,
    { known }: OriginState<C, R>,
    entry: AppliedEntry,
  ): ParticipantResult<R> {
    const existing = known.get(transaction);
    if (existing !== undefined && existing.state !== 'held') {
      return { verdict: 'ended', answers: existing.answers };
    }
    assertUndecided(known.get(transaction));
    const answers =
      existing === undefined
        ? undefined
        : this.#locks.commitOrAbort(existing.commands, isDone, entry);
    // Record the outcome even if no prepare has arrived, so that a late prepare takes no locks.
    known.set(transaction, { state: isDone ? 'done' : 'undone', answers });
    return { verdict: 'ended', answers };
  }

  #resolveFirst(
    { transaction, isDone, answers }: CommandOf<C, R, 'close'>,
    entry: AppliedEntry,
  ): ParticipantResult<R> {
    const open = this.#openTransactions.take(transaction);
    if (open === undefined) {
      const outcome = this.#recoveredOutcomes.find((record) => record.transaction === transaction);
      return { verdict: 'closed', isDone: outcome?.isDone, answers: outcome?.answers };
    }
    const { group, commands } = open.parts[0]!;
    const ownResults = this.#locks.commitOrAbort(commands, isDone, entry);
    const allResults = { ...answers, ...(ownResults === undefined ? {} : { [group]: ownResults }) };
    if (answers !== undefined) {
      const recoveredOutcome = { transaction, isDone, answers: allResults };
      this.#recoveredOutcomes = [...this.#recoveredOutcomes, recoveredOutcome].slice(
        -recoveredOutcomesMax,
      );
    }
    return { verdict: 'closed', isDone, answers: allResults };
  }

  /**
   * Returns this group's records of the transactions that group `from` began. Records with ids
   * below `floor` are dropped first. Returns undefined if the command is from an earlier
   * incarnation of group `from`.
   */
  #originOf({ from, life: incarnation = 0, floor }: CommandOf<C, R, 'hold' | 'decide' | 'end'>) {
    const existing = this.#origins.get(from);
    if (existing !== undefined && incarnation < existing.incarnation) return undefined;
    const isSameIncarnation = existing?.incarnation === incarnation;
    const origin: OriginState<C, R> = isSameIncarnation
      ? existing
      : { incarnation, floor: 0, known: new Map() };
    if (!isSameIncarnation) this.#forgetBelow(existing, Number.POSITIVE_INFINITY);
    this.#origins.set(from, origin);
    if (floor > origin.floor) {
      origin.floor = floor;
      this.#forgetBelow(origin, floor);
    }
    return origin;
  }

  #forgetBelow(origin: OriginState<C, R> | undefined, floor: number): void {
    if (origin === undefined) return;
    // Build a new Map, because entries deleted from the old Map would stay in memory.
    const remaining = new Map<number, ParticipantRecord<C, R>>();
    for (const [transaction, record] of origin.known) {
      if (transaction >= floor) remaining.set(transaction, record);
      else if (record.state === 'held') this.#locks.unlock(record.commands);
    }
    origin.known = remaining;
  }
}

function assertUndecided(record: ParticipantRecord<unknown, unknown> | undefined): void {
  invariant(record === undefined || record.state === 'held', 'TransactionDecisionIsFinal');
}

function decisionResult<C, R>(
  record: Exclude<ParticipantRecord<C, R>, { state: 'held' }>,
): ParticipantResult<R> {
  const { state, answers, why } = record;
  return { verdict: 'decided', isDone: state === 'done', answers, why };
}
