/** Clients that know nothing of slots, and count in one after another, at whichever server. */

import { sleep } from '../../../cli/polling.js';
import { draw } from '../../../sim/chance.js';
import { connectRedis, outcomeTypeOf } from '../appending/redisAppender.js';
import { randomStreams } from '../killPurposes.js';
import { counterKeys, type IncrementOutcome, type SlotCounters } from './slotCounters.js';

/** After this time, the client reconnects, possibly to another server. */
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
  /** Called for each acknowledged increment. */
  readonly onAcknowledged: () => void;
}

/** Clients that are not cluster-aware and increment random counters through random servers. */
export class CounterClients {
  readonly #options: CounterClientOptions;
  readonly #loops: readonly Promise<void>[];
  #isStopped = false;

  constructor(options: CounterClientOptions) {
    this.#options = options;
    this.#loops = Array.from({ length: options.clients }, (_, client) => this.#runClient(client));
  }

  /** Resolves when every client has its last response. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #runClient(client: number): Promise<void> {
    const { ports, seed } = this.#options;
    for (let connection = 0; !this.#isStopped; connection++) {
      const random = draw(seed, randomStreams.server, client, connection);
      const redis = await connectRedis(ports[random % ports.length]!, responseTimeoutMs);
      if (redis === undefined) await sleep(retryDelayMs);
      else await this.#incrementUntilError(client, connection, (key) => redis.incr(key));
      redis?.disconnect();
    }
  }

  /** Increments counters until a request fails. */
  async #incrementUntilError(
    client: number,
    connection: number,
    incr: (key: string) => Promise<number>,
  ) {
    const { counters, seed, pauseMs, onAcknowledged } = this.#options;
    for (let count = 0; !this.#isStopped; count++) {
      const slot = draw(seed, randomStreams.key, client, connection, count) % counterKeys.length;
      const outcome = await incr(counterKeys[slot]!).then(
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
