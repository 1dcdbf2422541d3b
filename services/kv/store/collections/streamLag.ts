/**
 * Counts how far a consumer group has read, as Redis reports it. The count is the number of entries
 * ever added up to an id, so it is unknown if entries were deleted from the middle of the stream.
 *
 * Below feature level 6, a count misses the entries that were removed before the group read them.
 */
import type { GroupPosition } from './consumerGroups.js';
import type { Stream, StreamHeader, StreamId } from './stream.js';

export class StreamLag {
  readonly #header: StreamHeader;
  readonly #size: bigint;
  readonly #firstId: StreamId;
  /** Whether an entry after the first one was deleted. */
  readonly #hasGaps: boolean;
  readonly #countsRemoved: boolean;

  constructor(stream: Stream, countsRemoved: boolean) {
    this.#countsRemoved = countsRemoved;
    const { size, header } = stream;
    this.#header = header;
    this.#size = BigInt(size);
    this.#firstId = size === 0 ? 0n : stream.idAt(0);
    this.#hasGaps = size > 0 && header.deletedIdMax >= this.#firstId;
  }

  /** Returns a group's position after it has delivered the entry `id`. */
  advance({ lastId, readCount }: GroupPosition, id: StreamId): GroupPosition {
    const isNext = this.#countsRemoved
      ? lastId >= this.#firstId && !this.#hasGapFrom(lastId)
      : !this.#hasGapFrom(id);
    if (readCount !== undefined && isNext) return { lastId: id, readCount: readCount + 1n };
    return { lastId: id, readCount: this.#countUpTo(id) };
  }

  /** Returns the number of entries that a group has not delivered yet, if it is known. */
  lagOf({ lastId, readCount }: GroupPosition): bigint | undefined {
    const { addedCount } = this.#header;
    if (addedCount === 0n) return 0n;
    const isAllUnread = this.#size === 0n || (lastId < this.#firstId && !this.#hasGaps);
    if (this.#countsRemoved && isAllUnread) return this.#size;
    const isExact = readCount !== undefined && !this.#hasGapFrom(lastId);
    const count = isExact ? readCount : this.#countUpTo(lastId);
    return count === undefined ? undefined : addedCount - count;
  }

  #hasGapFrom(id: StreamId): boolean {
    return this.#hasGaps && id <= this.#header.deletedIdMax;
  }

  /** The count follows from the header only at the two ends of the stream. */
  #countUpTo(id: StreamId): bigint | undefined {
    const { lastId, addedCount } = this.#header;
    if (id > lastId) return undefined;
    if (id === lastId || this.#size === 0n) return addedCount;
    if (this.#hasGaps || id > this.#firstId) return undefined;
    return addedCount - this.#size + (id === this.#firstId ? 1n : 0n);
  }
}
