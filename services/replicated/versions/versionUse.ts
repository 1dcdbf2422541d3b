/** Tracks which versions of the machines a replay from a snapshot would need. */
import { minOf } from '../../../machines/arrays.js';
import type { InstanceStore } from '../state/instanceStore.js';

export class VersionUse {
  /** For each earlier version, the index of the last entry that needed it. */
  readonly #lastIndexes = new Map<number, number>();
  /** The oldest version that the current state needs; 0 while the log has none. */
  #current = 0;

  /** Call it whenever the entry at `index` may have changed the versions in `store`. */
  update({ upgradedFrom, release }: InstanceStore, index: number): void {
    const oldest = upgradedFrom || release;
    if (oldest === this.#current) return;
    if (this.#current > 0) this.#lastIndexes.set(this.#current, index);
    this.#current = oldest;
  }

  /** Call it after a snapshot has replaced the state. */
  reset(store: InstanceStore): void {
    this.#lastIndexes.clear();
    this.#current = store.upgradedFrom || store.release;
  }

  /** Returns the oldest version that the entries after `snapshotIndex` need; 0 if there is none. */
  oldestAfter(snapshotIndex: number): number {
    if (this.#lastIndexes.size === 0) return this.#current;
    const replayed = [...this.#lastIndexes].filter(([, index]) => index > snapshotIndex);
    return minOf([this.#current, ...replayed.map(([version]) => version)]);
  }

  /** Whether a new snapshot would end the need for an old version. */
  needsSnapshot(snapshotIndex: number): boolean {
    return this.oldestAfter(snapshotIndex) < this.#current;
  }
}
