/** Workers that append tags sequentially and record each outcome in the history. */

import { sleep } from '../../../cli/polling.js';
import { draw } from '../../../sim/random.js';
import type { AppendHistory } from '../history.js';
import { randomStreams } from '../randomStreams.js';
import type { Appender } from './appender.js';

export const tagKeyCount = 16;

/** How long `stop` waits for appends in flight. */
const drainTimeoutMs = 15_000;

/** The keys to which tags are appended. */
export const tagKeys: readonly string[] = Array.from(
  { length: tagKeyCount },
  (_, i) => `tags:${i}`,
);

export interface WorkersOptions {
  readonly history: AppendHistory;
  /** Seeds the choice of key for each tag. */
  readonly seed: number;
  /** Delay between a response and the worker's next append. */
  readonly pauseMs: number;
}

export class Workers {
  readonly #options: WorkersOptions;
  readonly #appenders = new Map<string, Appender>();
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;

  constructor(options: WorkersOptions) {
    this.#options = options;
  }

  get names(): readonly string[] {
    return [...this.#appenders.keys()];
  }

  /** Starts a worker. `name` must be unique, because it prefixes the worker's tags. */
  add(name: string, appender: Appender): void {
    this.#appenders.set(name, appender);
    this.#loops.push(this.#appendRepeatedly(name, this.#loops.length, appender));
  }

  /** Waits for the appends in flight, up to a timeout, and closes all connections. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    const ended = Promise.all(this.#loops);
    await Promise.race([ended, sleep(drainTimeoutMs)]);
    for (const appender of this.#appenders.values()) appender.close();
    await ended;
  }

  async #appendRepeatedly(name: string, workerIndex: number, appender: Appender): Promise<void> {
    const { history, seed, pauseMs } = this.#options;
    for (let count = 0; !this.#isStopped && (await appender.whenReady()); count++) {
      const random = draw(seed, randomStreams.key, workerIndex, count);
      const sent = history.send(name, tagKeys[random % tagKeyCount]!);
      history.settle(sent, await appender.append(sent.key, sent.tag));
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }
}
