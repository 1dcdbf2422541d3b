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

import type { Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import type { RequestOutcome } from '../../../../machines/state/outcome.js';
import type { ShardObjection } from '../shardable/shardable.js';
import { Coordinator, type CoordinatorResult } from './coordinator.js';
import type { LivenessProbe } from './livenessProbe.js';
import type {
  AbortReason,
  ParticipantResponse,
  ResultsByGroup,
  TransactionPart,
  TransactionRecord,
} from './transactionCommand.js';

export interface TransactOptions<C, R> {
  /**
   * Splits the transaction by group. Called for each attempt, because shards move. Returns
   * undefined if a move has left one command with shards in several groups.
   */
  readonly parts: () => readonly TransactionPart<C>[] | undefined;
  readonly onRedirect: (redirect: ShardObjection) => void;
  readonly probe: LivenessProbe<C, R>;
  readonly clock: Clock;
  /** How long to retry, in ms. */
  readonly timeoutMs: number;
  /**
   * If true, success is reported as soon as the commit is decided, without the commands' results.
   * Otherwise it is reported when all groups have finished.
   */
  readonly returnsAtCommit?: boolean | undefined;
  /** If false, the transaction aborts on a conflict instead of waiting and retrying. */
  readonly waitsForLocks?: boolean | undefined;
  /** Called when all groups have finished or the transaction blocks. May be called repeatedly. */
  readonly onSettledOrBlocked?: (() => void) | undefined;
}

/**
 * The outcome of a transaction. `done`: it committed. `notDone`: it was certainly not applied.
 * `unknown`: it was either applied fully or not at all.
 */
export type TransactionOutcome<R> =
  | RequestOutcome<{ readonly answers: ResultsByGroup<R> }>
  /** Aborted because a command's precondition failed. `refusal` is that command's result. */
  | { readonly type: 'refused'; readonly refusal: R }
  /** The transaction is malformed: nothing was applied, and retries fail. */
  | { readonly type: 'invalid'; readonly reason: string };

/** Runs a transaction as its coordinator, and calls `done` once with the outcome. */
export function transact<C, R>(
  options: TransactOptions<C, R>,
  done: (outcome: TransactionOutcome<R>) => void,
): void {
  new RetryLoop(options, done).startAttempt();
}

class RetryLoop<C, R> {
  readonly #options: TransactOptions<C, R>;
  readonly #done: (outcome: TransactionOutcome<R>) => void;
  readonly #deadlineMs: number;
  #retryCount = 0;

  constructor(options: TransactOptions<C, R>, done: (outcome: TransactionOutcome<R>) => void) {
    this.#options = options;
    this.#done = done;
    this.#deadlineMs = options.clock.monotonicMs() + options.timeoutMs;
  }

  startAttempt(): void {
    const { probe, parts: partsOf } = this.#options;
    const parts = partsOf()?.toSorted((a, b) => (a.group < b.group ? -1 : 1));
    if (parts === undefined) {
      return this.#finish({ type: 'invalid', reason: 'a command has shards in several groups' });
    }
    const [{ group, commands }, ...others] = parts as [TransactionPart<C>, ...TransactionPart<C>[]];
    const onResponse = (response: ParticipantResponse<R>) => this.#onFirstResponse(parts, response);
    if (others.length === 0) return probe.send(group, { order: 'run', commands }, onResponse);
    const otherGroups = others.map((part) => part.group);
    probe.checkResponsive(otherGroups, (unresponsiveGroup) => {
      if (unresponsiveGroup === undefined) probe.send(group, { order: 'begin', parts }, onResponse);
      else this.#retry(`group ${unresponsiveGroup} does not answer`);
    });
  }

  #onFirstResponse(parts: readonly TransactionPart<C>[], response: ParticipantResponse<R>): void {
    const { group } = parts[0]!;
    switch (response.verdict) {
      case 'begun': {
        // Leave it to the recovery coordinator, whose `drainedWaitMs` assumes no late requests.
        if (this.#options.clock.monotonicMs() >= this.#deadlineMs)
          return this.#finish({ type: 'unknown', reason: `group ${group} has answered too late` });
        const { transaction, life: incarnation, floor: lowWatermark } = response;
        return this.#coordinate({ transaction, life: incarnation, parts }, lowWatermark);
      }
      case 'decided':
        return this.#finish({ type: 'done', answers: { [group]: response.answers ?? [] } });
      case 'busy':
        return this.#retry(`shard ${response.objection.shard} is locked by another transaction`);
      case 'refused':
        return this.#onRejected(response.why);
      // The command certainly had no effect, so a retry is safe.
      case 'notDone':
        return this.#retry(`group ${group} is unavailable: ${response.reason}`);
      case 'malformed':
        return this.#finish({ type: 'invalid', reason: response.reason });
      default: {
        const reason = response.verdict === 'unknown' ? `: ${response.reason}` : '';
        return this.#finish({
          type: 'unknown',
          reason: `group ${group} has not answered${reason}`,
        });
      }
    }
  }

  #onRejected(rejection: AbortReason<R>): void {
    if ('refusal' in rejection)
      return this.#finish({ type: 'refused', refusal: rejection.refusal });
    const { objection } = rejection;
    this.#options.onRedirect(objection);
    this.#retry(`shard ${objection.shard} has moved to ${objection.to || 'another group'}`);
  }

  /** Retries after an attempt that had no effect, unless the deadline has passed. */
  #retry(reason: string): void {
    const { clock, waitsForLocks = true, onSettledOrBlocked } = this.#options;
    const shouldGiveUp = !waitsForLocks || clock.monotonicMs() >= this.#deadlineMs;
    if (shouldGiveUp) return this.#finish({ type: 'notDone', reason });
    onSettledOrBlocked?.();
    scheduleRetry(clock, 'transaction', () => this.startAttempt(), this.#retryCount++);
  }

  #finish(outcome: TransactionOutcome<R>): void {
    this.#done(outcome);
    this.#options.onSettledOrBlocked?.();
  }

  #coordinate(transaction: TransactionRecord<C>, lowWatermark: number): void {
    const { probe, clock, returnsAtCommit, onSettledOrBlocked } = this.#options;
    const { waitsForLocks = true } = this.#options;
    let isReported = false;
    const reportOnce = (report: () => void) => {
      if (isReported) return;
      isReported = true;
      report();
    };
    const coordinator = new Coordinator<C, R>({
      transaction,
      lowWatermark: () => lowWatermark,
      send: probe.send,
      clock,
      isRecovery: false,
      lockTimeoutMs: waitsForLocks ? undefined : 0,
      onBlocked: onSettledOrBlocked,
      onCommitted: () => {
        if (returnsAtCommit === true) reportOnce(() => this.#done({ type: 'done', answers: {} }));
      },
      onFinished(result) {
        cancelDeadline();
        reportOnce(() => finishOrRetry(result));
        onSettledOrBlocked?.();
      },
    });
    const finishOrRetry = (result: CoordinatorResult<R>) =>
      this.#finishOrRetry(transaction, result);
    const cancelDeadline = clock.schedule(this.#deadlineMs - clock.monotonicMs(), () => {
      coordinator.stop();
      const reason = 'not all groups have answered in time';
      reportOnce(() => this.#done({ type: 'unknown', reason }));
      onSettledOrBlocked?.();
    });
  }

  #finishOrRetry(
    { parts }: TransactionRecord<C>,
    { isCommitted, answers, abortReason }: CoordinatorResult<R>,
  ): void {
    if (isCommitted === false) {
      return abortReason === undefined
        ? this.#retry('lock conflict with another transaction')
        : this.#onRejected(abortReason);
    }
    const hasAllResults = parts.every(({ group }) => Object.hasOwn(answers, group));
    if (isCommitted === true && hasAllResults) return this.#finish({ type: 'done', answers });
    const reason =
      isCommitted === true
        ? 'committed, but the results were lost'
        : 'the outcome is no longer recorded';
    this.#finish({ type: 'unknown', reason });
  }
}
