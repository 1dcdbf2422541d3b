/**
 * The truth outside the cluster. Clients write in batches, each with keys of its own. A batch is
 * checked when it is complete, and again after it has lived through further faults. It is then
 * removed from the cluster and from the ledger, so both stay bounded.
 */
import type { Timeline } from './timeline.js';

export interface Batch {
  /** The keys that a write with an unknown outcome may create again after their removal. */
  readonly doubtfulKeys: readonly string[];
  /** Reads the cluster, and returns a line for each difference from the recorded outcomes. */
  check(): Promise<readonly string[]>;
  remove(): Promise<void>;
}

export class Ledger {
  readonly #timeline: Timeline;
  readonly #recentMax: number;
  readonly #recent: Batch[] = [];
  /** A thinning sample that stays to the end. It begins with data of the previous release. */
  readonly #lasting: Batch[] = [];
  readonly #doubtfulKeys = new Set<string>();
  #batchCount = 0;

  constructor(timeline: Timeline, recentMax = 200) {
    this.#timeline = timeline;
    this.#recentMax = recentMax;
  }

  async add(batch: Batch): Promise<void> {
    await this.#check(batch);
    const isLasting = Number.isInteger(Math.sqrt(this.#batchCount++));
    (isLasting ? this.#lasting : this.#recent).push(batch);
    if (this.#recent.length > this.#recentMax) await this.retire([this.#recent.shift()!]);
  }

  /** Checks batches for the last time, and removes them. */
  async retire(batches: readonly Batch[]): Promise<void> {
    const queue = batches.values();
    const drain = async (): Promise<void> => {
      for (const batch of queue) {
        await this.#check(batch);
        await batch.remove();
        this.#timeline.count('batches removed');
        for (const key of batch.doubtfulKeys) this.#doubtfulKeys.add(key);
      }
    };
    await Promise.all(Array.from({ length: 8 }, drain));
  }

  /** Retires all batches, after which the cluster must be empty. */
  async close(listKeys: () => Promise<readonly string[]>): Promise<void> {
    await this.retire([...this.#lasting.splice(0), ...this.#recent.splice(0)]);
    const keys = await this.#timeline.retry('call', 'the list of keys', listKeys);
    const strays = keys.filter((key) => !this.#doubtfulKeys.has(key));
    if (strays.length > 0) this.#timeline.violate(`removed keys exist: ${strays.join(', ')}`);
  }

  async #check(batch: Batch): Promise<void> {
    for (const line of await batch.check()) this.#timeline.violate(line);
  }
}
