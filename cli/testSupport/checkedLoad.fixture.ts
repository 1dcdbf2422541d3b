/** Pipelined load on a real cluster. Each reply is checked against a ledger in this process. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { expect } from 'vitest';
import { ioredisClient } from '../../bench/harness/ioredisClient.js';
import { defaultSettings } from '../../machines/state/settings.js';
import { eventually } from '../../testSupport/eventually.js';

const clientCount = 6;
const pauseMs = 3;
/** A server waits 5 s for a leader before it refuses a request. This is a lower bound, in ms. */
const refusalMsMin = 4_000;

export class CheckedLoad {
  /** The values that each counter may have. A write with an unknown outcome leaves two. */
  readonly #ledger = new Map<string, readonly number[]>();
  readonly #acknowledgedCounts: number[] = Array.from({ length: clientCount }, () => 0);
  /** When each client sent its latest acknowledged write, in ms. */
  readonly #servedMs = this.#acknowledgedCounts.map(() => performance.now());
  readonly #removedPorts = new Set<number>();
  readonly #wrongReplies: string[] = [];
  readonly #clients: readonly Promise<void>[];
  #isStopped = false;

  /** Starts the clients. `ports` returns the Redis ports of the current members. */
  constructor(ports: () => readonly number[]) {
    this.#clients = this.#acknowledgedCounts.map(async (_, client) => {
      while (!this.#isStopped) {
        const redis = ioredisClient(ports()[client % ports().length]!, { retryStrategy: null });
        await this.#count(redis, client);
        redis.disconnect();
      }
    });
  }

  /** Waits until every client has had further writes acknowledged, and checks all replies. */
  async expectProgress(): Promise<void> {
    const goals = this.#acknowledgedCounts.map((count) => count + 5);
    await eventually(() =>
      expect(goals.filter((goal, n) => this.#acknowledgedCounts[n]! < goal)).toEqual([]),
    );
    expect(this.#wrongReplies).toEqual([]);
  }

  /** Lets the server at `port` refuse and drop its own clients from this moment on. */
  expectRemoval(port: number): void {
    this.#removedPorts.add(port);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  /** Compares the cluster's data with the ledger. The load must have stopped. */
  async expectStored(redis: Redis): Promise<void> {
    expect(this.#wrongReplies).toEqual([]);
    for (const [key, values] of this.#ledger)
      expect(values, key).toContain(Number(await eventually(() => redis.get(key))));
  }

  /** Increments a new counter until the connection ends. Each client has its own amount. */
  async #count(redis: Redis, client: number): Promise<void> {
    const [key, amount] = [`counter${this.#ledger.size}`, 1_000_003 + client];
    this.#ledger.set(key, [0]);
    for (let value = 0; !this.#isStopped;) {
      await sleep(pauseMs);
      const sentMs = performance.now();
      const [before, write, after] = (await redis
        .pipeline()
        .get(key)
        .incrby(key, amount)
        .get(key)
        .exec())!;
      for (const [failure] of [before!, write!, after!])
        if (failure !== null && !this.#hasCause(failure, redis.options.port!, client))
          this.#wrongReplies.push(`${key}: ${String(failure)} without a cause`);
      const [error] = write!;
      this.#check(key, before!, value);
      this.#check(key, write!, value + amount);
      if (error === null) {
        value += amount;
        this.#servedMs[client] = sentMs;
        this.#acknowledgedCounts[client]!++;
      } else if (!isRefusal(error)) return void this.#ledger.set(key, [value, value + amount]);
      this.#ledger.set(key, [value]);
      this.#check(key, after!, value);
      if (redis.status !== 'ready') return;
    }
  }

  /**
   * A transfer or the removal of another server only delays a request. A pause or a slow machine
   * can cost a server its leader, but only after a silence that its clients also see.
   */
  #hasCause(error: Error, port: number, client: number): boolean {
    if (isRefusal(error) && !error.message.startsWith('CLUSTERDOWN')) return false;
    const silenceMsMin = isRefusal(error) ? refusalMsMin : defaultSettings.electionTimeoutMinMs;
    return (
      this.#removedPorts.has(port) || performance.now() - this.#servedMs[client]! >= silenceMsMin
    );
  }

  #check(key: string, [error, reply]: readonly [Error | null, unknown], expected: number): void {
    if (error === null && Number(reply) !== expected)
      this.#wrongReplies.push(`${key}: ${String(reply)} instead of ${expected}`);
  }
}

function isRefusal({ name, message }: Error): boolean {
  return name === 'ReplyError' && !message.startsWith('UNKNOWN ');
}
