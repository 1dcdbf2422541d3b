/** Clients that know nothing of slots, and count in one after another, at whichever server. */

import { sleep } from '../../../cli/polling.js';
import { draw } from '../../../sim/chance.js';
import { connectRedis, failedType } from '../appending/redisAppender.js';
import { killPurposes } from '../killPurposes.js';
import { type Counted, counterKeys, type SlotCounters } from './slotCounters.js';

/** After this time, the client reconnects, possibly to another server. */
const answerMsMax = 10_000;
const retryMs = 10;

export interface CountingOptions {
  /** The client ports of the servers. */
  readonly ports: readonly number[];
  readonly counters: SlotCounters;
  readonly clients: number;
  readonly seed: number;
  /** Delay between a response and the client's next request. */
  readonly pauseMs: number;
  /** Called for each acknowledged increment. */
  readonly counted: () => void;
}

/** Clients that are not cluster-aware and increment random counters through random servers. */
export class Counting {
  readonly #options: CountingOptions;
  readonly #working: readonly Promise<void>[];
  #isStopped = false;

  constructor(options: CountingOptions) {
    this.#options = options;
    this.#working = Array.from({ length: options.clients }, (_, client) => this.#work(client));
  }

  /** Resolves when every client has its last response. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#working);
  }

  async #work(client: number): Promise<void> {
    const { ports, seed } = this.#options;
    for (let number = 0; !this.#isStopped; number++) {
      const drawn = draw(seed, killPurposes.server, client, number);
      const redis = await connectRedis(ports[drawn % ports.length]!, answerMsMax);
      if (redis === undefined) await sleep(retryMs);
      else await this.#count(client, number, (key) => redis.incr(key));
      redis?.disconnect();
    }
  }

  /** Increments counters until a request fails. */
  async #count(client: number, number: number, incr: (key: string) => Promise<number>) {
    const { counters, seed, pauseMs, counted } = this.#options;
    for (let count = 0; !this.#isStopped; count++) {
      const slot = draw(seed, killPurposes.key, client, number, count) % counterKeys.length;
      const outcome = await incr(counterKeys[slot]!).then(
        (value): Counted => ({ type: 'done', value }),
        (error): Counted => ({ type: failedType(error) }),
      );
      counters.count(slot, outcome);
      if (outcome.type !== 'done') return;
      counted();
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }
}
