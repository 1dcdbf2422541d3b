/** A stand-in for a payment provider. It pays once for each idempotency key. */
import { randomUUID } from 'node:crypto';
import { json } from 'node:stream/consumers';
import { setTimeout as wait } from 'node:timers/promises';

export class Bank {
  key = randomUUID();
  #payouts = new Map();
  #delayMs;

  /** The first response for a payout takes `delayMs`, which leaves time to kill the leader. */
  constructor(delayMs) {
    this.#delayMs = delayMs;
  }

  get payouts() {
    return [...this.#payouts.values()];
  }

  async pay(request) {
    if (request.headers.authorization !== this.key) throw new Error('wrong key');
    const id = request.headers['idempotency-key'];
    const { cents } = await json(request);
    const receipt = `R-${1001 + this.#payouts.size}`;
    const payout = this.#payouts.get(id) ?? { receipt, cents, requests: 0 };
    this.#payouts.set(id, payout);
    if (++payout.requests === 1) await wait(this.#delayMs);
    return { receipt: payout.receipt };
  }
}
