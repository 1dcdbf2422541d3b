/**
 * Flow control for rebalancing: adapts how much is in flight to one destination, so that shards are
 * unavailable only briefly. A move costs a fixed commit latency plus a time that grows with its
 * data. A move fills one log entry or, if shard sizes are unknown, grows by shard count. Beyond
 * that size, several moves run in parallel.
 */
import type { Shards } from './shardRanges.js';

/**
 * Target time for which a migrating shard is unavailable, in ms. It is a quarter of the documented
 * limit, because a full garbage collection in either leader may use the rest.
 */
const goalMs = 12;
/** If commits alone exceed the target, the transfer may add this fraction of their latency. */
const shareOfWait = 0.5;

/** Approximate size of a chunk, which is one entry in the destination's log, in bytes. */
export const pieceBytesMax = 256 * 1024;

/** Limits on the size of one move: in bytes, or in shards if their sizes are unknown. */
interface Bounds {
  readonly first: number;
  readonly least: number;
  readonly most: number;
}

/** Just under one chunk: a second one costs a round trip, and a smaller one saves little. */
const moveBytes = pieceBytesMax * (7 / 8);
const byteBounds: Bounds = { first: moveBytes, least: moveBytes, most: moveBytes };
const countBounds: Bounds = { first: 16, least: 1, most: 1_024 };
const movesMax = 8;

/** The largest factors by which the window grows or shrinks per round trip. */
const growthMax = 1.25;
const shrinkageMax = 2;

/** Returns the last shard of the longest prefix of `shards` that holds about `bytesMax` bytes. */
export type FitShards = (shards: Shards, bytesMax: number) => number;

export class MoveSize {
  readonly #fit: FitShards | undefined;
  readonly #bounds: Bounds;
  /** The total size of all moves in flight. */
  #window: number;
  /**
   * The minimum observed latencies of a local commit and of a destination response, in ms. Recent
   * values would include the delay that moves cause, and so justify ever larger moves.
   */
  #commitMs = Number.POSITIVE_INFINITY;
  #answerMs = Number.POSITIVE_INFINITY;

  /** Without `fit`, sizes are measured in shards. */
  constructor(fit: FitShards | undefined) {
    this.#fit = fit;
    this.#bounds = fit === undefined ? countBounds : byteBounds;
    this.#window = this.#bounds.first;
  }

  /** How many moves may be in flight. */
  get atOnce(): number {
    return Math.max(1, Math.floor(this.#window / this.#bounds.most));
  }

  /** Returns the prefix of the range that fits into one move: at least one shard. */
  firstOf({ first, last }: Shards): Shards {
    const most = Math.floor(Math.min(this.#window, this.#bounds.most));
    const end = this.#fit?.({ first, last }, most) ?? first + most - 1;
    return { first, last: Math.min(last, Math.max(first, end)) };
  }

  /** Records that the destination committed an entry and responded after `ms`. */
  answered(ms: number): void {
    this.#answerMs = Math.min(this.#answerMs, ms);
  }

  /** Adapts the window to a move that was decided in `decisionMs` and commits in `commitMs`. */
  took(decisionMs: number, commitMs: number): void {
    this.answered(decisionMs);
    this.#commitMs = Math.min(this.#commitMs, commitMs);
    const waited = this.#answerMs + this.#commitMs;
    const goal = Math.max(goalMs - waited, shareOfWait * waited);
    const room = goal / Math.max(0.1, decisionMs + commitMs - waited);
    const { least, most } = this.#bounds;
    const { atOnce } = this;
    // The window now grows by whole moves, so there must be time for one more.
    if (this.#window >= most && room >= 1 && room < (atOnce + 1) / atOnce) return;
    const change = Math.min(growthMax, Math.max(1 / shrinkageMax, room));
    const next = this.#window * (1 + (change - 1) / atOnce);
    this.#window = Math.min(movesMax * most, Math.max(least, next));
  }
}
