/**
 * The bank workload: transactions transfer money between accounts in all groups, and every read of
 * all accounts must find the same total.
 */
import type { Redis } from 'ioredis';
import { sleep } from '../../../cli/polling.js';
import { draw } from '../../../sim/chance.js';
import { connectRedis } from '../appending/redisAppender.js';
import { brokenLine } from '../brokenLine.js';
import { killPurposes } from '../killPurposes.js';

const accounts: readonly string[] = Array.from({ length: 24 }, (_, i) => `account:${i}`);
const senders = 12;
const readers = 4;
const answerMsMax = 10_000;
const retryMs = 10;

export class Accounts {
  readonly #ports: readonly number[];
  readonly #seed: number;
  readonly #pauseMs: number;
  readonly #working: readonly Promise<void>[];
  readonly #wrong: string[] = [];
  #sent = 0;
  #reads = 0;
  #isStopped = false;

  constructor(ports: readonly number[], seed: number, pauseMs: number) {
    this.#ports = ports;
    this.#seed = seed;
    this.#pauseMs = pauseMs;
    this.#working = Array.from({ length: senders + readers }, (_, client) =>
      this.#work(client, (redis, drawn) =>
        client < senders ? this.#send(redis, drawn) : this.#read(redis),
      ),
    );
  }

  /** Resolves when every client has its last response. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#working);
  }

  /** A one-line count of the transfers and reads. */
  get summary(): string {
    return `${this.#sent} transfers between accounts, ${this.#reads} reads of all of them`;
  }

  /** A violation if any read found a wrong total. */
  get broken(): readonly string[] {
    return this.#wrong.length === 0 ? [] : [brokenLine('all or nothing', this.#wrong)];
  }

  async #work(client: number, act: (redis: Redis, drawn: number) => Promise<void>): Promise<void> {
    for (let number = 0; !this.#isStopped; number++) {
      const drawn = (count: number) =>
        draw(this.#seed, killPurposes.account, client, number, count);
      const redis = await connectRedis(this.#ports[drawn(0) % this.#ports.length]!, answerMsMax);
      if (redis === undefined) {
        await sleep(retryMs);
        continue;
      }
      try {
        for (let count = 1; !this.#isStopped; count++) {
          await act(redis, drawn(count));
          await sleep(this.#pauseMs);
        }
      } catch {
        // The operation failed or its outcome is unknown: reconnect, possibly to another server.
      } finally {
        redis.disconnect();
      }
    }
  }

  async #send(redis: Redis, drawn: number): Promise<void> {
    const from = accounts[drawn % accounts.length]!;
    const to = accounts[(drawn + 1 + ((drawn >>> 8) % (accounts.length - 1))) % accounts.length]!;
    const amount = 1 + ((drawn >>> 16) % 100);
    const results = await redis.multi().decrby(from, amount).incrby(to, amount).exec();
    const failed = results?.find(([error]) => error !== null);
    if (failed !== undefined) throw failed[0]!;
    this.#sent++;
  }

  async #read(redis: Redis): Promise<void> {
    const balances = (await redis.mget(...accounts)).map(Number);
    this.#reads++;
    const sum = balances.reduce((all, one) => all + one, 0);
    if (sum !== 0) this.#wrong.push(`the sum is ${sum} instead of 0`);
  }
}
