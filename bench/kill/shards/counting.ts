/** Clients that know nothing of slots, and count in one after another, at whichever server. */

import { sleep } from '../../../cli/polling.js';
import { draw } from '../../../sim/chance.js';
import { connectRedis, failedType } from '../appending/redisAppender.js';
import { killPurposes } from '../killPurposes.js';
import { type Counted, counterKeys, type SlotCounters } from './slotCounters.js';

/** A server that has not answered by then is left, ms. */
const answerMsMax = 10_000;
const retryMs = 10;

export interface CountingOptions {
  /** Where the servers take clients. */
  readonly ports: readonly number[];
  readonly counters: SlotCounters;
  readonly clients: number;
  readonly seed: number;
  /** How long each client waits after an answer, ms. */
  readonly pauseMs: number;
  /** Called with each answer that counts. */
  readonly counted: () => void;
}

export class Counting {
  readonly #options: CountingOptions;
  readonly #working: readonly Promise<void>[];
  #isStopped = false;

  constructor(options: CountingOptions) {
    this.#options = options;
    this.#working = Array.from({ length: options.clients }, (_, client) => this.#work(client));
  }

  /** Answers when each client has its last answer. */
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

  /** Counts until something is not done: then another server may do better. */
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
