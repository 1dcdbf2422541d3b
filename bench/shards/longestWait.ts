/**
 * Writes some keys again and again, and notes the longest time from one answer to the next. It
 * pauses before each write: these clients are there to notice, not to be a load.
 */

import { sleep } from '../../cli/polling.js';
import { RespClient } from '../cluster/respClient.js';

const pauseMs = 10;

export class LongestWait {
  readonly #working: readonly Promise<void>[];
  #longestMs = 0;
  #isStopped = false;

  /** One client for each key, at the process with this port. */
  constructor(port: number, keys: readonly string[]) {
    this.#working = keys.map((key) => this.#work(port, key));
  }

  /** The longest time without an answer since it was last asked, with the pause, ms. */
  takeMs(): number {
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#working);
  }

  async #work(port: number, key: string): Promise<void> {
    const client = new RespClient(port);
    let answeredMs = performance.now();
    while (!this.#isStopped) {
      await sleep(pauseMs);
      await client.command('SET', key, 'written');
      const nowMs = performance.now();
      this.#longestMs = Math.max(this.#longestMs, nowMs - answeredMs);
      answeredMs = nowMs;
    }
    client.close();
  }
}
