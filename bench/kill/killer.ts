/** Periodically kills and restarts a random server while members change or slots move. */

import { sleep } from '../../cli/polling.js';
import { draw } from '../../sim/chance.js';
import type { ServerNumber } from './killableServers.js';
import { killPurposes } from './killPurposes.js';

/** The part of a cluster that the killer needs. */
export interface Victims {
  readonly running: readonly ServerNumber[];
  restart(server: ServerNumber): Promise<void>;
}

/** Long enough for a killed server to recover, so that a majority stays up. */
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

  /** Resolves once the last killed server has been restarted. */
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
