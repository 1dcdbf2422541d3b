/**
 * The in-memory log: an immutable list of entries, stored in structurally shared chunks.
 *
 * `append` and `truncate` return a new `Log` and leave the old one intact, so the simulator and the
 * checkers can keep past versions cheaply. An append normally writes into the shared last chunk,
 * beyond the part that older versions can see. If another version has already appended past this
 * log's end, the append first copies that chunk.
 */

import { invariant } from '../basics/invariant.js';
import type { Entry } from './entry.js';

const chunkLength = 256;

/**
 * The entry just before a log's first entry. It is the last entry that was compacted into a
 * snapshot (`lastIncludedIndex`, `lastIncludedTerm`, §7). All fields are 0 for a log that was never
 * compacted.
 */
export interface LogBase {
  readonly index: number;
  readonly term: number;
  /** The timestamp of the entry at `index`, in ms. */
  readonly stampMs: number;
}

export const logStart: LogBase = { index: 0, term: 0, stampMs: 0 };

export class Log {
  readonly base: LogBase;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly #chunks: Entry[][];
  /** The index at which the first chunk starts. Entries before `firstIndex` are compacted. */
  readonly #firstChunkIndex: number;

  private constructor(
    base: LogBase,
    lastIndex: number,
    lastTerm: number,
    chunks: Entry[][],
    firstChunkIndex: number,
  ) {
    this.base = base;
    this.lastIndex = lastIndex;
    this.lastTerm = lastTerm;
    this.#chunks = chunks;
    this.#firstChunkIndex = firstChunkIndex;
  }

  /** Returns an empty log that starts after `base`. */
  static empty(base: LogBase = logStart): Log {
    return new Log(base, base.index, base.term, [], base.index + 1);
  }

  get firstIndex(): number {
    return this.base.index + 1;
  }

  get length(): number {
    return this.lastIndex - this.base.index;
  }

  /** Returns the entry at `index`, or undefined if it is out of range. */
  entryAt(index: number): Entry | undefined {
    if (index <= this.base.index || index > this.lastIndex) return undefined;
    const position = index - this.#firstChunkIndex;
    return this.#chunks[Math.floor(position / chunkLength)]![position % chunkLength];
  }

  /** Returns the term at `index`, if in range. Unlike `entryAt`, it accepts `base.index`. */
  termAt(index: number): number | undefined {
    if (index === this.lastIndex) return this.lastTerm;
    return index === this.base.index ? this.base.term : this.entryAt(index)?.term;
  }

  /** The timestamp of the last entry, in ms. */
  get lastStampMs(): number {
    return this.entryAt(this.lastIndex)?.stampMs ?? this.base.stampMs;
  }

  /**
   * Returns up to `count` entries. They start at `from` or at `firstIndex`, whichever is later.
   * Their total size is at most `bytesMax`, unless the first entry alone is larger.
   */
  slice(from: number, count: number, bytesMax = Number.POSITIVE_INFINITY): readonly Entry[] {
    const entries: Entry[] = [];
    const first = Math.max(from, this.firstIndex);
    const end = Math.min(this.lastIndex, first + count - 1);
    let bytesLeft = bytesMax;
    for (let index = first; index <= end; index++) {
      const entry = this.entryAt(index)!;
      bytesLeft -= entry.bytes.length;
      if (bytesLeft < 0 && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }

  /** Returns the total payload size of the entries from index `from` to the end. */
  bytesFrom(from: number): number {
    let byteCount = 0;
    for (let index = Math.max(from, this.firstIndex); index <= this.lastIndex; index++) {
      byteCount += this.entryAt(index)!.bytes.length;
    }
    return byteCount;
  }

  /** Returns a log with `entries` appended. Their indexes must be contiguous with this log. */
  append(entries: readonly Entry[]): Log {
    if (entries.length === 0) return this;
    invariant(entries[0]!.index === this.lastIndex + 1, 'Log Matching', 'an append leaves a gap');
    const chunks = this.#writableChunks();
    let usedSlots = this.lastIndex + 1 - this.#firstChunkIndex;
    for (const entry of entries) {
      if (usedSlots % chunkLength === 0) chunks.push([]);
      chunks[chunks.length - 1]!.push(entry);
      usedSlots++;
    }
    const last = entries[entries.length - 1]!;
    return new Log(this.base, last.index, last.term, chunks, this.#firstChunkIndex);
  }

  /** Returns a log without the entries from `index` on (Figure 2, AppendEntries 3). */
  truncate(index: number): Log {
    if (index > this.lastIndex) return this;
    invariant(index > this.base.index, 'Log Matching', 'a truncation reaches into the snapshot');
    return new Log(
      this.base,
      index - 1,
      this.termAt(index - 1)!,
      this.#chunks,
      this.#firstChunkIndex,
    );
  }

  /** Returns a log without the entries up to `index`, which becomes the new base (§7). */
  compact(index: number): Log {
    if (index <= this.base.index) return this;
    const last = this.entryAt(index);
    invariant(last !== undefined, 'Log Matching', 'a compaction reaches beyond the log');
    const { term, stampMs } = last;
    const droppedChunks = Math.floor((index + 1 - this.#firstChunkIndex) / chunkLength);
    const chunks = this.#chunks.slice(droppedChunks);
    const firstChunkIndex = this.#firstChunkIndex + droppedChunks * chunkLength;
    // The first chunk must not keep compacted entries in memory, since each may have megabytes.
    if (chunks.length > 0)
      chunks[0] = chunks[0]!.slice().fill(undefined as never, 0, index + 1 - firstChunkIndex);
    return new Log(
      { index, term, stampMs },
      this.lastIndex,
      this.lastTerm,
      chunks,
      firstChunkIndex,
    );
  }

  /**
   * Returns the index of the first entry that has the same term as the entry at `index`. A follower
   * that rejects AppendEntries sends the result as `conflictIndex` (§5.3).
   */
  firstIndexOfTermAt(index: number): number {
    const term = this.termAt(index);
    let first = index;
    while (first > this.firstIndex && this.termAt(first - 1) === term) first--;
    return first;
  }

  /** Returns the last index ≤ `index` whose term is ≤ `term`: a possible match point (§5.3). */
  lastIndexUpToTerm(index: number, term: number): number {
    let last = Math.min(index, this.lastIndex);
    while (last > this.base.index && this.termAt(last)! > term) last--;
    return last;
  }

  toJSON(): { base: LogBase; lastIndex: number; lastTerm: number } {
    return { base: this.base, lastIndex: this.lastIndex, lastTerm: this.lastTerm };
  }

  /**
   * Returns chunks that are safe to append to. If no other version of the log has appended past
   * this log's end, returns the shared chunks. Otherwise returns a copy whose last chunk is cut at
   * this log's end.
   */
  #writableChunks(): Entry[][] {
    const slotCount = this.lastIndex + 1 - this.#firstChunkIndex;
    const chunkCount = Math.ceil(slotCount / chunkLength);
    const lastChunkLength = slotCount - (chunkCount - 1) * chunkLength;
    const chunks = this.#chunks;
    if (
      chunkCount === chunks.length &&
      (chunkCount === 0 || chunks[chunkCount - 1]!.length === lastChunkLength)
    )
      return chunks;
    const copy = chunks.slice(0, chunkCount);
    if (chunkCount > 0) copy[chunkCount - 1] = copy[chunkCount - 1]!.slice(0, lastChunkLength);
    return copy;
  }
}
