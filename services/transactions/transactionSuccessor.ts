/**
 * Ends the transactions that this group has begun and nobody else ends: whoever asked for one
 * drives it, and may be dead, slow or cut off. It is at work for as long as this server leads.
 */
import type { Office } from '../../actors/applying/office.js';
import { Numbered } from '../../actors/pending/numbered.js';
import type { Cancel } from '../../actors/time/clock.js';
import type { TransactionCodec } from './transactionCodec.js';
import { TransactionDriver } from './transactionDriver.js';
import type { OpenTransaction, TransactionAnswer, TransactionOrder } from './transactionOrder.js';
import type { TransactionTable } from './transactionTable.js';

/** The way to the other groups. */
export interface GroupsExecute<C> {
  execute(group: string, command: C): Promise<unknown>;
}

export interface TransactionSuccessorOptions<C, R> {
  readonly office: Office<C>;
  /** The name of this group. */
  readonly group: string;
  readonly codec: TransactionCodec<C, R>;
  readonly neighbours: GroupsExecute<C>;
  /** The one in force: a snapshot brings another. */
  readonly table: () => TransactionTable<C, R>;
  /** Whether a group is lost for good. */
  readonly isLost: (group: string) => boolean;
}

/**
 * Whoever asked has so long to end a transaction before this leader does, ms; or a few times as
 * long as it has taken lately, on a machine that is busy: two who drive would make it busier.
 */
const patienceMinMs = 200;
const patienceMaxMs = 2_000;
const patienceTimes = 4;

/** What is under way, and how to stop waiting for it, or driving it. */
interface Awaited {
  readonly name: number;
  readonly sinceMs: number;
  stop: Cancel;
  isDriven: boolean;
}

/** What a lost group would answer if it had done nothing. */
const answerOfLost: Readonly<Record<'hold' | 'decide' | 'end', TransactionAnswer<never>>> = {
  hold: { verdict: 'refused', why: { objection: { why: 'moved', shard: -1, to: '' } } },
  decide: { verdict: 'decided', isDone: false },
  end: { verdict: 'ended' },
};

export class TransactionSuccessor<C, R> {
  readonly #options: TransactionSuccessorOptions<C, R>;
  /** By their names, open transactions. */
  readonly #open = new Numbered<Awaited>();
  /** How long transactions take lately that others end, ms. */
  #usualMs = 0;

  constructor(options: TransactionSuccessorOptions<C, R>) {
    this.#options = options;
    // What it finds may have been driven by the leader before: nobody waits for that one.
    this.look(0);
  }

  /** An order was carried out here, or a state restored: transactions may have begun, or ended. */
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

  /** This server leads no more. */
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
    const lost = () => heard({ verdict: 'unknown', reason: 'no answer has come' });
    if (group === this.#options.group) {
      // Whether it is closed is seen in the table: what came of it is for whoever asked.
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
