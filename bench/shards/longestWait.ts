/**
 * Writes some keys again and again, and notes the longest time from one answer to the next. It
 * pauses before each write: these clients are there to notice, not to be a load.
 */

import { sleep } from '../../cli/polling.js';
import { RespClient } from '../cluster/respClient.js';

const probeIntervalMs = 10;

/**
 * Probes availability: writes some keys at a low rate, and tracks the longest time between two
 * responses.
 */
export class AvailabilityProbe {
  readonly #loops: readonly Promise<void>[];
  #longestMs = 0;
  #isStopped = false;

  /** Opens one connection per key to the process at `port`. */
  constructor(port: number, keys: readonly string[]) {
    this.#loops = keys.map((key) => this.#probe(port, key));
  }

  /**
   * Returns the longest time between two responses since the previous call, including the probe
   * interval.
   */
  takeLongestMs(): number {
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #probe(port: number, key: string): Promise<void> {
    const client = new RespClient(port);
    let lastResponseMs = performance.now();
    while (!this.#isStopped) {
      await sleep(probeIntervalMs);
      await client.command('SET', key, 'written');
      const nowMs = performance.now();
      this.#longestMs = Math.max(this.#longestMs, nowMs - lastResponseMs);
      lastResponseMs = nowMs;
    }
    client.close();
  }
}
