/** The ledger of charges: a bank like the example's, which knows what each customer has ordered. */
import type { Timeline } from './timeline.js';

export const centsMax = 1_000_000;
/** The bank remembers this many orders, which is far more than are placed during any fault. */
const ordersMax = 2_000;

/** The payment of one invoice. The bank fills it in. */
export interface Order {
  /** The idempotency key of the first request. */
  key?: string;
  /** The note that the invoice must show after the bank's decision. */
  note?: string;
}

export class Bank {
  readonly #timeline: Timeline;
  readonly #orders = new Map<string, Order>();

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  /** Allows one charge. The invoices of a customer must differ in their amounts. */
  order(customer: string, cents: number): Order {
    const order = {};
    this.#orders.set(`${cents} cents of ${customer}`, order);
    if (this.#orders.size > ordersMax) this.#orders.delete(this.#orders.keys().next().value!);
    return order;
  }

  /** Returns the HTTP response to a charge. The bank is busy at first, so each one is retried. */
  charge(key: string, customer: string, cents: number): { status: number; receipt?: string } {
    const name = `${cents} cents of ${customer}`;
    const order = this.#orders.get(name);
    if (order === undefined || (order.key ?? key) !== key) {
      const problem = order === undefined ? 'without an order' : `twice, first as ${order.key}`;
      this.#timeline.violate(`${name} were charged as ${key} ${problem}`);
      return { status: 402 };
    }
    if (order.key === undefined) {
      for (const [otherName, other] of this.#orders)
        if (other.key === key)
          this.#timeline.violate(`${name} and ${otherName} share the key ${key}`);
      order.key = key;
      return { status: 429 };
    }
    this.#timeline.count(order.note === undefined ? 'charges' : 'charges repeated with their key');
    order.note = cents > centsMax ? 'The bank declined' : `Receipt ${key}`;
    return cents > centsMax ? { status: 402 } : { status: 200, receipt: key };
  }
}
