/**
 * Transaction batching, similar to group commit in a log. A batch of transactions over the same
 * groups costs as many round trips and entries as a single one. So while some are in flight, later
 * ones queue and then run as one transaction.
 *
 * A batch never waits for a lock. If it is rejected or conflicts, it aborts and each member is
 * retried individually.
 */
import type { Cancel } from '../../actors/time/clock.js';
import { type Transacted, type TransactOptions, transact } from './transact.js';
import type { Answer, Part } from './transactionOrder.js';

/** A transaction that may be batched: its commands have no preconditions and small results. */
export interface JoiningOptions<C, R> extends Omit<TransactOptions<C, R>, 'isPatient' | 'passed'> {
  /** The participants, according to the current routing information. */
  readonly groups: readonly string[];
  /** The size of the commands, in bytes. */
  readonly size: number;
  /** Coalesces a batch's commands. Only for transactions whose results are not needed. */
  readonly merge?: ((commands: readonly C[]) => readonly C[]) | undefined;
}

/** A queue is in batch mode while its average batch has at least this many transactions. */
const severalMin = 4;

/** Limits on a batch, which servers apply without yielding. */
const lengthMax = 1_000;
const bytesMax = 256 * 1024;

interface Joining<C, R> {
  readonly options: JoiningOptions<C, R>;
  readonly untilMs: number;
  readonly done: (outcome: Transacted<R>) => void;
}

type Together<C, R> = readonly Joining<C, R>[];

/** The transactions that have the same participants. */
interface Row<C, R> {
  underWay: readonly Together<C, R>[];
  readonly waiting: Joining<C, R>[];
  /** Moving average of the batch length. */
  usual: number;
  /** Duration of the last batch, in ms. */
  tookMs: number;
  /** Set while the queue waits to start together with other queues. */
  cancelWait: Cancel | undefined;
}

export class JointTransactions<C, R> {
  readonly #aloneMax: number;
  /** Keyed by the participants and by whether the callers need results. */
  readonly #rows = new Map<string, Row<C, R>>();

  /**
   * Under light load, up to `unbatchedMax` transactions per queue are in flight individually, which
   * gives the lowest latency. In batch mode one batch is in flight, and the next takes all waiting
   * transactions. Queues in batch mode start together, so that their entries share log writes in
   * common groups. A queue waits for the others no longer than its own last batch took.
   */
  constructor(aloneMax = 4) {
    this.#aloneMax = aloneMax;
  }

  /** Runs a transaction like {@link transact}, possibly as part of a batch. */
  transact(options: JoiningOptions<C, R>, done: (outcome: Transacted<R>) => void): void {
    const name = [options.isDecisionEnough === true, ...options.groups.toSorted()].join();
    const row: Row<C, R> = this.#rows.get(name) ?? newRow();
    this.#rows.set(name, row);
    row.waiting.push({ options, untilMs: options.clock.monotonicMs() + options.timeoutMs, done });
    this.#goOn(row);
  }

  #goOn(row: Row<C, R>): void {
    const most = row.usual < severalMin ? this.#aloneMax : 1;
    if (row.underWay.length >= most || row.waiting.length === 0) return;
    const rows = [...this.#rows.values()];
    if (row.usual >= severalMin && rows.some(isJoint)) {
      const { clock } = row.waiting[0]!.options;
      row.cancelWait ??= clock.schedule(row.tookMs, () => this.#begin(row));
      return;
    }
    this.#begin(row);
    for (const other of rows) if (other.cancelWait !== undefined) this.#begin(other);
  }

  #begin(row: Row<C, R>): void {
    row.cancelWait?.();
    row.cancelWait = undefined;
    const { waiting } = row;
    const together = waiting.splice(0, fitting(waiting));
    const { clock } = together[0]!.options;
    const sinceMs = clock.monotonicMs();
    row.usual += (together.length - row.usual) / 4;
    row.underWay = [...row.underWay, together];
    const passed = () => {
      if (!row.underWay.includes(together)) return;
      row.underWay = row.underWay.filter((one) => one !== together);
      row.tookMs = clock.monotonicMs() - sinceMs;
      this.#goOn(row);
    };
    if (together.length === 1) alone(together[0]!, passed);
    else transactTogether(together, passed);
  }
}

function newRow<C, R>(): Row<C, R> {
  return { underWay: [], waiting: [], usual: 1, tookMs: 0, cancelWait: undefined };
}

/** Whether a queue has a batch of at least {@link batchModeLengthMin} transactions in flight. */
const isJoint = ({ underWay }: { readonly underWay: readonly { readonly length: number }[] }) =>
  underWay.some(({ length }) => length >= severalMin);

/** Returns how many of the waiting transactions fit into one batch. */
function fitting<C, R>(waiting: Together<C, R>): number {
  let bytes = 0;
  const end = waiting.findIndex(({ options }, at) => {
    bytes += options.size;
    return at > 0 && (at === lengthMax || bytes > bytesMax);
  });
  return end < 0 ? waiting.length : end;
}

function alone<C, R>({ options, untilMs, done }: Joining<C, R>, passed?: () => void): void {
  const timeoutMs = Math.max(0, untilMs - options.clock.monotonicMs());
  transact({ ...options, timeoutMs, passed }, done);
}

function transactTogether<C, R>(together: Together<C, R>, passed: () => void): void {
  /** The commands of the whole batch, by group. `parts` records each member's range in them. */
  const commands = new Map<string, C[]>();
  const parts = together.map(({ options }) =>
    options.parts().map(({ group, commands: own }) => {
      const all = commands.get(group) ?? [];
      commands.set(group, all);
      const first = all.length;
      all.push(...own);
      return { group, first, end: all.length };
    }),
  );
  const { options } = together[0]!;
  const { merge = (all) => all } = options;
  const whole = [...commands].map(([group, all]): Part<C> => ({ group, commands: merge(all) }));
  transact<C, R>({ ...options, parts: () => whole, isPatient: false, passed }, (outcome) => {
    for (const [at, joining] of together.entries()) {
      const isLate = options.clock.monotonicMs() >= joining.untilMs;
      if (outcome.type === 'unknown' || (outcome.type === 'notDone' && isLate)) {
        joining.done(outcome);
      } else if (outcome.type !== 'done') alone(joining);
      else {
        const answers: Record<string, readonly Answer<R>[]> = {};
        for (const { group, first, end } of parts[at]!) {
          const all = outcome.answers[group];
          if (all !== undefined) answers[group] = all.slice(first, end);
        }
        joining.done({ type: 'done', answers });
      }
    }
  });
}
