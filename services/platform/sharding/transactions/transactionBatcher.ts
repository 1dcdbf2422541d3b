/**
 * Transaction batching, similar to group commit in a log. A batch of transactions over the same
 * groups costs as many round trips and entries as a single transaction. So while some transactions
 * are in flight, later transactions wait in a queue and then run together as one.
 *
 * A batch never waits for a lock. If a batch is rejected or meets a conflict, it aborts and each of
 * its transactions is retried individually.
 */
import type { Cancel } from '../../../../actors/time/clock.js';
import { pushAll } from '../../../../machines/basics/arrays.js';
import { type TransactionOutcome, type TransactOptions, transact } from './transact.js';
import type { CommandResult, TransactionPart } from './transactionCommand.js';

/** A transaction that may be batched: its commands have no preconditions and small results. */
export interface BatchableOptions<C, R>
  extends Omit<TransactOptions<C, R>, 'waitsForLocks' | 'onSettledOrBlocked'> {
  /** The participants, according to the current routing information. */
  readonly groups: readonly string[];
  readonly size: number;
  /** Merges a batch's commands. Set it only if the transactions' results are not needed. */
  readonly merge?: ((commands: readonly C[]) => readonly C[]) | undefined;
}

/** A queue is in batch mode while its average batch has at least this many transactions. */
const batchModeLengthMin = 4;

/** Limits on the size of a batch, because servers apply a whole batch without yielding. */
const batchLengthMax = 1_000;
const batchBytesMax = 256 * 1024;

interface QueuedTransaction<C, R> {
  readonly options: BatchableOptions<C, R>;
  readonly deadlineMs: number;
  readonly done: (outcome: TransactionOutcome<R>) => void;
}

type Batch<C, R> = readonly QueuedTransaction<C, R>[];

interface BatchQueue<C, R> {
  inFlight: readonly Batch<C, R>[];
  readonly waiting: QueuedTransaction<C, R>[];
  averageLength: number;
  lastDurationMs: number;
  /** Cancels the timer that limits how long this queue waits for the other queues. */
  cancelWait: Cancel | undefined;
}

export class TransactionBatcher<C, R> {
  readonly #unbatchedMax: number;
  /** The batch queues, keyed by the transactions' participants and `returnsAtCommit`. */
  readonly #queues = new Map<string, BatchQueue<C, R>>();

  /**
   * Under light load, each queue runs up to `unbatchedMax` transactions individually, for the
   * lowest latency. In batch mode, a queue runs one batch at a time, made of all its waiting
   * transactions. Queues in batch mode start their batches together, to share log writes. A queue
   * waits for the other queues at most as long as its own last batch took.
   */
  constructor(unbatchedMax = 4) {
    this.#unbatchedMax = unbatchedMax;
  }

  transact(options: BatchableOptions<C, R>, done: (outcome: TransactionOutcome<R>) => void): void {
    const queueKey = [options.returnsAtCommit === true, ...options.groups.toSorted()].join();
    const queue: BatchQueue<C, R> = this.#queues.get(queueKey) ?? newQueue();
    this.#queues.set(queueKey, queue);
    const deadlineMs = options.clock.monotonicMs() + options.timeoutMs;
    queue.waiting.push({ options, deadlineMs, done });
    this.#dispatch(queue);
  }

  #dispatch(queue: BatchQueue<C, R>): void {
    const inFlightMax = queue.averageLength < batchModeLengthMin ? this.#unbatchedMax : 1;
    if (queue.inFlight.length >= inFlightMax || queue.waiting.length === 0) return;
    const queues = [...this.#queues.values()];
    if (queue.averageLength >= batchModeLengthMin && queues.some(hasLargeBatchInFlight)) {
      const { clock } = queue.waiting[0]!.options;
      queue.cancelWait ??= clock.schedule(queue.lastDurationMs, () => this.#startBatch(queue));
      return;
    }
    this.#startBatch(queue);
    for (const other of queues) if (other.cancelWait !== undefined) this.#startBatch(other);
  }

  #startBatch(queue: BatchQueue<C, R>): void {
    queue.cancelWait?.();
    queue.cancelWait = undefined;
    const { waiting } = queue;
    const batch = waiting.splice(0, nextBatchLength(waiting));
    const { clock } = batch[0]!.options;
    const startMs = clock.monotonicMs();
    queue.averageLength += (batch.length - queue.averageLength) / 4;
    queue.inFlight = [...queue.inFlight, batch];
    const onSettledOrBlocked = () => {
      if (!queue.inFlight.includes(batch)) return;
      queue.inFlight = queue.inFlight.filter((other) => other !== batch);
      queue.lastDurationMs = clock.monotonicMs() - startMs;
      this.#dispatch(queue);
    };
    if (batch.length === 1) transactUnbatched(batch[0]!, onSettledOrBlocked);
    else transactBatch(batch, onSettledOrBlocked);
  }
}

function newQueue<C, R>(): BatchQueue<C, R> {
  return { inFlight: [], waiting: [], averageLength: 1, lastDurationMs: 0, cancelWait: undefined };
}

/** Whether a queue has a batch of at least {@link batchModeLengthMin} transactions in flight. */
function hasLargeBatchInFlight<C, R>({ inFlight }: BatchQueue<C, R>): boolean {
  return inFlight.some(({ length }) => length >= batchModeLengthMin);
}

function nextBatchLength<C, R>(waiting: Batch<C, R>): number {
  let byteCount = 0;
  const end = waiting.findIndex(({ options }, index) => {
    byteCount += options.size;
    return index > 0 && (index === batchLengthMax || byteCount > batchBytesMax);
  });
  return end < 0 ? waiting.length : end;
}

function transactUnbatched<C, R>(
  { options, deadlineMs, done }: QueuedTransaction<C, R>,
  onSettledOrBlocked?: () => void,
): void {
  const timeoutMs = Math.max(0, deadlineMs - options.clock.monotonicMs());
  transact({ ...options, timeoutMs, onSettledOrBlocked }, done);
}

function transactBatch<C, R>(batch: Batch<C, R>, onSettledOrBlocked: () => void): void {
  const splits = batch.map(({ options }) => options.parts());
  if (splits.includes(undefined)) {
    for (const member of batch) transactUnbatched(member);
    return onSettledOrBlocked();
  }
  /** The batch's commands, by group. `parts` records which commands belong to which transaction. */
  const commands = new Map<string, C[]>();
  const parts = splits.map((split) =>
    split!.map(({ group, commands: ownCommands }) => {
      const groupCommands = commands.get(group) ?? [];
      commands.set(group, groupCommands);
      const first = groupCommands.length;
      pushAll(groupCommands, ownCommands);
      return { group, first, end: groupCommands.length };
    }),
  );
  const { options } = batch[0]!;
  const { merge = (unmerged) => unmerged } = options;
  const batchParts = [...commands].map(
    ([group, groupCommands]): TransactionPart<C> => ({ group, commands: merge(groupCommands) }),
  );
  transact<C, R>(
    { ...options, parts: () => batchParts, waitsForLocks: false, onSettledOrBlocked },
    (outcome) => {
      for (const [index, member] of batch.entries()) {
        const isPastDeadline = options.clock.monotonicMs() >= member.deadlineMs;
        if (outcome.type === 'unknown' || (outcome.type === 'notDone' && isPastDeadline)) {
          member.done(outcome);
        } else if (outcome.type !== 'done') transactUnbatched(member);
        else {
          const results: Record<string, readonly CommandResult<R>[]> = {};
          for (const { group, first, end } of parts[index]!) {
            const groupResults = outcome.answers[group];
            if (groupResults !== undefined) results[group] = groupResults.slice(first, end);
          }
          member.done({ type: 'done', answers: results });
        }
      }
    },
  );
}
