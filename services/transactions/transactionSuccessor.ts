/**
 * The recovery coordinator. It runs on the leader of the first participant, and finishes the
 * transactions whose original coordinator is dead, slow or partitioned away.
 */
import type { Office } from '../../actors/applying/office.js';
import { Numbered } from '../../actors/pending/numbered.js';
import type { Cancel } from '../../actors/time/clock.js';
import type { TransactionCodec } from './transactionCodec.js';
import { TransactionDriver } from './transactionDriver.js';
import type { OpenTransaction, TransactionAnswer, TransactionOrder } from './transactionOrder.js';
import type { TransactionTable } from './transactionTable.js';

/** Executes commands in other groups. */
export interface GroupsExecute<C> {
  execute(group: string, command: C): Promise<unknown>;
}

export interface TransactionSuccessorOptions<C, R> {
  readonly office: Office<C>;
  /** The name of this group. */
  readonly group: string;
  readonly codec: TransactionCodec<C, R>;
  readonly neighbours: GroupsExecute<C>;
  /** Returns the current participant state, which restoring a snapshot replaces. */
  readonly table: () => TransactionTable<C, R>;
  /** Whether a group has been declared permanently lost. */
  readonly isLost: (group: string) => boolean;
}

/**
 * Recovery starts after a multiple of the recent average transaction duration, clamped to this
 * range, in ms. The delay adapts because a second coordinator adds load to a busy machine.
 */
const patienceMinMs = 200;
const patienceMaxMs = 2_000;
const patienceTimes = 4;

/** An open transaction. `stop` cancels its takeover timer, or stops its coordinator. */
interface Awaited {
  readonly name: number;
  readonly sinceMs: number;
  stop: Cancel;
  isDriven: boolean;
}

/** Responses substituted for a lost group, as if it had applied nothing. */
const answerOfLost: Readonly<Record<'hold' | 'decide' | 'end', TransactionAnswer<never>>> = {
  hold: { verdict: 'refused', why: { objection: { why: 'moved', shard: -1, to: '' } } },
  decide: { verdict: 'decided', isDone: false },
  end: { verdict: 'ended' },
};

export class TransactionSuccessor<C, R> {
  readonly #options: TransactionSuccessorOptions<C, R>;
  /** The open transactions, by id. */
  readonly #open = new Numbered<Awaited>();
  /** Moving average of the duration of transactions that needed no recovery, in ms. */
  #usualMs = 0;

  constructor(options: TransactionSuccessorOptions<C, R>) {
    this.#options = options;
    // The previous leader may have been coordinating the open transactions: take over at once.
    this.look(0);
  }

  /** Updates the watched transactions. Call after applying a protocol command or a snapshot. */
  look(patienceMs?: number): void {
    const { open } = this.#options.table();
    const names = new Set(open.map(({ transaction }) => transaction));
    for (const awaited of this.#open.all()) {
      if (names.has(awaited.name)) continue;
      awaited.stop();
      this.#open.take(awaited.name);
      if (awaited.isDriven) continue;
      const tookMs = this.#options.office.clock.monotonicMs() - awaited.sinceMs;
      this.#usualMs += (tookMs - this.#usualMs) / 8;
    }
    for (const one of open)
      if (this.#open.get(one.transaction) === undefined) this.#await(one, patienceMs);
  }

  /** Stops all recovery, when this server steps down. */
  leave(): void {
    for (const { stop } of this.#open.takeAll()) stop();
  }

  #await(transaction: OpenTransaction<C>, patienceMs = this.#patienceMs): void {
    const name = transaction.transaction;
    const { clock } = this.#options.office;
    const stop = clock.schedule(patienceMs, () => {
      const driver = new TransactionDriver<C, R>({
        transaction,
        floor: () => this.#options.table().floor,
        ask: (group, order, heard) => this.#ask(group, order, heard),
        clock,
        isForAnother: true,
        ended: () => {},
      });
      awaited.isDriven = true;
      awaited.stop = () => driver.stop();
    });
    const awaited: Awaited = { name, sinceMs: clock.monotonicMs(), stop, isDriven: false };
    this.#open.set(name, awaited);
  }

  get #patienceMs(): number {
    return Math.max(patienceMinMs, Math.min(patienceMaxMs, patienceTimes * this.#usualMs));
  }

  #ask(
    group: string,
    order: TransactionOrder<C, R>,
    heard: (answer: TransactionAnswer<R>) => void,
  ): void {
    const { codec, neighbours, office, isLost } = this.#options;
    if (isLost(group)) {
      return office.clock.defer(() => heard(answerOfLost[order.order as 'hold']));
    }
    const command = codec.order(order);
    const lost = () => heard({ verdict: 'unknown', reason: 'no response' });
    if (group === this.#options.group) {
      // The participant state records the outcome; only the original coordinator needs results.
      office.propose(command, (isApplied) => (isApplied ? heard({ verdict: 'closed' }) : lost()));
    } else {
      const answered = (answer: unknown) => {
        const verdict = codec.readAnswer(answer);
        if (verdict === undefined) lost();
        else heard(verdict);
      };
      neighbours.execute(group, command).then(answered, lost);
    }
  }
}
