/** The record of a move in flight. */
import type { Shards } from '../shardable/shardRanges.js';

/** A move that the source group has begun and not yet ended. */
export interface OpenMove extends Shards {
  /** The move id: the index of its `begin` entry in the source's log. */
  readonly move: number;
  /** When the move began, in log time (ms since 1970). */
  readonly at: number;
  readonly to: string;
}
