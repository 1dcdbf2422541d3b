/**
 * The counter workload: clients increment one counter per slot. An acknowledged INCR must count
 * exactly once. An INCR with unknown outcome may count at most once, and a rejected INCR must not
 * count.
 */
import { Redis } from 'ioredis';
import { sleep } from '../../../cli/polling.js';
import { pushAll } from '../../../machines/arrays.js';
import { keySlot, slotCount } from '../../../services/kv/store/keySlot.js';
import { draw } from '../../../sim/random.js';
import { connectRedis, outcomeTypeOf } from '../appending/appender.js';
import { randomStreams } from '../randomStreams.js';
import { violationLine } from '../verify.js';

/** The outcome of an INCR, with the returned value if it was acknowledged. */
export type IncrementOutcome =
  | { readonly type: 'done'; readonly value: number }
  | { readonly type: 'notDone' | 'unknown' };

/** One key per slot, indexed by slot. */
export const counterKeys: readonly string[] = (() => {
  const keys: string[] = [];
  let foundCount = 0;
  for (let i = 0; foundCount < slotCount; i++) {
    const key = `count:${i}`;
    const bytes = new TextEncoder().encode(key);
    const slot = keySlot(bytes, 0, bytes.length);
    if (keys[slot] !== undefined) continue;
    keys[slot] = key;
    foundCount++;
  }
  return keys;
})();

export class SlotCounters {
  readonly #returnedValues: Set<number>[] = counterKeys.map(() => new Set());
  readonly #unknownCounts = new Uint32Array(slotCount);
  /** A description of each case in which INCR returned the same value twice for one counter. */
  readonly #duplicates: string[] = [];
  readonly counts = { done: 0, notDone: 0, unknown: 0 };

  record(slot: number, outcome: IncrementOutcome): void {
    this.counts[outcome.type]++;
    if (outcome.type === 'unknown') this.#unknownCounts[slot]!++;
    if (outcome.type !== 'done') return;
    const returnedValues = this.#returnedValues[slot]!;
    if (returnedValues.has(outcome.value))
      this.#duplicates.push(`${counterKeys[slot]} = ${outcome.value}`);
    returnedValues.add(outcome.value);
  }

  /** Checks the final `values`, indexed by slot, and returns a line for each violated guarantee. */
  verify(values: readonly number[]): readonly string[] {
    const wrongCounters = values.flatMap((value, slot) => {
      const min = this.#returnedValues[slot]!.size;
      const max = min + this.#unknownCounts[slot]!;
      if (min <= value && value <= max) return [];
      return [`${counterKeys[slot]} is ${value}; expected ${min} to ${max}`];
    });
    const casesByGuarantee = {
      'every counter is exact': wrongCounters,
      'each value is returned once': this.#duplicates,
    };
    return Object.entries(casesByGuarantee).flatMap(([guarantee, cases]) =>
      cases.length === 0 ? [] : violationLine(guarantee, cases),
    );
  }
}

const readBatchSize = 1_024;

/** Reads all counters through one server, by slot. A missing key counts as 0. */
export async function readCounters(port: number): Promise<readonly number[]> {
  const client = new Redis({ port, host: '127.0.0.1', retryStrategy: null });
  client.on('error', () => {});
  try {
    const values: number[] = [];
    while (values.length < counterKeys.length) {
      const keys = counterKeys.slice(values.length, values.length + readBatchSize);
      const batch = await Promise.all(keys.map((key) => client.get(key)));
      pushAll(values, batch.map(Number));
    }
    return values;
  } finally {
    client.disconnect();
  }
}

/** If no response arrives within this time, the client reconnects, possibly to another server. */
const responseTimeoutMs = 10_000;
const retryDelayMs = 10;

export interface CounterClientOptions {
  /** The client ports of the servers. */
  readonly ports: readonly number[];
  readonly counters: SlotCounters;
  readonly clients: number;
  readonly seed: number;
  /** Delay between a response and the client's next request. */
  readonly pauseMs: number;
  readonly onAcknowledged: () => void;
}

/** Clients that increment random counters of any group through random servers. */
export class CounterClients {
  readonly #options: CounterClientOptions;
  readonly #loops: readonly Promise<void>[];
  #isStopped = false;

  constructor(options: CounterClientOptions) {
    this.#options = options;
    this.#loops = Array.from({ length: options.clients }, (_, client) => this.#runClient(client));
  }

  /** Stops the clients, and resolves when each has received its last response. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #runClient(client: number): Promise<void> {
    const { ports, seed } = this.#options;
    for (let connectionIndex = 0; !this.#isStopped; connectionIndex++) {
      const random = draw(seed, randomStreams.server, client, connectionIndex);
      const redis = await connectRedis(ports[random % ports.length]!, responseTimeoutMs);
      if (redis === undefined) await sleep(retryDelayMs);
      else await this.#incrementUntilError(client, connectionIndex, redis);
      redis?.disconnect();
    }
  }

  async #incrementUntilError(client: number, connectionIndex: number, redis: Redis) {
    const { counters, seed, pauseMs, onAcknowledged } = this.#options;
    for (let count = 0; !this.#isStopped; count++) {
      const slot =
        draw(seed, randomStreams.key, client, connectionIndex, count) % counterKeys.length;
      const outcome = await redis.incr(counterKeys[slot]!).then(
        (value): IncrementOutcome => ({ type: 'done', value }),
        (error): IncrementOutcome => ({ type: outcomeTypeOf(error) }),
      );
      counters.record(slot, outcome);
      if (outcome.type !== 'done') return;
      onAcknowledged();
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }
}
