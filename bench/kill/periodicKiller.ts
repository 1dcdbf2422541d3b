/** Periodically kills and restarts a random server while members change or slots move. */
import { sleep } from '../../cli/polling.js';
import { draw } from '../../sim/random.js';
import type { ProcessCluster } from '../harness/processCluster.js';
import { randomStreams } from './randomStreams.js';

/** The time between kills. It lets a killed server recover first, so that a majority stays up. */
const killIntervalMs = 5_000;
const stopPollMs = 100;

export class PeriodicKiller {
  readonly #cluster: ProcessCluster;
  readonly #seed: number;
  readonly #loop: Promise<void>;
  #isStopped = false;
  killCount = 0;

  constructor(cluster: ProcessCluster, seed: number) {
    this.#cluster = cluster;
    this.#seed = seed;
    this.#loop = this.#killRepeatedly();
  }

  /** Resolves once the last killed server has been restarted. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop;
  }

  async #killRepeatedly(): Promise<void> {
    while (await this.#waitForNextKill()) {
      const { running } = this.#cluster;
      const random = draw(this.#seed, randomStreams.victim, this.killCount, 0);
      await this.#cluster.restart(running[random % running.length]!);
      this.killCount++;
    }
  }

  async #waitForNextKill(): Promise<boolean> {
    for (let ms = 0; ms < killIntervalMs && !this.#isStopped; ms += stopPollMs)
      await sleep(stopPollMs);
    return !this.#isStopped;
  }
}
