/**
 * Log compaction: deletes the segments that the newest snapshot covers, oldest first, and then the
 * older snapshots. Each deletion is durable before the next starts, so a crash leaves no gap.
 */
import { type Disk, isOutOfSpace } from '../disk.js';
import { segmentName } from './walFormat.js';
import type { WalSegments } from './walSegments.js';
import type { SnapshotFiles } from './walSnapshots.js';

export class WalCompaction {
  readonly #disk: Disk;
  readonly #segments: WalSegments;
  readonly #snapshots: SnapshotFiles;
  readonly #fail: (error: Error) => void;
  /** Entries up to this index may be deleted, provided that the newest snapshot covers them. */
  #compactIndex = 0;
  /** Even `compact(0)`, which keeps the whole log, allows the deletion of older snapshots. */
  #isRequested = false;
  #isRemoving = false;
  #isStopped = false;
  #onIdle: (() => void) | undefined;

  constructor(
    disk: Disk,
    segments: WalSegments,
    snapshots: SnapshotFiles,
    fail: (error: Error) => void,
  ) {
    this.#disk = disk;
    this.#segments = segments;
    this.#snapshots = snapshots;
    this.#fail = fail;
  }

  get isRemoving(): boolean {
    return this.#isRemoving;
  }

  /** See `LogStore.compact`. */
  compact(index: number): void {
    if (index > this.#compactIndex) this.#compactIndex = index;
    this.#isRequested = true;
    this.removeNext();
  }

  /** Starts deleting the next obsolete segment or snapshot, unless a deletion is in flight. */
  removeNext(): void {
    if (this.#isRemoving || this.#isStopped || !this.#isRequested) return;
    const coveredIndex = Math.min(this.#compactIndex, this.#snapshots.newest?.index ?? 0);
    const segment =
      this.#compactIndex > 0 ? this.#segments.oldestCoveredBy(coveredIndex) : undefined;
    const oldSnapshot = this.#snapshots.obsoleteSnapshot;
    if (segment === undefined && oldSnapshot === undefined) return;
    this.#isRemoving = true;
    if (segment === undefined)
      return this.#snapshots.remove(oldSnapshot!, (error) => this.#onRemoved(error));
    this.#disk.remove(segmentName(segment.number), (error) => {
      // An earlier attempt may have deleted the file, and then run out of space or descriptors.
      const isGone = error === undefined || (error as { code?: unknown }).code === 'ENOENT';
      if (isGone) this.#segments.forgetOldest();
      this.#onRemoved(isGone ? undefined : error);
    });
  }

  /** Stops compaction, and calls back once no deletion is in flight. */
  stop(done: () => void): void {
    this.#isStopped = true;
    if (this.#isRemoving) this.#onIdle = done;
    else done();
  }

  #onRemoved(error: Error | undefined): void {
    this.#isRemoving = false;
    if (this.#isStopped) return this.#onIdle?.();
    // Ignore a full disk: some file systems need space to delete. The next compaction retries.
    if (error !== undefined && isOutOfSpace(error)) return;
    if (error !== undefined) return this.#fail(error);
    this.#segments.retrySpareCreation();
    this.removeNext();
  }
}
