/**
 * The billing example lives through 30 days on two groups, with the client of `connect` and a
 * worker. Beside its invoices run orders, whose payments are child instances with a deadline. The
 * bank's ledger is outside the cluster, and must agree with every account at the end of each day.
 */
import { fileURLToPath } from 'node:url';
import { createJiti } from 'jiti';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as xstate from 'xstate';
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import type { Client } from '../../../services/replicated/clientTypes.js';
import { shardOf } from '../../../services/replicated/log/sharding/shardsOfRequest.js';
import { type Replicated, replicate } from '../../../services/replicated/replicate.js';
import { startWorker } from '../../../services/replicated/server/client/nodeWorker.js';
import { activity } from '../../../services/replicated/step/activity.js';
import { at } from '../../../services/replicated/step/deadline.js';
import { ask } from '../../../services/replicated/step/messages/ask.js';
import { instance } from '../../../services/replicated/step/messages/instanceLogic.js';
import { reply } from '../../../services/replicated/step/messages/reply.js';
import { sendToInstance } from '../../../services/replicated/step/messages/sendToInstance.js';
import { Dice } from '../../../testSupport/runs/dice.js';
import { groupNames, HostCluster } from '../../evidence/searches/cluster/hostCluster.js';

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
const customers = ['ann', 'bob', 'eve'];
const law = 'The Ledger Balances';

interface Bill {
  readonly customer: string;
  readonly cents: number;
}

class Bank {
  /** The charges by idempotency key, without those that were refunded. */
  readonly charges = new Map<string, Bill>();
  readonly #seenKeys = new Set<string>();

  /** Like the example's own bank, it is busy at first, and declines large amounts. */
  readonly fetch = async (_: unknown, { headers, body }: any) => {
    const [key, bill]: [string, Bill] = [headers['idempotency-key'], JSON.parse(body)];
    const status = this.#seenKeys.has(key) ? (bill.cents > 1_000_000 ? 402 : 200) : 429;
    this.#seenKeys.add(key);
    if (status === 200) this.charges.set(key, bill);
    const text = async () => JSON.stringify({ receipt: key });
    return { ok: status === 200, status, text, headers: new Map([['retry-after', '0.2']]) };
  };

  balances(): number[] {
    const bills = [...this.charges.values()];
    return customers.map((name) =>
      bills.reduce((sum, { customer, cents }) => sum + (customer === name ? cents : 0), 0),
    );
  }
}

/** Returns the machines of the example, together with `order` and `payment`. */
async function loadMachines(bank: Bank, isMailDown: () => boolean): Promise<Replicated<any>> {
  const payment = xstate.createMachine({
    initial: 'open',
    states: {
      open: { on: { confirm: 'ended', '@cancelled': 'ended' } },
      ended: { type: 'final' },
    },
    output: ({ self }) => self.id,
  });
  const actors = {
    pay: instance('payment', ({ parentKey }) => parentKey),
    refund: activity<void, string>(async ({ input }) => void bank.charges.delete(input)),
    mail: activity(async () => {
      if (isMailDown()) throw new Error('the mail server is down');
    }),
  };
  const order = xstate.setup({ actors }).createMachine({
    context: ({ input }: any) => input,
    initial: 'paying',
    states: {
      paying: {
        invoke: [{ src: 'pay', onDone: 'paid' }, { src: 'mail' }],
        on: { cancel: 'cancelled' },
        after: { [10 * minuteMs]: 'cancelled' },
      },
      paid: {
        type: 'final',
        entry: sendToInstance(
          'account',
          ({ context }: any) => context.customer,
          ({ context }: any) => ({ type: 'paid', cents: context.cents }),
        ),
      },
      cancelled: { on: { '@lateOutput': 'refunding' }, after: { [2 * dayMs]: 'closed' } },
      refunding: {
        invoke: { src: 'refund', input: ({ event }: any) => event.output, onDone: 'refunded' },
      },
      refunded: { type: 'final' },
      closed: { type: 'final' },
    },
  } as never);
  const withOrders = (charts: object, options: object) =>
    replicate<any>({ ...charts, order, payment }, { ...options, stepTimeoutMs: Infinity });
  const raftchart = { activity, ask, at, reply, replicate: withOrders };
  const jiti = createJiti(import.meta.url, {
    virtualModules: { raftchart, xstate },
    fsCache: false,
  });
  const path = fileURLToPath(new URL('../../../examples/billing/machines.ts', import.meta.url));
  return (await jiti.import<{ machines: Replicated<any> }>(path)).machines;
}

class Month {
  readonly reached = new Set<string>();
  isMailDown = false;
  readonly #cluster: HostCluster;
  readonly #client: Client;
  readonly #bank: Bank;
  readonly #dice: Dice;
  /** The state that each instance must reach, by its address. */
  readonly #expected = new Map<string, string>();
  #count = 0;

  constructor(cluster: HostCluster, client: Client, bank: Bank, dice: Dice) {
    this.#cluster = cluster;
    this.#client = client;
    this.#bank = bank;
    this.#dice = dice;
  }

  async playDay(day: number): Promise<void> {
    const [cluster, dice] = [this.#cluster, this.#dice];
    const count = day % 7 === 0 ? 40 : 3;
    const times = <T>(run: () => Promise<T>) => Promise.all(Array.from({ length: count }, run));
    await Promise.all([times(() => this.#invoice()), times(() => this.#order())]);
    await this.#settle();
    if (day % 3 === 0) await this.#repairLate(day % 2 === 0 ? 'retry' : 'resume');
    // A page keeps reading during the afternoon.
    for (let hour = 0; hour < 3; hour++) {
      await this.#pass(hourMs / 2);
      await this.#balances();
    }
    if (day % 5 === 0) cluster.moveAway(shardOf('account', dice.pick(customers)));
    if (day % 10 === 9) await cluster.restart(dice.pick(cluster.processes), 1_000);
    await cluster.until(law, () => cluster.unfinishedMove);
    await this.#settle();
    // The night lasts for the rest of the day.
    await this.#pass(dayMs - (cluster.clock.monotonicMs() % dayMs));
  }

  #bill(cents: number): [key: string, bill: Bill] {
    return [`k${this.#count++}`, { customer: this.#dice.pick(customers), cents }];
  }

  /** The customer pays, cancels, or clicks both at once. */
  async #invoice(): Promise<void> {
    const dice = this.#dice;
    const [key, bill] = this.#bill(dice.oneIn(10) ? 2_000_000 : dice.between(1, 9_999));
    const types = dice.pick([['pay'], ['pay', 'pay'], ['cancel'], ['pay', 'cancel']]);
    const invoice = this.#client.actor('invoice', key);
    await invoice.start({ input: { ...bill, title: key } });
    await Promise.all(
      types.map((type, n) =>
        invoice.execute({ type }, { id: `click ${n}`, rejectUnhandled: false }),
      ),
    );
    const afterPay = bill.cents > 1_000_000 ? '{"unpaid":"due"}' : 'paid';
    this.#expected.set(`invoice/${key}`, types[0] === 'pay' ? afterPay : 'cancelled');
  }

  async #startOrder(): Promise<{ key: string; pay: () => Promise<boolean> }> {
    const [key, bill] = this.#bill(this.#dice.between(1, 9_999));
    const payment = this.#client.actor('payment', key);
    await this.#client.actor('order', key).start({ input: bill });
    await this.#cluster.until(law, async () => ((await payment.exists()) ? undefined : key));
    const pay = async () => {
      const rejection = await payment.execute({ type: 'confirm' }).then(
        () => undefined,
        (error) => error,
      );
      // The bank keeps the money only if the payment was still open.
      if (rejection === undefined) this.#bank.charges.set(key, bill);
      else if (rejection.reason !== 'ended') throw rejection;
      return rejection === undefined;
    };
    return { key, pay };
  }

  /** The customer may cancel at the moment of the payment. */
  async #order(): Promise<void> {
    const { key, pay } = await this.#startOrder();
    const cancel = () =>
      this.#client
        .actor('order', key)
        .execute({ type: 'cancel' })
        .then(
          () => true,
          (error) => (error.reason === 'ended' ? false : Promise.reject(error)),
        );
    const [isPaid, isCancelled] = await Promise.all([pay(), this.#dice.oneIn(2) && cancel()]);
    const afterCancel = isPaid ? 'refunded' : 'cancelled';
    this.#expected.set(`order/${key}`, isCancelled ? afterCancel : 'paid');
  }

  /**
   * Two orders stand still for longer than their deadline and the retention of their payments. One
   * is paid in time, and the other after its deadline.
   */
  async #repairLate(repair: 'retry' | 'resume'): Promise<void> {
    const admin = actorAdmin(this.#client);
    this.isMailDown = repair === 'retry';
    const [early, late] = [await this.#startOrder(), await this.#startOrder()];
    const names = [early, late].map(({ key }) => ({ machine: 'order', key }));
    if (repair === 'resume') for (const name of names) await admin.pause(name);
    await this.#cluster.until(law, async () => {
      const all = await Promise.all(names.map((name) => admin.describe(name)));
      return all.some((it) => it!.condition === 'normal') ? 'an order runs' : undefined;
    });
    await early.pay();
    await this.#pass(20 * minuteMs);
    await late.pay();
    await this.#pass(2 * hourMs);
    this.isMailDown = false;
    for (const name of names)
      expect((await admin[repair](name)).instances[0]!.outcome).toBe('done');
    this.#expected.set(`order/${early.key}`, 'paid').set(`order/${late.key}`, 'refunded');
    this.reached.add(repair);
    await this.#settle();
  }

  async #pass(ms: number): Promise<void> {
    await this.#cluster.idle(ms);
  }

  #balances(): Promise<number[]> {
    const read = async (name: string) =>
      (await this.#client.actor('account', name).find())?.context.paidCents ?? 0;
    return Promise.all(customers.map(read));
  }

  /** Waits until each instance is in its expected state, and the accounts agree with the bank. */
  async #settle(): Promise<void> {
    await this.#cluster.until(law, async () => {
      for (const [address, expected] of this.#expected) {
        const [machine, key] = address.split('/') as [string, string];
        const { value } = await this.#client.actor(machine, key).read();
        const state = typeof value === 'string' ? value : JSON.stringify(value);
        if (state !== expected) return `${address} is ${state}, and not ${expected}`;
        this.reached.add(`${machine} ${state}`);
        this.#expected.delete(address);
      }
      const [ours, theirs] = [(await this.#balances()).join(), this.#bank.balances().join()];
      return ours === theirs ? undefined : `the accounts have ${ours}, and the bank has ${theirs}`;
    });
  }
}

it('the ledger of the billing example balances for 30 days, and no call fails', async () => {
  const bank = new Bank();
  vi.stubGlobal('fetch', bank.fetch);
  onTestFinished(() => void vi.unstubAllGlobals());
  let month: Month | undefined;
  const machines = await loadMachines(bank, () => month!.isMailDown);
  const options = { seed: 1, isUnaudited: true, layout: { groups: groupNames, servers: 3 } };
  const cluster = new HostCluster({ ...options, codeOf: () => machines });
  const { violations } = await cluster.run(async () => {
    const client = await cluster.connectWithoutCode(1);
    const worker = startWorker(machines, await cluster.connectWithoutCode(1), { log() {} });
    month = new Month(cluster, client, bank, new Dice(options.seed));
    for (let day = 1; day <= 30; day++) await month.playDay(day);
    await worker.stop();
  });
  expect(violations).toEqual([]);
  expect(Math.floor(cluster.clock.monotonicMs() / dayMs)).toBe(30);
  expect([...month!.reached].sort()).toEqual([
    'invoice cancelled',
    'invoice paid',
    'invoice {"unpaid":"due"}',
    'order cancelled',
    'order paid',
    'order refunded',
    'resume',
    'retry',
  ]);
});
