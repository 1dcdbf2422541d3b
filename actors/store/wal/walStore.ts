/**
 * The disk-backed log store: a write-ahead log in which term, vote and entries share one sync
 * (group commit). See `../logStore.ts` for an overview.
 *
 * Writes are encoded into the open batch as they arrive. At most one batch is in flight, with one
 * write and one sync; when it is durable, the next batch follows at once. There are no timers.
 */

import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { LogBase } from '../../../machines/state/log.js';
import type { Disk, DiskSpace, Done, Release } from '../disk.js';
import type {
  Identity,
  LogStore,
  PurgeProgress,
  Recovered,
  SnapshotReader,
  SnapshotWriter,
  StoreListener,
  Write,
} from '../logStore.js';
import { type Batch, WalBatches } from './walBatches.js';
import { bootstrapWal } from './walBootstrap.js';
import {
  emptyRecovered,
  readWalFolder,
  repairFolder,
  toRecoveredState,
  type WalFolder,
} from './walFolder.js';
import { type WalLimits, walLimits } from './walLimits.js';
import { WalLog, type WalLogOptions } from './walLog.js';
import type { Segment } from './walSegments.js';
import { SnapshotFiles } from './walSnapshots.js';
import type { WalStoreOptions } from './walStoreOptions.js';

const knownWalStoreOptions: KnownOptions<WalStoreOptions> = {
  disk: true,
  group: true,
  segmentBytes: true,
  segmentRecordsMax: true,
};

/**
 * Creates the production {@link LogStore} on a disk of your choice. Does no I/O until `open`.
 * Throws a RangeError for invalid limits.
 *
 * @example
 * ```ts
 * import { type Disk, walStore } from 'raftchart';
 *
 * // Returns the `store` of a server that keeps its log on a disk of your own.
 * export const storeOn = (disk: Disk) => walStore({ disk, segmentBytes: 4 * 1024 * 1024 });
 * ```
 */
export function walStore(options: WalStoreOptions): LogStore {
  assertKnownOptions('walStore', options, knownWalStoreOptions);
  return new WalStore(options);
}

class WalStore implements LogStore {
  readonly #disk: Disk;
  readonly #group: number;
  readonly #limits: WalLimits;
  #releaseLock: Release | undefined;
  #stopWatching: (() => void) | undefined;
  /** The write-ahead log. Undefined before `open` or bootstrap, and after `close`. */
  #log: WalLog | undefined;
  /** Whether `open` found the folder empty. Only then can it be bootstrapped safely. */
  #isEmpty = false;
  #batches: WalBatches;
  /** Whether `open`, `found` (bootstrap), a batch write or `close` is in flight. */
  #isBusy = false;

  #listener: StoreListener | undefined;
  #lastQueuedWrite = 0;
  #lastDurableWrite = 0;
  #lastReportedWrite = 0;
  #hasSpace = true;
  #failure: Error | undefined;
  #isClosed = false;
  #closeCallbacks: (() => void)[] = [];

  constructor({ disk, group = 0, ...limits }: WalStoreOptions) {
    this.#disk = disk;
    this.#group = group;
    this.#limits = walLimits(limits);
    this.#batches = new WalBatches(this.#limits, group);
  }

  open(done: (error: Error | undefined, recovered: Recovered) => void): void {
    if (this.#isClosed && !this.#isBusy) this.#reset();
    this.#isBusy = true;
    const finish = (error: Error | undefined, recovered: Recovered): void => {
      this.#isBusy = false;
      done(error, recovered);
      this.#writeAndReport();
    };
    const unlockAndFail = (error: Error): void => this.#unlock(() => finish(error, emptyRecovered));
    this.#disk.prepare((lockError, release) => {
      if (lockError !== undefined) return finish(lockError, emptyRecovered);
      this.#releaseLock = release;
      const onRead: Done<WalFolder | undefined> = (error, folder) => {
        if (error !== undefined) return unlockAndFail(error);
        this.#isEmpty = folder === undefined;
        if (folder === undefined) return finish(undefined, emptyRecovered);
        repairFolder(this.#disk, folder, (repairError, current, spare) => {
          if (repairError !== undefined) return unlockAndFail(repairError);
          finish(undefined, this.#resumeFrom(folder, current!, spare));
        });
      };
      readWalFolder(this.#disk, onRead, this.#group);
    });
  }

  found(
    identity: Identity,
    currentTerm: number,
    entries: readonly Entry[],
    done: (error: Error | undefined) => void,
  ): void {
    if (!this.#isEmpty) {
      const reason = this.#log === undefined ? 'not known to be empty' : 'already bootstrapped';
      return done(new Error(`${this.#disk.place} is ${reason}; choose another folder`));
    }
    this.#isBusy = true;
    const options = { ...this.#limits, disk: this.#disk, batches: this.#batches };
    bootstrapWal({ ...options, identity, currentTerm, entries }, (error, bootstrapped) => {
      this.#isBusy = false;
      if (bootstrapped !== undefined) {
        const { current, lastBatch, state } = bootstrapped;
        this.#isEmpty = false;
        this.#batches.resumeFrom(state);
        this.#openLog({
          identity,
          lastBatch,
          fullSegments: [],
          current,
          spare: undefined,
        });
      }
      done(error);
      this.#writeAndReport();
    });
  }

  listen(listener: StoreListener): void {
    this.#listener = listener;
    if (this.#failure !== undefined) listener.failed(this.#failure);
    else if (!this.#hasSpace) listener.room(false);
  }

  append(write: Write): void {
    this.#enqueue(() => {
      const batches = this.#batches;
      const { base, entries } = write;
      // Store an empty write as a vote record, so that it is reported as durable in order with the
      // other writes.
      if (write.isVote || (base === undefined && entries.length === 0))
        batches.addVote(write.currentTerm, write.votedFor);
      if (base !== undefined) batches.addBase(base);
      for (const entry of entries) batches.addEntry(entry);
      batches.endWrite(write.number);
      this.#lastQueuedWrite = write.number;
    });
  }

  remember(serverId: ServerId, storeId: string): void {
    this.#enqueue(() => this.#batches.addKnownStore(serverId, storeId));
  }

  committed(index: number): void {
    this.#batches.commit(index);
  }

  membersChanged(): void {
    this.#log?.identity.membersChanged();
  }

  createSnapshot(base: LogBase, done: Done<SnapshotWriter>): void {
    const snapshots = this.#log?.snapshots;
    if (snapshots === undefined) done(this.#notOpenError(), undefined as unknown as SnapshotWriter);
    else snapshots.create(base, done);
  }

  openSnapshot(base: LogBase, done: Done<SnapshotReader>): void {
    const snapshots = this.#log?.snapshots;
    if (snapshots === undefined) done(this.#notOpenError(), undefined as unknown as SnapshotReader);
    else snapshots.open(base, done);
  }

  compact(index: number): void {
    this.#log?.compaction.compact(index);
    if (this.#failure === undefined) this.#log?.identity.writeIfDue();
  }

  /** It only ends a segment early and compacts, so recovery needs no case of its own. */
  purge(index: number): (snapshotIndex: number) => PurgeProgress {
    const lastWrite = this.#lastQueuedWrite;
    let lastSegment: number | undefined;
    return (snapshotIndex) => {
      if (this.#log === undefined || this.#lastDurableWrite < lastWrite) return { isDone: false };
      const { segments, snapshots, compaction } = this.#log;
      lastSegment ??= segments.endCurrent();
      const indexMax = segments.indexMaxUpTo(lastSegment);
      if (indexMax === undefined) {
        // Only a batch begins the next segment, and repeating the vote is harmless.
        const { currentTerm, votedFor } = this.#batches.state;
        if (segments.hasSpare) this.#enqueue(() => this.#batches.addVote(currentTerm, votedFor));
        return { isDone: false };
      }
      const neededIndex = Math.max(index, indexMax);
      if (snapshotIndex >= neededIndex) compaction.compact(neededIndex);
      const hasOldFile = segments.oldestNumber <= lastSegment || snapshots.hasFileBefore(index);
      return { neededIndex, isDone: !hasOldFile && !compaction.isRemoving };
    };
  }

  get progressNote(): Disk['progressNote'] {
    return this.#disk.progressNote;
  }

  isThreadPoolBusy(): boolean {
    return this.#disk.isThreadPoolBusy?.() ?? false;
  }

  space(done: (space: DiskSpace | undefined) => void): void {
    if (this.#disk.space === undefined) done(undefined);
    else this.#disk.space(done);
  }

  findRoom(): void {
    if (this.#failure !== undefined || this.#isClosed) return;
    this.#log?.identity.writeIfDue();
    this.#log?.checkSpace();
  }

  close(done: () => void): void {
    this.#closeCallbacks.push(done);
    this.#enqueue(() => this.#batches.flushCommitIndex());
    this.#isClosed = true;
    this.#closeIfIdle();
  }

  /** Resets the state so that a closed store can be reopened, for example after a bootstrap. */
  #reset(): void {
    this.#batches = this.#batches.emptyCopy(this.#limits);
    this.#lastQueuedWrite = this.#lastDurableWrite = this.#lastReportedWrite = 0;
    this.#hasSpace = true;
    this.#isClosed = this.#isEmpty = false;
    this.#failure = this.#listener = undefined;
  }

  /** Resumes writing after recovery, and returns the recovered state. */
  #resumeFrom(folder: WalFolder, current: Segment, spare: Segment | undefined): Recovered {
    const { identity, log, snapshots } = folder;
    const { replay, reconciled, usedSegments, lastBatch } = log;
    const { currentTerm, votedFor, lastIndex, lastTerm, knownStores, commitIndex } = replay;
    this.#batches.resumeFrom({
      currentTerm,
      votedFor,
      lastIndex,
      lastTerm,
      knownStores,
      commitIndex,
    });
    this.#openLog(
      {
        identity,
        lastBatch,
        fullSegments: usedSegments.slice(0, -1),
        current,
        spare,
      },
      snapshots,
    );
    const recovered = toRecoveredState(folder);
    // If the snapshot is newer than the term or the log on disk, first queue the records that bring
    // the term and the log up to date.
    if (recovered.currentTerm !== currentTerm)
      this.#batches.addVote(recovered.currentTerm, undefined);
    if (reconciled.needsReset) this.#batches.addBase(reconciled.base);
    return recovered;
  }

  #openLog(
    options: Omit<WalLogOptions, 'disk' | 'batches' | 'limits' | 'snapshots' | 'listener'>,
    snapshots: readonly LogBase[] = [],
  ): void {
    this.#stopWatching = this.#disk.whenLost?.((error) => this.#fail(error));
    this.#log = new WalLog({
      ...options,
      disk: this.#disk,
      batches: this.#batches,
      snapshots: new SnapshotFiles(this.#disk, snapshots, this.#group),
      limits: this.#limits,
      listener: {
        spaceChecked: (hasSpace, wasRequested) => this.#reportSpace(hasSpace, wasRequested),
        failed: (error) => this.#fail(error),
      },
    });
  }

  #enqueue(encode: () => void): void {
    if (this.#failure !== undefined || this.#isClosed) return;
    try {
      encode();
    } catch (error) {
      // The batch may now contain a partial record, so it must never be written.
      return this.#fail(error as Error);
    }
    this.#writeNextBatch();
  }

  /** Starts writing the next batch, unless a write is in flight or no segment has space yet. */
  #writeNextBatch(): void {
    const log = this.#log;
    const nextBatch = this.#batches.next;
    if (this.#isBusy || log === undefined || nextBatch === undefined) return;
    if (!log.segments.canAccept(nextBatch)) return log.segments.prepareSpareUrgently();
    this.#isBusy = true;
    const batch = this.#batches.take();
    log.write(batch, (error) => this.#onBatchWritten(batch, error));
  }

  #onBatchWritten(batch: Batch, error: Error | undefined): void {
    this.#isBusy = false;
    if (error !== undefined) return this.#fail(error);
    if (batch.lastWriteNumber > 0) this.#lastDurableWrite = batch.lastWriteNumber;
    this.#batches.recycle(batch);
    this.#writeAndReport();
  }

  /** Starts the next batch write before reporting durable writes, to keep the disk busy. */
  #writeAndReport(): void {
    if (!this.#isClosed) this.#log?.segments.prepareSpare();
    this.#writeNextBatch();
    // With a synchronous disk, a nested call may already have reported later batches.
    if (this.#lastDurableWrite > this.#lastReportedWrite && this.#failure === undefined) {
      this.#lastReportedWrite = this.#lastDurableWrite;
      this.#listener?.persisted(this.#lastReportedWrite);
    }
    this.#closeIfIdle();
  }

  #reportSpace(hasSpace: boolean, wasRequested: boolean): void {
    const shouldReport = wasRequested || hasSpace !== this.#hasSpace;
    this.#hasSpace = hasSpace;
    if (shouldReport && this.#failure === undefined && !this.#isClosed)
      this.#listener?.room(hasSpace);
    // The record limit per segment is ignored on a full disk, so a waiting batch may now fit.
    this.#writeAndReport();
  }

  #fail(error: Error): void {
    if (this.#failure === undefined) {
      this.#failure = error;
      this.#batches.clear();
      this.#log?.compaction.stop(() => {});
      this.#listener?.failed(error);
    }
    this.#closeIfIdle();
  }

  /** Completes a requested `close` once no work is left. */
  #closeIfIdle(): void {
    if (!this.#isClosed || (this.#isBusy && this.#log?.isWaitingForSpace !== true)) return;
    // Wait for batches that can be written once the next segment has been created. Batches that are
    // waiting for free space are dropped; they were never acknowledged.
    if (this.#batches.next !== undefined && this.#log?.segments.isCreatingSpare) return;
    const log = this.#log;
    this.#log = undefined;
    this.#stopWatching?.();
    this.#isBusy = true;
    const finish = (): void => {
      this.#isBusy = false;
      for (const done of this.#closeCallbacks.splice(0)) done();
    };
    const unlock = (): void => this.#unlock(finish);
    if (log === undefined) unlock();
    else log.close(unlock);
  }

  #unlock(done: () => void): void {
    const release = this.#releaseLock;
    this.#releaseLock = undefined;
    if (release === undefined) done();
    else release(done);
  }

  #notOpenError(): Error {
    return new Error(`${this.#disk.place}: the store is not open`);
  }
}
