/** Kills one server after another while members change, or slots move. */

import { sleep } from '../../cli/polling.js';
import { draw } from '../../sim/chance.js';
import type { ServerNumber } from './killableServers.js';
import { killPurposes } from './killPurposes.js';

/** Who can be killed by then, and started again at once. */
export interface Victims {
  readonly running: readonly ServerNumber[];
  restart(server: ServerNumber): Promise<void>;
}

/** From one kill to the next, ms: each server is back long before, so a majority is, too. */
const everyMs = 5_000;
const lookMs = 100;

export class Killer {
  readonly #cluster: Victims;
  readonly #seed: number;
  readonly #working: Promise<void>;
  #isStopped = false;
  #kills = 0;

  constructor(cluster: Victims, seed: number) {
    this.#cluster = cluster;
    this.#seed = seed;
    this.#working = this.#work();
  }

  get kills(): number {
    return this.#kills;
  }

  /** Answers when the last that was killed has been started again. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#working;
  }

  async #work(): Promise<void> {
    while (await this.#isTime()) {
      const { running } = this.#cluster;
      const drawn = draw(this.#seed, killPurposes.victim, this.#kills, 0);
      await this.#cluster.restart(running[drawn % running.length]!);
      this.#kills++;
    }
  }

  async #isTime(): Promise<boolean> {
    for (let ms = 0; ms < everyMs && !this.#isStopped; ms += lookMs) await sleep(lookMs);
    return !this.#isStopped;
  }
}
