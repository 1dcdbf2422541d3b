/** The input to a snapshot. */
import type { Region } from './region.js';

/** An immutable point-in-time view of a keyspace, from which snapshots are written. */
export interface FrozenKeyspace {
  /** Log time, ms. */
  readonly now: number;
  /** Number of keys. */
  readonly size: number;
  /** In hash order. Empty regions are undefined. */
  readonly regions: readonly (Region | undefined)[];
}
