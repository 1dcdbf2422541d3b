/**
 * How much is on its way to a group at a time: as much as arrives while nobody notices. Part of the
 * time passes however little it is, until entries are committed; the rest grows with what is in the
 * shards. A move fills an entry, or grows where only shards can be counted; then more go at once.
 */
import type { Shards } from './shardRanges.js';

/**
 * A shard is to be on its way for about so long, ms: a quarter of what is promised, since a full
 * garbage collection in either leader may take the rest.
 */
const goalMs = 12;
/** Where commits alone take longer, what is in the shards may take half as long again. */
const shareOfWait = 0.5;

/** About so much of what shards hold is one entry in the taker's log, bytes. */
export const pieceBytesMax = 256 * 1024;

/** Of one move: bytes, or shards where nobody knows what is in them. */
interface Bounds {
  readonly first: number;
  readonly least: number;
  readonly most: number;
}

/** A second piece would take another round trip; and less than one costs nearly as much. */
const moveBytes = pieceBytesMax * (7 / 8);
const byteBounds: Bounds = { first: moveBytes, least: moveBytes, most: moveBytes };
const countBounds: Bounds = { first: 16, least: 1, most: 1_024 };
const movesMax = 8;

/** It grows and shrinks by no more than so many times while what is on its way arrives. */
const growthMax = 1.25;
const shrinkageMax = 2;

/** Where the next move of some shards ends: the last one that goes along. */
export type FitShards = (shards: Shards, bytesMax: number) => number;

export class MoveSize {
  readonly #fit: FitShards | undefined;
  readonly #bounds: Bounds;
  /** Of all moves together. */
  #window: number;
  /**
   * The least that a commit has taken here, and an answer of the taker, ms. The latest would count
   * the delay that moves cause as a reason for larger ones.
   */
  #commitMs = Number.POSITIVE_INFINITY;
  #answerMs = Number.POSITIVE_INFINITY;

  /** Without `fit`, shards are counted. */
  constructor(fit: FitShards | undefined) {
    this.#fit = fit;
    this.#bounds = fit === undefined ? countBounds : byteBounds;
    this.#window = this.#bounds.first;
  }

  /** So many moves may be under way. */
  get atOnce(): number {
    return Math.max(1, Math.floor(this.#window / this.#bounds.most));
  }

  /** The first of these shards, as many as one move takes along: one at least. */
  firstOf({ first, last }: Shards): Shards {
    const most = Math.floor(Math.min(this.#window, this.#bounds.most));
    const end = this.#fit?.({ first, last }, most) ?? first + most - 1;
    return { first, last: Math.min(last, Math.max(first, end)) };
  }

  /** The taker has committed an entry, and said so after `ms`. */
  answered(ms: number): void {
    this.#answerMs = Math.min(this.#answerMs, ms);
  }

  /** The taker has decided a move after `decisionMs`; the entry that ends it takes `commitMs`. */
  took(decisionMs: number, commitMs: number): void {
    this.answered(decisionMs);
    this.#commitMs = Math.min(this.#commitMs, commitMs);
    const waited = this.#answerMs + this.#commitMs;
    const goal = Math.max(goalMs - waited, shareOfWait * waited);
    const room = goal / Math.max(0.1, decisionMs + commitMs - waited);
    const { least, most } = this.#bounds;
    const { atOnce } = this;
    // From here on it grows by whole moves, so there has to be time for one more.
    if (this.#window >= most && room >= 1 && room < (atOnce + 1) / atOnce) return;
    const change = Math.min(growthMax, Math.max(1 / shrinkageMax, room));
    const next = this.#window * (1 + (change - 1) / atOnce);
    this.#window = Math.min(movesMax * most, Math.max(least, next));
  }
}
