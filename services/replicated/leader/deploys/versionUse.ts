/** Tracks which versions of the machines a replay from a snapshot would need. */
import { minOf } from '../../../../machines/basics/arrays.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';

export class VersionUse {
  /** For each earlier version, the index of the last entry that needed it. */
  readonly #lastIndexes = new Map<number, number>();
  /** The oldest version that the current state needs; 0 while the log has none. */
  #current = 0;
  #logsResults = false;
  /** The index up to which a replay runs the machines, if the later entries have logged results. */
  #lastEvaluatedIndex = 0;
  #isBelowFloor = true;
  /** The index of the entry that has raised a log with instances to the floor. */
  #floorIndex = 0;

  /** Call it whenever the entry at `index` may have changed the versions; with 0 for a snapshot. */
  update(
    { upgradedFrom, machinesVersion, logsResults, isBelowFloor, revision }: InstanceStore,
    index: number,
  ): void {
    if (logsResults && !this.#logsResults && revision > 0) this.#lastEvaluatedIndex = index;
    this.#logsResults = logsResults;
    if (!isBelowFloor && this.#isBelowFloor && revision > 0) this.#floorIndex = index;
    this.#isBelowFloor = isBelowFloor;
    const oldest = upgradedFrom || machinesVersion;
    if (oldest === this.#current) return;
    if (this.#current > 0) this.#lastIndexes.set(this.#current, index);
    this.#current = oldest;
  }

  /** Returns the oldest version that the entries after `snapshotIndex` need; 0 if there is none. */
  oldestAfter(snapshotIndex: number): number {
    if (this.#lastIndexes.size === 0) return this.#current;
    const replayed = [...this.#lastIndexes].filter(([, index]) => index > snapshotIndex);
    return minOf([this.#current, ...replayed.map(([version]) => version)]);
  }

  /** Whether a replay from this snapshot needs the code that wrote the entries after it. */
  replaysWithCode(snapshotIndex: number): boolean {
    return !this.#logsResults || snapshotIndex < this.#lastEvaluatedIndex;
  }

  /** Whether a new snapshot would end the need for old code, or for the rules below the floor. */
  needsSnapshot(snapshotIndex: number): boolean {
    return snapshotIndex < this.#floorIndex || this.oldestAfter(snapshotIndex) < this.#current;
  }
}
