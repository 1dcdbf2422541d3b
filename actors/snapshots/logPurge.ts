/**
 * Deletes the old entries and snapshots from a server's files, when a log entry asks for that.
 *
 * The store ends its current segment, and says which index a snapshot must cover. The server takes
 * that snapshot, and ordinary compaction deletes the segments and the older snapshots. No file is
 * rewritten. A restart, or a snapshot from the leader, can make a server miss the request. Its
 * status shows that, and the requester then appends another.
 */
import type { LogStore, PurgeProgress } from '../store/logStore.js';
import type { Cancel, Clock } from '../time/clock.js';
import { scheduleRetry } from '../time/retry.js';
import type { PurgeStatus } from '../versionStatus.js';

interface PurgeSnapshots {
  newestIndex(): number;
  takeIfDue(): void;
}

export class LogPurge {
  readonly #store: LogStore;
  readonly #clock: Clock;
  readonly #snapshots: PurgeSnapshots;
  #requestedIndex = 0;
  #purgedIndex = 0;
  #neededIndex = 0;
  /** A purge ends before the next begins, so that frequent requests cannot starve it. */
  #running:
    | { readonly index: number; readonly poll: (snapshotIndex: number) => PurgeProgress }
    | undefined;
  #cancelTimer: Cancel | undefined;

  constructor(store: LogStore, clock: Clock, snapshots: PurgeSnapshots) {
    this.#store = store;
    this.#clock = clock;
    this.#snapshots = snapshots;
  }

  get status(): Omit<PurgeStatus, 'appliedIndex'> {
    return {
      requestedIndex: this.#requestedIndex,
      purgedIndex: this.#purgedIndex,
      neededIndex: this.#neededIndex,
      ...(this.#store.purge === undefined && { problem: 'its custom log store cannot erase' }),
    };
  }

  get isPending(): boolean {
    return this.#cancelTimer !== undefined;
  }

  request(index: number): void {
    this.#requestedIndex = index;
    if (this.#store.purge !== undefined)
      this.#cancelTimer ??= scheduleRetry(this.#clock, 'progress', this.#advance);
  }

  needsSnapshot(snapshotIndex: number, appliedIndex: number): boolean {
    return snapshotIndex < this.#neededIndex && this.#neededIndex <= appliedIndex;
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  readonly #advance = (): void => {
    this.#cancelTimer = scheduleRetry(this.#clock, 'progress', this.#advance);
    const index = this.#requestedIndex;
    this.#running ??= { index, poll: this.#store.purge!(index) };
    const { isDone, neededIndex = 0 } = this.#running.poll(this.#snapshots.newestIndex());
    this.#neededIndex = neededIndex;
    if (!isDone) return this.#snapshots.takeIfDue();
    this.#purgedIndex = this.#running.index;
    this.#running = undefined;
    if (this.#purgedIndex < this.#requestedIndex) return;
    this.#cancelTimer();
    this.#cancelTimer = undefined;
  };
}
