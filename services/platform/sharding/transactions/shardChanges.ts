/**
 * Tracks the log index at which each shard last changed, to validate read-only transactions. This
 * is not replicated state: each server tracks it locally, and after a restore every shard counts as
 * changed. Log indexes are the same on all servers of a group, so any of them can validate a read
 * that another one served.
 */
import type { Shards } from '../shardable/shardRanges.js';

/** A read set: the shards that were read, and the log index of the state they were read from. */
export interface ShardReading {
  readonly index: number;
  readonly shards: readonly number[];
}

export class ShardChanges {
  readonly #lastChangeIndexes: Float64Array;
  /** Changes before this log index are not tracked. */
  #firstTrackedIndex = Number.POSITIVE_INFINITY;
  #currentIndex = 0;

  constructor(shardCount: number) {
    this.#lastChangeIndexes = new Float64Array(shardCount);
  }

  /** The index of the latest applied entry, or 0 if none was applied since tracking began. */
  get currentIndex(): number {
    return this.#currentIndex;
  }

  /** Attributes subsequent changes to the entry at `index`. */
  beginEntry(index: number): void {
    this.#currentIndex = index;
    if (index < this.#firstTrackedIndex) this.#firstTrackedIndex = index;
  }

  markChanged(shards: readonly number[] | 'all'): void {
    if (shards === 'all') this.#lastChangeIndexes.fill(this.#currentIndex);
    else for (const shard of shards) this.#lastChangeIndexes[shard] = this.#currentIndex;
  }

  markRangeChanged({ first, last }: Shards): void {
    this.#lastChangeIndexes.fill(this.#currentIndex, first, last + 1);
  }

  isUnchanged({ index, shards }: ShardReading): boolean {
    return (
      index >= this.#firstTrackedIndex &&
      shards.every((shard) => this.#lastChangeIndexes[shard]! <= index)
    );
  }
}
