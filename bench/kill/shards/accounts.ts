/** The bank workload: transfers between accounts in all groups must never change the total. */
import type { Redis } from 'ioredis';
import { sleep } from '../../../cli/polling.js';
import { draw } from '../../../sim/random.js';
import { connectRedis } from '../appending/redisAppender.js';
import { randomStreams } from '../randomStreams.js';
import { violationLine } from '../verify.js';

const accounts: readonly string[] = Array.from({ length: 24 }, (_, i) => `account:${i}`);
const senderCount = 12;
const readerCount = 4;
const responseTimeoutMs = 10_000;
const retryDelayMs = 10;

export class Accounts {
  readonly #ports: readonly number[];
  readonly #seed: number;
  readonly #pauseMs: number;
  readonly #loops: readonly Promise<void>[];
  readonly #wrongTotals: string[] = [];
  #transferCount = 0;
  #readCount = 0;
  #isStopped = false;

  constructor(ports: readonly number[], seed: number, pauseMs: number) {
    this.#ports = ports;
    this.#seed = seed;
    this.#pauseMs = pauseMs;
    this.#loops = Array.from({ length: senderCount + readerCount }, (_, client) =>
      this.#runClient(client, (redis, random) =>
        client < senderCount ? this.#transfer(redis, random) : this.#readTotal(redis),
      ),
    );
  }

  /** Resolves when every client has its last response. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  get summary(): string {
    const reads = `${this.#readCount} reads of all of them`;
    return `${this.#transferCount} transfers between accounts, ${reads}`;
  }

  /** A violation if any read found a wrong total. */
  get violations(): readonly string[] {
    return this.#wrongTotals.length === 0
      ? []
      : [violationLine('all or nothing', this.#wrongTotals)];
  }

  async #runClient(
    client: number,
    operation: (redis: Redis, random: number) => Promise<void>,
  ): Promise<void> {
    for (let connection = 0; !this.#isStopped; connection++) {
      const random = (count: number) =>
        draw(this.#seed, randomStreams.account, client, connection, count);
      const port = this.#ports[random(0) % this.#ports.length]!;
      const redis = await connectRedis(port, responseTimeoutMs);
      if (redis === undefined) {
        await sleep(retryDelayMs);
        continue;
      }
      try {
        for (let count = 1; !this.#isStopped; count++) {
          await operation(redis, random(count));
          await sleep(this.#pauseMs);
        }
      } catch {
        // The operation failed or its outcome is unknown: reconnect, possibly to another server.
      } finally {
        redis.disconnect();
      }
    }
  }

  async #transfer(redis: Redis, random: number): Promise<void> {
    const from = accounts[random % accounts.length]!;
    const to = accounts[(random + 1 + ((random >>> 8) % (accounts.length - 1))) % accounts.length]!;
    const amount = 1 + ((random >>> 16) % 100);
    const results = await redis.multi().decrby(from, amount).incrby(to, amount).exec();
    const failed = results?.find(([error]) => error !== null);
    if (failed !== undefined) throw failed[0]!;
    this.#transferCount++;
  }

  async #readTotal(redis: Redis): Promise<void> {
    const balances = (await redis.mget(...accounts)).map(Number);
    this.#readCount++;
    const sum = balances.reduce((total, balance) => total + balance, 0);
    if (sum !== 0) this.#wrongTotals.push(`the sum is ${sum} instead of 0`);
  }
}
