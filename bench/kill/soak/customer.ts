/** A batch of the billing application: one customer, who pays a few invoices. */
import type { RaftError } from '../../../actors/raftError.js';
import type { Client } from '../../../services/replicated/clientTypes.js';
import { type Bank, centsMax, type Order } from './bank.js';
import type { Batch } from './ledger.js';
import type { Timeline } from './timeline.js';

/** Each digit of the account's sum counts the messages of one invoice. The last is declined. */
const amounts = [1, 10, 100, 1_000, centsMax + 1];

export interface Payment {
  readonly cents: number;
  /** False if the call was refused as `notDone`. */
  readonly isAcknowledged: boolean;
  readonly order: Order;
}

/** What the cluster has of a customer: each invoice's state and note, and the account's sum. */
export interface Statement {
  readonly invoices: readonly string[];
  readonly paidCents: number;
}

const isPaid = ({ cents, isAcknowledged }: Payment): boolean => isAcknowledged && cents <= centsMax;
const sumOf = (payments: readonly Payment[]): number =>
  payments.filter(isPaid).reduce((sum, { cents }) => sum + cents, 0);

/** Returns a line for each difference between the calls, the bank and the cluster. */
export function verifyStatement(payments: readonly Payment[], statement: Statement): string[] {
  const lines = payments.flatMap((payment, index) => {
    const { cents, isAcknowledged, order } = payment;
    if (!isAcknowledged && order.key !== undefined) return `${cents} was refused, but charged`;
    if (isAcknowledged && order.note === undefined) return `${cents} was never charged`;
    const expected = `${isPaid(payment) ? 'paid' : 'unpaid'}: ${order.note ?? ''}`;
    const found = statement.invoices[index];
    return found === expected ? [] : `invoice ${cents} is "${found}" instead of "${expected}"`;
  });
  if (statement.paidCents === sumOf(payments)) return lines;
  return [...lines, `the account has ${statement.paidCents} instead of ${sumOf(payments)}`];
}

/** The package has its own class `RaftError`, so `instanceof` does not apply. */
export const isNotDone = (error: unknown): boolean => (error as RaftError).outcome === 'notDone';

export class Customer implements Batch {
  /** Calls have ids, and are repeated until their outcome is known. */
  readonly doubtfulKeys = [];
  readonly #name: string;
  readonly #client: () => Client;
  readonly #timeline: Timeline;
  #payments: readonly Payment[] = [];

  constructor(name: string, client: () => Client, timeline: Timeline) {
    this.#name = name;
    this.#client = client;
    this.#timeline = timeline;
  }

  async payAll(bank: Bank): Promise<void> {
    this.#payments = await Promise.all(amounts.map((cents) => this.#settle(bank, cents)));
    await this.#timeline.retry('message', `the account of ${this.#name}`, async () => {
      const [found, expected] = [await this.#paidCents(), sumOf(this.#payments)];
      if (found < expected) throw new Error(`it has ${found} of ${expected}`);
    });
    this.#timeline.count('messages to accounts', this.#payments.filter(isPaid).length);
  }

  async check(): Promise<readonly string[]> {
    const readInvoice = (cents: number) => this.#call('read', () => this.#stateOf(cents));
    const statement = {
      invoices: await Promise.all(amounts.map(readInvoice)),
      paidCents: await this.#call('read', () => this.#paidCents()),
    };
    return verifyStatement(this.#payments, statement).map((line) => `${this.#name}: ${line}`);
  }

  async remove(): Promise<void> {
    const forget = (cents: number) => this.#call('forget', () => this.#invoice(cents).forget());
    await Promise.all(amounts.map(forget));
    await this.#call('forget', () => this.#client().actor('account', this.#name).forget());
  }

  async #settle(bank: Bank, cents: number): Promise<Payment> {
    await this.#create(cents);
    const order = bank.order(this.#name, cents);
    const isAcknowledged = await this.#pay(cents);
    await this.#timeline.retry('charge', `${this.#name}-${cents}`, async () => {
      if (isAcknowledged && order.note === undefined) throw new Error('the bank waits');
      if ((await this.#stateOf(cents)).startsWith('charging')) throw new Error('it is charging');
    });
    // A declined invoice can be paid again, so only the event's id prevents a second charge.
    if (isAcknowledged && cents > centsMax) await this.#pay(cents);
    return { cents, isAcknowledged, order };
  }

  async #create(cents: number): Promise<void> {
    const input = { customer: this.#name, title: 'Tea – 茶', cents };
    const errors: unknown[] = [];
    const { created } = await this.#call('start', () =>
      this.#invoice(cents)
        .start({ input, id: 'start' })
        .catch((error: unknown) => {
          errors.push(error);
          throw error;
        }),
    );
    if (!created && errors.every(isNotDone))
      this.#timeline.violate(`${this.#name}-${cents} was created by a refused call`);
  }

  /** Resolves with false if the first call is refused. */
  #pay(cents: number): Promise<boolean> {
    let callCount = 0;
    return this.#call('pay', async () => {
      try {
        callCount++;
        await this.#invoice(cents).execute({ type: 'pay' }, { id: 'pay' });
        return true;
      } catch (error) {
        if (callCount === 1 && isNotDone(error)) return false;
        throw error;
      }
    });
  }

  #call<T>(verb: string, call: () => Promise<T>): Promise<T> {
    return this.#timeline.retry('call', `${verb} of ${this.#name}`, call);
  }

  #invoice(cents: number) {
    return this.#client().actor('invoice', `${this.#name}-${cents}`);
  }

  async #stateOf(cents: number): Promise<string> {
    const found = await this.#invoice(cents).find();
    if (found === undefined) return 'missing';
    return `${found.matches('unpaid') ? 'unpaid' : found.value}: ${found.context.note}`;
  }

  async #paidCents(): Promise<number> {
    return (await this.#client().actor('account', this.#name).find())?.context.paidCents ?? 0;
  }
}
