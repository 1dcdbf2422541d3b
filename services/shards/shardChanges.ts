/**
 * Tracks the log index at which each shard last changed, to validate read-only transactions. This
 * is not replicated state: each server tracks it locally, and after a restore every shard counts as
 * changed. Log indexes are common to the group, so any server can validate a read from another.
 */
import type { Shards } from './shardRanges.js';

/** A read set: the shards that were read, and the log index of the state they were read from. */
export interface ShardReading {
  readonly index: number;
  readonly shards: readonly number[];
}

export class ShardChanges {
  /** For each shard, the index of the last entry that changed it. */
  readonly #changed: Float64Array;
  /** Changes before this log index are not tracked. */
  #since = Number.POSITIVE_INFINITY;
  #index = 0;

  constructor(shardCount: number) {
    this.#changed = new Float64Array(shardCount);
  }

  /** Attributes subsequent changes to the entry at `index`. */
  begin(index: number): void {
    this.#index = index;
    if (index < this.#since) this.#since = index;
  }

  note(shards: readonly number[] | 'all'): void {
    if (shards === 'all') this.#changed.fill(this.#index);
    else for (const shard of shards) this.#changed[shard] = this.#index;
  }

  noteRange({ first, last }: Shards): void {
    this.#changed.fill(this.#index, first, last + 1);
  }

  /** Whether the shards are certainly unchanged since the read. */
  isSame({ index, shards }: ShardReading): boolean {
    return index >= this.#since && shards.every((shard) => this.#changed[shard]! <= index);
  }
}
