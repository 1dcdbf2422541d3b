/**
 * The disk-backed log store: a write-ahead log in which term, vote and entries share one sync
 * (group commit). See `../logStore.ts` for an overview.
 *
 * Writes are encoded into the open batch as they arrive. At most one batch is in flight, with one
 * write and one sync; when it is durable, the next batch follows at once. There are no timers.
 */
import type { Entry, ServerId } from '../../../machines/entry.js';
import type { LogBase } from '../../../machines/log.js';
import type { Disk, Done, Release } from '../disk.js';
import type {
  Identity,
  LogStore,
  Recovered,
  SnapshotReader,
  SnapshotWriter,
  StoreListener,
  Write,
} from '../logStore.js';
import { type Batch, WalBatches } from './walBatches.js';
import { readFolder, recoveredFrom, settleFolder, unfounded, type WalFolder } from './walFolder.js';
import { foundFolder } from './walFounding.js';
import { type WalLimits, walLimits } from './walLimits.js';
import { WalLog, type WalLogOptions } from './walLog.js';
import type { Segment } from './walSegments.js';
import type { WalStoreOptions } from './walStoreOptions.js';

/**
 * Creates the production {@link LogStore} on a disk of your choice. Does no I/O until `open`.
 * Throws a RangeError for invalid limits.
 */
export function walStore(options: WalStoreOptions): LogStore {
  return new WalStore(options);
}

class WalStore implements LogStore {
  readonly #disk: Disk;
  readonly #group: number;
  readonly #limits: WalLimits;
  #release: Release | undefined;
  /** Undefined until the folder is opened or bootstrapped, and after `close`. */
  #log: WalLog | undefined;
  /** Whether `open` found the folder empty, so that a bootstrap cannot destroy data. */
  #isUnfounded = false;
  #batches: WalBatches;
  /** Whether `open`, `found`, a batch write or `close` is in flight. */
  #isBusy = false;

  #listener: StoreListener | undefined;
  #durable = 0;
  #told = 0;
  #hasRoom = true;
  #failure: Error | undefined;
  #isClosed = false;
  #whenClosed: (() => void)[] = [];

  constructor({ disk, group = 0, ...limits }: WalStoreOptions) {
    this.#disk = disk;
    this.#group = group;
    this.#limits = walLimits(limits);
    this.#batches = new WalBatches(group, this.#limits);
  }

  open(done: (error: Error | undefined, recovered: Recovered) => void): void {
    if (this.#isClosed && !this.#isBusy) this.#beginAnew();
    this.#isBusy = true;
    const answer = (error: Error | undefined, recovered: Recovered): void => {
      this.#isBusy = false;
      done(error, recovered);
      this.#proceed();
    };
    const refuse = (error: Error): void => this.#giveUp(() => answer(error, unfounded));
    this.#disk.prepare((unclaimed, release) => {
      if (unclaimed !== undefined) return answer(unclaimed, unfounded);
      this.#release = release;
      readFolder(this.#disk, this.#group, (error, folder) => {
        if (error !== undefined) return refuse(error);
        this.#isUnfounded = folder === undefined;
        if (folder === undefined) return answer(undefined, unfounded);
        settleFolder(this.#disk, folder, (failure, current, spare) => {
          if (failure !== undefined) return refuse(failure);
          answer(undefined, this.#goOn(folder, current!, spare));
        });
      });
    });
  }

  found(
    identity: Identity,
    currentTerm: number,
    entries: readonly Entry[],
    done: (error: Error | undefined) => void,
  ): void {
    if (!this.#isUnfounded) {
      const why = this.#log === undefined ? 'not known to be empty' : 'already bootstrapped';
      return done(new Error(`${this.#disk.place} is ${why}; choose another folder`));
    }
    this.#isBusy = true;
    const options = { ...this.#limits, disk: this.#disk, group: this.#group };
    foundFolder({ ...options, identity, currentTerm, entries }, (error, founded) => {
      this.#isBusy = false;
      if (founded !== undefined) {
        const { current, last, state } = founded;
        this.#isUnfounded = false;
        this.#batches.goOn(state);
        this.#begin({ identity, last, full: [], current, spare: undefined, snapshots: [] });
      }
      done(error);
      this.#proceed();
    });
  }

  listen(listener: StoreListener): void {
    this.#listener = listener;
    if (this.#failure !== undefined) listener.failed(this.#failure);
    else if (!this.#hasRoom) listener.room(false);
  }

  append(write: Write): void {
    this.#gather(() => {
      const batches = this.#batches;
      const { base, entries } = write;
      // An empty write becomes a vote record, so that it is reported as durable in order.
      if (write.isVote || (base === undefined && entries.length === 0))
        batches.addVote(write.currentTerm, write.votedFor);
      if (base !== undefined) batches.addBase(base);
      for (const entry of entries) batches.addEntry(entry);
      batches.complete(write.number);
    });
  }

  remember(serverId: ServerId, storeId: string): void {
    this.#gather(() => this.#batches.addStoreMet(serverId, storeId));
  }

  committed(index: number): void {
    this.#batches.commit(index);
  }

  membersChanged(): void {
    this.#log?.identity.membersChanged();
  }

  createSnapshot(base: LogBase, done: Done<SnapshotWriter>): void {
    const snapshots = this.#log?.snapshots;
    if (snapshots === undefined) done(this.#notOpen(), undefined as unknown as SnapshotWriter);
    else snapshots.create(base, done);
  }

  openSnapshot(base: LogBase, done: Done<SnapshotReader>): void {
    const snapshots = this.#log?.snapshots;
    if (snapshots === undefined) done(this.#notOpen(), undefined as unknown as SnapshotReader);
    else snapshots.open(base, done);
  }

  compact(index: number): void {
    this.#log?.compaction.compact(index);
  }

  findRoom(): void {
    if (this.#failure === undefined && !this.#isClosed) this.#log?.findRoom();
  }

  close(done: () => void): void {
    this.#whenClosed.push(done);
    this.#gather(() => this.#batches.addCommitted());
    this.#isClosed = true;
    this.#finish();
  }

  /** Resets the state so that a closed store can be reopened, for example after a bootstrap. */
  #beginAnew(): void {
    this.#batches = new WalBatches(this.#group, this.#limits);
    this.#durable = this.#told = 0;
    this.#hasRoom = true;
    this.#isClosed = this.#isUnfounded = false;
    this.#failure = this.#listener = undefined;
  }

  /** Resumes writing after recovery, and returns the recovered state. */
  #goOn(folder: WalFolder, current: Segment, spare: Segment | undefined): Recovered {
    const { identity, log, snapshots } = folder;
    const { replay, connection, used, last } = log;
    const { currentTerm, votedFor, lastIndex, lastTerm, knownStores, commitIndex } = replay;
    this.#batches.goOn({ currentTerm, votedFor, lastIndex, lastTerm, knownStores, commitIndex });
    this.#begin({ identity, last, full: used.slice(0, -1), current, spare, snapshots });
    const recovered = recoveredFrom(folder);
    // If the snapshot overrides the term or the log on disk, write that first.
    if (recovered.currentTerm !== currentTerm)
      this.#batches.addVote(recovered.currentTerm, undefined);
    if (connection.isNew) this.#batches.addBase(connection.base);
    return recovered;
  }

  #begin(options: Omit<WalLogOptions, 'disk' | 'group' | 'limits' | 'listener'>): void {
    this.#log = new WalLog({
      ...options,
      disk: this.#disk,
      group: this.#group,
      limits: this.#limits,
      listener: {
        room: (hasRoom, isAsked) => this.#tellRoom(hasRoom, isAsked),
        failed: (error) => this.#fail(error),
      },
    });
  }

  #gather(encode: () => void): void {
    if (this.#failure !== undefined || this.#isClosed) return;
    try {
      encode();
    } catch (error) {
      // The batch may now contain a partial record, so it must never be written.
      return this.#fail(error as Error);
    }
    this.#pump();
  }

  /** Starts writing the next batch, unless one is in flight or no segment can take it yet. */
  #pump(): void {
    const log = this.#log;
    const next = this.#batches.next;
    if (this.#isBusy || log === undefined || next === undefined) return;
    if (!log.segments.hasPlaceFor(next)) return log.segments.awaitSpare();
    this.#isBusy = true;
    const batch = this.#batches.take();
    log.write(batch, (error) => this.#wrote(batch, error));
  }

  #wrote(batch: Batch, error: Error | undefined): void {
    this.#isBusy = false;
    if (error !== undefined) return this.#fail(error);
    if (batch.lastNumber > 0) this.#durable = batch.lastNumber;
    this.#batches.recycle(batch);
    this.#proceed();
  }

  /** Starts the next disk operations before notifying the listener, to keep the disk busy. */
  #proceed(): void {
    if (!this.#isClosed) this.#log?.segments.prepareSpare();
    this.#pump();
    // With a synchronous disk, a nested call may already have reported later batches.
    if (this.#durable > this.#told && this.#failure === undefined) {
      this.#told = this.#durable;
      this.#listener?.persisted(this.#told);
    }
    this.#finish();
  }

  #tellRoom(hasRoom: boolean, isAsked: boolean): void {
    const isNews = isAsked || hasRoom !== this.#hasRoom;
    this.#hasRoom = hasRoom;
    if (isNews && this.#failure === undefined && !this.#isClosed) this.#listener?.room(hasRoom);
    // On a full disk the record limit is lifted, so a waiting batch may fit now.
    this.#proceed();
  }

  #fail(error: Error): void {
    if (this.#failure === undefined) {
      this.#failure = error;
      this.#batches.clear();
      this.#log?.compaction.stop(() => {});
      this.#listener?.failed(error);
    }
    this.#finish();
  }

  /** Completes a requested `close` once no work is left. */
  #finish(): void {
    if (!this.#isClosed || (this.#isBusy && this.#log?.isWaiting !== true)) return;
    // Wait for batches that only need the spare being created. Batches that are waiting for free
    // space are dropped; they were never acknowledged.
    if (this.#batches.next !== undefined && this.#log?.segments.isCreating) return;
    const log = this.#log;
    this.#log = undefined;
    this.#isBusy = true;
    const answer = (): void => {
      this.#isBusy = false;
      for (const done of this.#whenClosed.splice(0)) done();
    };
    const giveUp = (): void => this.#giveUp(answer);
    if (log === undefined) giveUp();
    else log.close(giveUp);
  }

  /** Releases the folder lock. */
  #giveUp(done: () => void): void {
    const release = this.#release;
    this.#release = undefined;
    if (release === undefined) done();
    else release(done);
  }

  #notOpen(): Error {
    return new Error(`${this.#disk.place}: the store is not open`);
  }
}
