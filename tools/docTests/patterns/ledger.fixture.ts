/**
 * The outside world of the patterns: an HTTP server that replaces the guide's `services.ts`. It
 * records every call, and withholds responses so that a test can time its faults.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

export interface Call {
  /** The page, token or document. */
  readonly item: number;
  readonly pid: number;
  /** The positions of the request and of its response among all events of the ledger. */
  readonly begin: number;
  end?: number;
}

/** The pages of each table, and the tokens of each response. */
export const streamLength = 40;

/** The calls about one parcel, table, question or tenant. */
export class Account {
  readonly calls: Call[] = [];
  readonly #withheld: (() => void)[] = [];
  #responseCount = 0;
  #responsesMax = 0;
  #eventCount = 0;

  get openCount(): number {
    return this.#withheld.length;
  }

  /** Responds to this many further calls. A new account responds to none. */
  allow(count = Infinity): void {
    this.#responsesMax = this.#responseCount + count;
    this.#respond();
  }

  record(item: number, pid: number, respond: () => void): void {
    const call: Call = { item, pid, begin: this.#eventCount++ };
    this.calls.push(call);
    this.#withheld.push(() => {
      call.end = this.#eventCount++;
      respond();
    });
    this.#respond();
  }

  #respond(): void {
    for (
      ;
      this.#withheld.length > 0 && this.#responseCount < this.#responsesMax;
      this.#responseCount++
    )
      this.#withheld.shift()!();
  }

  /** Returns the last call for each item. Earlier ones belong to attempts that were replaced. */
  lastCalls(): Call[] {
    return [...new Map(this.calls.map((call) => [call.item, call])).values()];
  }

  /** Returns the highest number of last calls that were open together. */
  concurrencyMax(): number {
    const changes = new Int8Array(this.#eventCount);
    for (const { begin, end } of this.lastCalls()) {
      changes[begin] = 1;
      if (end !== undefined) changes[end] = -1;
    }
    let openCount = 0;
    return changes.reduce((max, change) => Math.max(max, (openCount += change)), 0);
  }
}

export interface Ledger {
  /** The text of `services.ts`. Page or document `n` has `n + 1` rows or pages. */
  readonly services: string;
  account(name: string): Account;
}

export async function startLedger(): Promise<Ledger> {
  const accounts = new Map<string, Account>();
  const account = (name: string) =>
    accounts.get(name) ?? accounts.set(name, new Account()).get(name)!;
  const server = createServer({ keepAliveTimeout: 0 }, ({ url }, response) => {
    const [, name, item, pid] = url!.split('/');
    account(name!).record(Number(item), Number(pid), () => response.end());
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const services = `
    import { get } from 'node:http';
    const url = 'http://127.0.0.1:${(server.address() as AddressInfo).port}';
    const call = (name, item = 0) => new Promise((resolve, reject) =>
      get([url, name, item, process.pid].join('/'), (response) =>
        response.resume().on('end', () => resolve(item + 1))).on('error', reject));

    export const recallParcel = call;
    export const refundCharge = call;
    export const renderPdf = call;
    export const copyPage = async (table, page) => (page < ${streamLength} ? call(table, page) : 0);
    export async function* generate({ chat, skip }) {
      for (let n = skip; n < ${streamLength}; n++) yield await call(chat.at(-1), n) + ' ';
    }
  `;
  return { services, account };
}
