/**
 * Turns the free memory of a group into a ceiling on its data, which the leader puts into log
 * entries (`entryLimiter.ts`).
 *
 * A leader appends many entries before it applies the first, and cannot know what each will add. So
 * an entry does not say how much it may add, but how large the data may be after it. That holds
 * however many entries are in flight, and wherever they come from. The store measures the data as
 * `contentBytes`, which is the same on every server, and rolls back a command that would cross the
 * ceiling.
 *
 * The ceiling is cautious: it assumes the most wasteful data, and that all groups fill the memory
 * at once. From feature level 6 on, one open-ended command may cross it and use all free memory, as
 * in Redis. The commands in flight behind that one may then add only little.
 *
 * A ceiling costs a copy and an undo log. A plain write, which adds about its own size, goes
 * without one while everything in flight clearly fits. Otherwise it waits for the entries in
 * flight, so that a burst is slowed down and not refused.
 */
import type { Level6Limits } from '../store/entryLimits.js';

/**
 * The memory that one byte of content may take, with spare capacity and indexes. Long strings take
 * 1, most data about 1.5, and collections of 1 or 2 kB the most.
 */
const memoryPerContentByte = 3;
const typicalMemoryPerContentByte = 1.5;
const smallGrowthBytes = 4 * 1024;
/** The memory that one byte of a plain write may take. A sorted set stores each member twice. */
const memoryPerCommandByte = 8;
/** The data may exceed the limit by this much, so that a server becomes full and reports it. */
const slackBytes = 2 * 1024 * 1024;
/** Plain writes need no ceiling while no more than this is in flight, and memory is not full. */
const uncheckedBytesMax = 256 * 1024;

export interface DataCeilingOptions {
  /** Returns the least free memory of any server. It is negative above the limit. */
  readonly freeBytes: () => number;
  /** Returns how many groups may fill that memory at the same time. */
  readonly groupCount: () => number;
  readonly contentBytes: () => number;
  /** Returns the size of the entries that the leader has appended and not applied. */
  readonly unappliedBytes: () => number;
}

export class DataCeiling {
  readonly #options: DataCeilingOptions;
  /** The size of the writes since the latest open-ended one, which is in flight if more are. */
  #bytesSinceOpenEnded = Number.POSITIVE_INFINITY;

  constructor(options: DataCeilingOptions) {
    this.#options = options;
  }

  /**
   * Returns the ceiling for a command that may add data, or undefined if it needs none. An
   * open-ended command may add much more than its size.
   */
  ceilingFor(commandBytes: number, isOpenEnded: boolean): number | undefined {
    const freeBytes = this.#options.freeBytes();
    if (freeBytes === Number.POSITIVE_INFINITY) return undefined;
    const groupCount = this.#options.groupCount();
    const isNeeded = isOpenEnded || !this.#clearlyFits(commandBytes, freeBytes / groupCount);
    this.#bytesSinceOpenEnded = isOpenEnded ? 0 : this.#bytesSinceOpenEnded + commandBytes;
    if (!isNeeded) return undefined;
    const shareBytes = (freeBytes + slackBytes) / groupCount / memoryPerContentByte;
    // As in Redis, a server that is not full accepts one more write of any size.
    const growthBytes = shareBytes + (freeBytes >= 0 ? commandBytes : 0);
    return Math.max(0, Math.floor(this.#options.contentBytes() + growthBytes));
  }

  /** Whether writes in flight could make this one cross its ceiling, although memory is free. */
  isCrowded(commandBytes: number): boolean {
    const unappliedBytes = this.#options.unappliedBytes();
    if (unappliedBytes <= uncheckedBytesMax) return false;
    const freeBytes = this.freeBytesPerGroup;
    return freeBytes >= 0 && (unappliedBytes + commandBytes) * memoryPerCommandByte > freeBytes;
  }

  /** The free memory, divided among the groups that share it. */
  get freeBytesPerGroup(): number {
    return this.#options.freeBytes() / this.#options.groupCount();
  }

  /** Returns how far an open-ended command that has a ceiling may cross it. */
  burst(): Pick<Level6Limits, 'burstContentBytesMax' | 'smallGrowthBytes'> {
    const { freeBytes, contentBytes, unappliedBytes } = this.#options;
    const growthBytes = freeBytes() / typicalMemoryPerContentByte;
    return {
      burstContentBytesMax: Math.max(0, Math.floor(contentBytes() + growthBytes)),
      smallGrowthBytes: unappliedBytes() <= uncheckedBytesMax ? smallGrowthBytes : 0,
    };
  }

  #clearlyFits(commandBytes: number, freeBytes: number): boolean {
    if (freeBytes < 0) return false;
    const unappliedBytes = this.#options.unappliedBytes();
    const inFlightBytes = unappliedBytes + commandBytes;
    if (inFlightBytes <= uncheckedBytesMax) return true;
    // An open-ended command in flight may take all free memory.
    if (this.#bytesSinceOpenEnded < unappliedBytes) return false;
    return inFlightBytes * memoryPerCommandByte <= freeBytes;
  }
}
