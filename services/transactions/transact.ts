/**
 * Cross-group transactions: two-phase commit with ordered locking.
 *
 * Each participant is a Raft group, and each protocol step is an entry in a participant's log.
 * Participants are sorted by name. The stored name of each step is in parentheses.
 *
 * 1. Prepare the first participant (`begin`). It locks its shards and stores the transaction
 *    record, which holds every participant's commands. The entry's index is the transaction id.
 * 2. Prepare the middle participants (`hold`), one at a time. Each locks its shards and votes.
 * 3. The last participant decides (`decide`): it validates and runs its commands in one entry,
 *    without locking (the last-agent optimization). That entry is the commit point.
 * 4. The middle participants commit or abort, in parallel (`end`).
 * 5. The first participant commits or aborts, and deletes the record (`close`).
 *
 * A transaction with one participant is a single entry (`run`). The caller is the coordinator, so
 * results go straight to it. If it dies or stalls, the first participant's leader takes over.
 *
 * Parts:
 * - This file: retries with backoff, and the transaction's deadline.
 * - `coordinator.ts`, `coordinatorMachine.ts`, `recoveryCoordinator.ts`: the coordinators.
 * - `participant.ts`, `lockTable.ts`: the replicated state of a participant. `shardTransactions.ts`
 *   connects it to a sharded state machine.
 * - `transactionCommand.ts`, `transactionCodec.ts`: the protocol commands and their encoding.
 * - `transactionBatcher.ts`, `livenessProbe.ts`: batching, and failing fast before locking.
 * - `readTransaction.ts`: read-only transactions, which take no locks and write no entries.
 *
 * Invariants:
 * - A shard is locked from its participant's prepare entry to its commit or abort entry.
 * - Locks are taken in ascending group order, so there are no deadlocks.
 * - The first decision is final, and every step after `begin` is idempotent. Any number of
 *   coordinators may therefore run one transaction concurrently.
 * - A participant remembers an outcome until the first participant's low watermark (`floor`) passes
 *   the transaction, and rejects later commands for it.
 *
 * Limits: a lock covers a whole shard. All commands must be known in advance. As in any two-phase
 * commit, locks stay held while a participant has no quorum, until it recovers or is declared lost.
 * Atomicity is not guaranteed for a transaction in flight when a participant is lost.
 */
import type { Clock } from '../../actors/time/clock.js';
import type { ShardObjection } from '../shards/shardable.js';
import type { SignsOfLife } from './signsOfLife.js';
import { TransactionDriver, type TransactionEnd } from './transactionDriver.js';
import type {
  Answers,
  OpenTransaction,
  Part,
  Refusal,
  TransactionAnswer,
} from './transactionOrder.js';

export interface TransactOptions<C, R> {
  /** Splits the transaction by group. Called for each attempt, because shards move. */
  readonly parts: () => readonly Part<C>[];
  /** Called with a redirect when a shard is not in the expected group. */
  readonly moved: (objection: ShardObjection) => void;
  readonly signs: SignsOfLife<C, R>;
  readonly clock: Clock;
  /** How long to retry, in ms. */
  readonly timeoutMs: number;
  /** Reports success at the commit point, without results, instead of waiting for all groups. */
  readonly isDecisionEnough?: boolean | undefined;
  /** If false, the transaction aborts on a conflict instead of waiting and retrying. */
  readonly isPatient?: boolean | undefined;
  /** Called at least once: when the transaction has finished in all groups, or has to wait. */
  readonly passed?: (() => void) | undefined;
}

/**
 * The outcome of a transaction. `done`: committed. `notDone`: certainly not applied. `unknown`:
 * either applied completely or not at all.
 */
export type Transacted<R> =
  | { readonly type: 'done'; readonly answers: Answers<R> }
  /** Aborted because a command's precondition failed. `refusal` is that command's result. */
  | { readonly type: 'refused'; readonly refusal: R }
  /** `invalid`: malformed, so nothing was applied and a retry cannot succeed. */
  | { readonly type: 'notDone' | 'unknown' | 'invalid'; readonly reason: string };

/** Upper limit of the exponential backoff between attempts, in ms. */
const restMaxMs = 32;

/** Runs a transaction as its coordinator, and calls `done` once with the outcome. */
export function transact<C, R>(
  options: TransactOptions<C, R>,
  done: (outcome: Transacted<R>) => void,
): void {
  new Attempts(options, done).begin();
}

class Attempts<C, R> {
  readonly #options: TransactOptions<C, R>;
  readonly #done: (outcome: Transacted<R>) => void;
  readonly #untilMs: number;
  #count = 0;

  constructor(options: TransactOptions<C, R>, done: (outcome: Transacted<R>) => void) {
    this.#options = options;
    this.#done = done;
    this.#untilMs = options.clock.monotonicMs() + options.timeoutMs;
  }

  begin(): void {
    const { signs, parts: partsOf } = this.#options;
    const parts = partsOf().toSorted((a, b) => (a.group < b.group ? -1 : 1));
    const [{ group, commands }, ...others] = parts as [Part<C>, ...Part<C>[]];
    const hear = (answer: TransactionAnswer<R>) => this.#hear(parts, answer);
    if (others.length === 0) return signs.ask(group, { order: 'run', commands }, hear);
    const names = others.map((part) => part.group);
    signs.from(names, (silent) => {
      if (silent === undefined) signs.ask(group, { order: 'begin', parts }, hear);
      else this.#again(`group ${silent} does not answer`);
    });
  }

  #hear(parts: readonly Part<C>[], answer: TransactionAnswer<R>): void {
    const { group } = parts[0]!;
    switch (answer.verdict) {
      case 'begun': {
        const { transaction, life, floor } = answer;
        return this.#drive({ transaction, life, parts }, floor);
      }
      case 'decided':
        return this.#end({ type: 'done', answers: { [group]: answer.answers ?? [] } });
      case 'busy':
        return this.#again(`shard ${answer.objection.shard} is locked by another transaction`);
      case 'refused':
        return this.#refuse(answer.why);
      // The command certainly had no effect, so a retry is safe.
      case 'notDone':
        return this.#again(`group ${group} is unavailable: ${answer.reason}`);
      case 'malformed':
        return this.#end({ type: 'invalid', reason: answer.reason });
      default: {
        const reason = answer.verdict === 'unknown' ? `: ${answer.reason}` : '';
        return this.#end({ type: 'unknown', reason: `group ${group} has not answered${reason}` });
      }
    }
  }

  #refuse(why: Refusal<R>): void {
    if ('refusal' in why) return this.#end({ type: 'refused', refusal: why.refusal });
    const { objection } = why;
    this.#options.moved(objection);
    this.#again(`shard ${objection.shard} has moved to ${objection.to || 'another group'}`);
  }

  /** Retries after an attempt that had no effect, unless the deadline has passed. */
  #again(reason: string): void {
    const { clock, isPatient = true, passed } = this.#options;
    const isOver = !isPatient || clock.monotonicMs() >= this.#untilMs;
    if (isOver) return this.#end({ type: 'notDone', reason });
    passed?.();
    clock.schedule(Math.min(restMaxMs, 2 ** this.#count++), () => this.begin());
  }

  #end(outcome: Transacted<R>): void {
    this.#done(outcome);
    this.#options.passed?.();
  }

  /** Coordinates the transaction until it finishes or the deadline passes. */
  #drive(transaction: OpenTransaction<C>, floor: number): void {
    const { signs, clock, isDecisionEnough, isPatient = true, passed } = this.#options;
    let isAnswered = false;
    const answer = (outcome: () => void) => {
      if (isAnswered) return;
      isAnswered = true;
      outcome();
    };
    const driver = new TransactionDriver<C, R>({
      transaction,
      floor: () => floor,
      ask: signs.ask,
      clock,
      isForAnother: false,
      patienceMs: isPatient ? undefined : 0,
      waits: passed,
      decided: () => {
        if (isDecisionEnough === true) answer(() => this.#done({ type: 'done', answers: {} }));
      },
      ended(end) {
        cancel();
        answer(() => conclude(end));
        passed?.();
      },
    });
    const conclude = (end: TransactionEnd<R>) => this.#conclude(transaction, end);
    const cancel = clock.schedule(this.#untilMs - clock.monotonicMs(), () => {
      driver.stop();
      const reason = 'not all groups have answered in time';
      answer(() => this.#done({ type: 'unknown', reason }));
      passed?.();
    });
  }

  #conclude({ parts }: OpenTransaction<C>, { isDone, answers, why }: TransactionEnd<R>): void {
    if (isDone === false) {
      return why === undefined
        ? this.#again('lock conflict with another transaction')
        : this.#refuse(why);
    }
    const isWhole = parts.every(({ group }) => Object.hasOwn(answers, group));
    if (isDone === true && isWhole) return this.#end({ type: 'done', answers });
    const reason =
      isDone === true
        ? 'committed, but the results were lost'
        : 'the outcome is no longer recorded';
    this.#end({ type: 'unknown', reason });
  }
}
