/**
 * Flow control for rebalancing. It adapts the window, which is the amount of data in flight to one
 * destination, so that shards are unavailable only briefly. A move costs a fixed commit latency
 * plus a time that grows with its data. One move carries about as much data as fits in a log entry.
 * If shard sizes are unknown, a move carries an adaptive number of shards instead. When the window
 * exceeds the largest move, several moves run in parallel.
 */
import type { Shards } from '../../shardable/shardRanges.js';

/**
 * The target for how long a migrating shard is unavailable, in ms. The target is a quarter of the
 * documented limit. A full garbage collection in either group's leader may take up the other three
 * quarters.
 */
const targetMs = 12;
/** The time budget for transferring data is at least this fraction of the fixed latency. */
const latencyFraction = 0.5;

/** Approximate size of a chunk, which is one entry in the destination's log, in bytes. */
export const chunkBytesMax = 256 * 1024;

/** Limits on the size of one move: in bytes, or in shards if their sizes are unknown. */
interface SizeLimits {
  readonly initial: number;
  readonly min: number;
  readonly max: number;
}

/** The size of a full move. It fits in one chunk, because a second chunk costs a round trip. */
const fullMoveBytes = chunkBytesMax * (7 / 8);
const byteLimits: SizeLimits = { initial: fullMoveBytes, min: fullMoveBytes, max: fullMoveBytes };
const countLimits: SizeLimits = { initial: 16, min: 1, max: 1_024 };
const movesMax = 8;

/** The largest factors by which the window grows or shrinks per round trip. */
const growthMax = 1.25;
const shrinkageMax = 2;

/** Returns the last shard of the longest prefix of `shards` that holds about `bytesMax` bytes. */
export type FitShards = (shards: Shards, bytesMax: number) => number;

export class MoveWindow {
  readonly #fitShards: FitShards | undefined;
  readonly #limits: SizeLimits;
  /** The allowed size of all moves in flight: in bytes, or in shards if sizes are unknown. */
  #window: number;
  /**
   * The lowest latencies observed so far for a local commit and for a response from the
   * destination, in ms. Recent latencies would be a bad baseline: they include the delay that the
   * moves themselves cause, so the moves would keep growing.
   */
  #minCommitMs = Number.POSITIVE_INFINITY;
  #minResponseMs = Number.POSITIVE_INFINITY;

  /** `fit` sizes moves in bytes. Without it, the size of a move is its number of shards. */
  constructor(fit: FitShards | undefined) {
    this.#fitShards = fit;
    this.#limits = fit === undefined ? countLimits : byteLimits;
    this.#window = this.#limits.initial;
  }

  get concurrency(): number {
    return Math.max(1, Math.floor(this.#window / this.#limits.max));
  }

  /**
   * Returns the longest prefix of the range that fits into one move and into `bytesMax`. It has at
   * least one shard. If `bytesMax` is given but shard sizes are unknown, it has exactly one.
   */
  nextRange({ first, last }: Shards, bytesMax = Number.POSITIVE_INFINITY): Shards {
    const max = Math.floor(Math.min(this.#window, this.#limits.max));
    const lastFittingShard =
      this.#fitShards?.({ first, last }, Math.min(max, bytesMax)) ??
      (Number.isFinite(bytesMax) ? first : first + max - 1);
    return { first, last: Math.min(last, Math.max(first, lastFittingShard)) };
  }

  /** Records that the destination committed an entry and responded after `ms`. */
  recordResponse(ms: number): void {
    this.#minResponseMs = Math.min(this.#minResponseMs, ms);
  }

  /** Adapts the window to the latencies of the destination's decision and the source's commit. */
  recordMove(decisionMs: number, commitMs: number): void {
    this.recordResponse(decisionMs);
    this.#minCommitMs = Math.min(this.#minCommitMs, commitMs);
    const fixedLatencyMs = this.#minResponseMs + this.#minCommitMs;
    const transferBudgetMs = Math.max(targetMs - fixedLatencyMs, latencyFraction * fixedLatencyMs);
    const headroom = transferBudgetMs / Math.max(0.1, decisionMs + commitMs - fixedLatencyMs);
    const { min, max } = this.#limits;
    const { concurrency } = this;
    // Moves are already at their maximum size, so the window can grow only by adding a parallel
    // move. Leave it unchanged if the time budget has no room for one.
    if (this.#window >= max && headroom >= 1 && headroom < (concurrency + 1) / concurrency) return;
    const factor = Math.min(growthMax, Math.max(1 / shrinkageMax, headroom));
    const nextWindow = this.#window * (1 + (factor - 1) / concurrency);
    this.#window = Math.min(movesMax * max, Math.max(min, nextWindow));
  }
}
