/** Creates, opens and deletes the snapshot files of a data folder. */

import type { LogBase } from '../../../machines/state/log.js';
import type { Disk, Done, GrowingFile, ReadableFile } from '../disk.js';
import type { SnapshotReader, SnapshotWriter } from '../logStore.js';
import { isNewerSnapshot, snapshotFileName, snapshotPartName } from './walSnapshotName.js';

/** A snapshot reader, writer or unfinished `open` call. Closing the store must end each one. */
interface OpenHandle {
  end(done: () => void): void;
}

interface SnapshotFile {
  readonly name: string;
  readonly base: LogBase;
}

type WriterOutcome = 'committed' | 'abandoned' | 'commitFailed';

const noWriter = undefined as unknown as SnapshotWriter;
const noReader = undefined as unknown as SnapshotReader;

export class SnapshotFiles {
  readonly #disk: Disk;
  readonly #group: number;
  /** The committed snapshots, newest first. */
  readonly #committedSnapshots: LogBase[];
  /**
   * The files that failed or abandoned writers may have left, by name. The folder's sync can fail
   * after the rename, and some file systems need space to delete.
   */
  readonly #leftovers = new Map<string, LogBase>();
  readonly #handles = new Set<OpenHandle>();
  /** The last index of each snapshot that is being written, by its temporary name. */
  readonly #partIndexes = new Map<string, number>();
  #writerCount = 0;
  #isClosed = false;

  constructor(disk: Disk, committedSnapshots: readonly LogBase[], group = 0) {
    this.#disk = disk;
    this.#group = group;
    this.#committedSnapshots = [...committedSnapshots].sort(newestFirst);
  }

  get newest(): LogBase | undefined {
    return this.#committedSnapshots[0];
  }

  /** A file that is older than the newest snapshot, and may be deleted, if there is one. */
  get obsoleteSnapshot(): SnapshotFile | undefined {
    const [newest, older] = this.#committedSnapshots;
    if (older !== undefined) return { name: snapshotFileName(older, this.#group), base: older };
    if (newest === undefined) return undefined;
    for (const [name, base] of this.#leftovers)
      if (isNewerSnapshot(newest, base)) return { name, base };
    return undefined;
  }

  /** Whether a complete or partial snapshot ends before `index`. */
  hasFileBefore(index: number): boolean {
    const closed = [...this.#committedSnapshots, ...this.#leftovers.values()].map((it) => it.index);
    return [...closed, ...this.#partIndexes.values()].some((last) => last < index);
  }

  create(base: LogBase, done: Done<SnapshotWriter>): void {
    if (this.#isClosed) return done(this.#closedError(), noWriter);
    const tempName = snapshotPartName(base, ++this.#writerCount, this.#group);
    const endPendingOpen = this.#beginPendingOpen();
    this.#partIndexes.set(tempName, base.index);
    this.#disk.grow(tempName, (error, file) => {
      const fail = (reason: Error): void => {
        this.#partIndexes.delete(tempName);
        endPendingOpen();
        done(reason, noWriter);
      };
      if (error !== undefined) return fail(error);
      if (this.#isClosed) return file.abandon(() => fail(this.#closedError()));
      const name = snapshotFileName(base, this.#group);
      const writer = new WalSnapshotWriter(file, name, (outcome) => {
        this.#handles.delete(writer);
        this.#partIndexes.delete(tempName);
        if (outcome === 'committed') return this.#addCommitted(base);
        this.#leftovers.set(tempName, base);
        if (outcome === 'commitFailed') this.#leftovers.set(name, base);
      });
      this.#handles.add(writer);
      endPendingOpen();
      done(undefined, writer);
    });
  }

  open(requestedBase: LogBase, done: Done<SnapshotReader>): void {
    const base = this.#committedSnapshots.find((snapshot) => isSameBase(snapshot, requestedBase));
    const name = snapshotFileName(base ?? requestedBase, this.#group);
    if (base === undefined)
      return done(new Error(`${this.#disk.place}/${name} does not exist`), noReader);
    if (this.#isClosed) return done(this.#closedError(), noReader);
    const endPendingOpen = this.#beginPendingOpen();
    this.#disk.openToRead(name, (error, file) => {
      const fail = (reason: Error): void => {
        endPendingOpen();
        done(reason, noReader);
      };
      if (error !== undefined) return fail(error);
      if (this.#isClosed) return file.close(() => fail(this.#closedError()));
      const reader = this.#createReader(file, name);
      endPendingOpen();
      done(undefined, reader);
    });
  }

  /** Durably deletes a snapshot. */
  remove({ name, base }: SnapshotFile, done: (error: Error | undefined) => void): void {
    const position = this.#committedSnapshots.indexOf(base);
    if (position >= 0) this.#committedSnapshots.splice(position, 1);
    this.#leftovers.delete(name);
    this.#disk.remove(name, (error) => {
      // Ignore ENOENT: the writer has left nothing, or this snapshot was committed twice.
      if (error === undefined || (error as { code?: unknown }).code === 'ENOENT')
        return done(undefined);
      if (position >= 0) this.#addCommitted(base);
      else this.#leftovers.set(name, base);
      done(error);
    });
  }

  /** Abandons all writers and closes all readers. */
  close(done: () => void): void {
    this.#isClosed = true;
    const [handle] = this.#handles;
    if (handle === undefined) return done();
    handle.end(() => {
      this.#handles.delete(handle);
      this.close(done);
    });
  }

  /** Registers a file that is being opened. `close` waits until the returned function is called. */
  #beginPendingOpen(): () => void {
    let onEnded = (): void => {};
    const handle: OpenHandle = {
      end: (done) => {
        onEnded = done;
      },
    };
    this.#handles.add(handle);
    return () => {
      this.#handles.delete(handle);
      onEnded();
    };
  }

  #addCommitted(base: LogBase): void {
    const otherSnapshots = this.#committedSnapshots.filter(
      (snapshot) => !isSameBase(snapshot, base),
    );
    this.#committedSnapshots.splice(0, Number.POSITIVE_INFINITY, ...otherSnapshots, base);
    this.#committedSnapshots.sort(newestFirst);
  }

  #createReader(file: ReadableFile, name: string): SnapshotReader {
    const handle: OpenHandle = {
      end: (done) => {
        if (this.#handles.delete(handle)) file.close(done);
        else done();
      },
    };
    this.#handles.add(handle);
    return {
      length: file.length,
      read: (offset, length, done) => {
        if (this.#handles.has(handle)) file.read(offset, length, done);
        else done(new Error(`${this.#disk.place}/${name} was closed`), new Uint8Array(0));
      },
      close: () => handle.end(() => {}),
    };
  }

  #closedError(): Error {
    return new Error(`${this.#disk.place}: the store was closed`);
  }
}

function newestFirst(a: LogBase, b: LogBase): number {
  return isNewerSnapshot(a, b) ? -1 : 1;
}

function isSameBase(a: LogBase, b: LogBase): boolean {
  return a.index === b.index && a.term === b.term;
}

/** Writes a snapshot to a temporary file and renames it on commit. Removes the file on failure. */
class WalSnapshotWriter implements SnapshotWriter {
  /** The temporary file; undefined once it is committed or removed. */
  #file: GrowingFile | undefined;
  readonly #name: string;
  /** Called once, when the file is closed. */
  readonly #onClosed: (outcome: WriterOutcome) => void;
  #isBusy = false;
  #isAbandoned = false;
  #closeCallbacks: (() => void)[] = [];

  /** `name` is the final name of the snapshot file. */
  constructor(file: GrowingFile, name: string, onClosed: (outcome: WriterOutcome) => void) {
    this.#file = file;
    this.#name = name;
    this.#onClosed = onClosed;
  }

  write(bytes: Uint8Array, done: Done): void {
    const file = this.#file;
    if (file === undefined || this.#isBusy) return done(this.#usageError());
    this.#isBusy = true;
    file.write(bytes, (error) => {
      this.#isBusy = false;
      if (error === undefined && !this.#isAbandoned) return done(undefined);
      this.#remove(file, () => done(error ?? this.#usageError()));
    });
  }

  commit(done: Done): void {
    const file = this.#file;
    if (file === undefined || this.#isBusy) return done(this.#usageError());
    this.#isBusy = true;
    // The rename is atomic, and cannot be abandoned once it has started.
    file.commit(this.#name, (error) => {
      this.#isBusy = false;
      this.#markClosed(error === undefined ? 'committed' : 'commitFailed');
      done(error);
    });
  }

  abandon(): void {
    this.end(() => {});
  }

  /** Abandons the snapshot, and calls back once its file is closed. */
  end(done: () => void): void {
    const file = this.#file;
    if (file === undefined) return done();
    this.#closeCallbacks.push(done);
    if (this.#isAbandoned) return;
    this.#isAbandoned = true;
    if (!this.#isBusy) this.#remove(file, () => {});
  }

  #remove(file: GrowingFile, done: () => void): void {
    this.#isAbandoned = true;
    this.#isBusy = true;
    file.abandon(() => {
      this.#isBusy = false;
      this.#markClosed('abandoned');
      done();
    });
  }

  #markClosed(outcome: WriterOutcome): void {
    this.#file = undefined;
    this.#onClosed(outcome);
    for (const done of this.#closeCallbacks.splice(0)) done();
  }

  #usageError(): Error {
    const reason = this.#isBusy ? 'calls must not overlap' : 'the snapshot writer is closed';
    return new Error(`${this.#name}: ${reason}`);
  }
}
