/**
 * Writes some keys again and again, and notes the longest time from one answer to the next. It
 * pauses before each write: these clients are there to notice, not to be a load.
 */

import { sleep } from '../../cli/polling.js';
import { RespClient } from '../cluster/respClient.js';

const pauseMs = 10;

/**
 * Probes availability: writes some keys at a low rate, and tracks the longest time between two
 * responses.
 */
export class LongestWait {
  readonly #working: readonly Promise<void>[];
  #longestMs = 0;
  #isStopped = false;

  /** Opens one connection per key to the process at `port`. */
  constructor(port: number, keys: readonly string[]) {
    this.#working = keys.map((key) => this.#work(port, key));
  }

  /**
   * Returns the longest time between two responses since the previous call, including the probe
   * interval.
   */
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
