/**
 * The simulated disk: in-memory files that can lose unsynced writes in a crash, sector by sector.
 *
 * The caller sets the policy: `schedule` decides when an operation completes, `fault` which
 * operations fail, `capacityBytes` how much fits, and the argument of `crash` which sectors
 * survive. A write is visible once it completes. An fsync makes durable the writes that had
 * completed when it was called. Creating, committing, replacing and removing a file are atomic, and
 * durable on completion.
 */

import {
  type Disk,
  type DiskFile,
  type Done,
  type GrowingFile,
  type ReadableFile,
  type Release,
  StoreLocked,
} from '../../actors/store/disk.js';
import type { ProgressNote } from '../../actors/store/progressNote.js';
import { sectorBytes } from '../../actors/store/sectors.js';
import type {
  DiskFault,
  DiskImage,
  DiskOperation,
  DiskSchedule,
  KeepSector,
  PendingChange,
} from './diskPolicies.js';

const errorMessages = {
  ENOENT: 'no such file',
  EEXIST: 'the file exists already',
  ENOSPC: 'no space is left',
} as const;

const noBytes = new Uint8Array(0);

/** A write that has not been fsynced, and so may be lost in a power failure. */
interface UnsyncedWrite {
  readonly number: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
  isCompleted: boolean;
}

/** A file: its durable contents and its unsynced writes. */
class SectorFile {
  size: number;
  unsyncedWrites: UnsyncedWrite[] = [];
  /** The durable bytes. The array grows on demand; bytes beyond its end read as zero. */
  #image: Uint8Array;

  constructor(size: number, image = noBytes) {
    this.size = size;
    this.#image = image;
  }

  /** The file size, including completed but unsynced writes. */
  get length(): number {
    let length = this.size;
    for (const { offset, bytes, isCompleted } of this.unsyncedWrites)
      if (isCompleted) length = Math.max(length, offset + bytes.length);
    return length;
  }

  /** The writes that have completed but are not durable. */
  get completedWrites(): readonly UnsyncedWrite[] {
    return this.unsyncedWrites.filter((write) => write.isCompleted);
  }

  dropPendingWrites(): void {
    this.unsyncedWrites = [...this.completedWrites];
  }

  /** Returns the contents, including completed but unsynced writes unless `part` is `durable`. */
  content(part: 'written' | 'durable' = 'written'): Uint8Array {
    const includesUnsynced = part === 'written';
    const content = new Uint8Array(includesUnsynced ? this.length : this.size);
    content.set(this.#image.subarray(0, this.size));
    if (!includesUnsynced) return content;
    for (const { offset, bytes } of this.completedWrites) content.set(bytes, offset);
    return content;
  }

  /** Returns a copy of up to `length` bytes. */
  slice(offset: number, length: number): Uint8Array {
    const end = Math.min(this.length, offset + length);
    if (this.unsyncedWrites.length > 0) return this.content().slice(offset, end);
    const slice = new Uint8Array(Math.max(0, end - offset));
    slice.set(this.#image.subarray(offset, end));
    return slice;
  }

  writeDurably(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    if (end > this.#image.length) {
      const grownImage = new Uint8Array(Math.max(end, 2 * this.#image.length));
      grownImage.set(this.#image);
      this.#image = grownImage;
    }
    this.#image.set(bytes, offset);
    if (end > this.size) this.size = end;
  }

  makeDurable(writes: readonly UnsyncedWrite[]): void {
    const syncedWrites = new Set(writes);
    for (const { offset, bytes } of syncedWrites) this.writeDurably(offset, bytes);
    this.unsyncedWrites = this.unsyncedWrites.filter((write) => !syncedWrites.has(write));
  }

  /**
   * Simulates a power loss, in which `keep` decides which sectors of the unsynced writes survive. A
   * surviving sector is written whole, so it includes all earlier writes to that sector.
   */
  crash(keep: (sector: number, write: number) => boolean): void {
    const lastKeptWrite = new Map<number, number>();
    const parts = this.unsyncedWrites.flatMap((write) => splitIntoSectors(write));
    for (const { sector, write } of parts)
      if (keep(sector, write)) lastKeptWrite.set(sector, write);
    for (const { sector, write, offset, bytes } of parts)
      if (write <= (lastKeptWrite.get(sector) ?? 0)) this.writeDurably(offset, bytes);
    this.unsyncedWrites = [];
  }
}

/** Splits a write at sector boundaries. */
function splitIntoSectors({ number, offset, bytes }: UnsyncedWrite) {
  const parts = [];
  let position = 0;
  while (position < bytes.length) {
    const sector = Math.floor((offset + position) / sectorBytes);
    const next = Math.min(bytes.length, (sector + 1) * sectorBytes - offset);
    parts.push({
      sector,
      write: number,
      offset: offset + position,
      bytes: bytes.subarray(position, next),
    });
    position = next;
  }
  return parts;
}

export class SectorDisk implements Disk {
  readonly place: string;
  /** Limit on the total size of all files. Operations that would exceed it fail with ENOSPC. */
  capacityBytes = Number.POSITIVE_INFINITY;
  /** Called when an operation fails with ENOSPC. */
  onFull: (() => void) | undefined;
  /** Called with each report of the progress note. */
  onReport: ((message: string) => void) | undefined;
  /** The note survives the death of the process, but no power loss and no change of the folder. */
  readonly progressNote: ProgressNote = {
    read: () => this.#noteLine,
    write: (line) => void (this.#noteLine = line),
    remove: () => void (this.#noteLine = undefined),
    report: (message) => this.onReport?.(message),
  };
  #noteLine: string | undefined;
  readonly #schedule: DiskSchedule;
  readonly #injectedError: DiskFault;
  #files = new Map<string, SectorFile>();
  #pendingChanges = new Set<PendingChange>();
  #writeCount = 0;
  /** A unique object that identifies the process that holds the folder lock. */
  #lockToken: object | undefined;
  /** The number of crashes and kills so far. Operations issued before the last one never finish. */
  #incarnation = 0;

  constructor(
    schedule: DiskSchedule,
    place = 'simulated disk',
    fault: DiskFault = () => undefined,
  ) {
    this.#schedule = schedule;
    this.place = place;
    this.#injectedError = fault;
  }

  /**
   * Simulates a power loss. `keepSector` decides which sectors of unsynced writes survive. A
   * pending create, replace or remove is atomic, and survives if `keepSector` keeps sector 0. Open
   * files become invalid, and pending callbacks are never called.
   */
  crash(keepSector: KeepSector): void {
    this.#endIncarnation();
    this.#noteLine = undefined;
    for (const { file, number, apply } of this.#pendingChanges)
      if (keepSector(file, 0, number)) apply();
    this.#pendingChanges.clear();
    for (const [name, file] of this.#files)
      file.crash((sector, write) => keepSector(name, sector, write));
  }

  /** Simulates the death of the process. Completed writes survive, but pending writes are lost. */
  kill(): void {
    this.#endIncarnation();
    this.#pendingChanges.clear();
    for (const file of this.#files.values()) file.dropPendingWrites();
  }

  /** Returns a copy of all files, with every completed write or only the durable ones. */
  image(part: 'written' | 'durable' = 'written'): DiskImage {
    return new Map([...this.#files].map(([name, file]) => [name, file.content(part)]));
  }

  /** Kills the process and replaces all files with `image`, durably. */
  restoreImage(image: DiskImage): void {
    this.kill();
    this.#noteLine = undefined;
    this.#files.clear();
    for (const [name, bytes] of image)
      this.#files.set(name, new SectorFile(bytes.length, bytes.slice()));
  }

  /** Corrupts a file in place, to simulate bit rot or a misdirected write. */
  overwrite(name: string, offset: number, bytes: Uint8Array): void {
    this.#files.get(name)?.writeDurably(offset, bytes);
  }

  /** Truncates a fully synced file in place, which also affects its open readers. */
  truncate(name: string, size: number): void {
    const file = this.#files.get(name);
    if (file !== undefined) file.size = size;
  }

  /** Deletes a file as another process would. Its open readers are unaffected. */
  unlink(name: string): void {
    this.#files.delete(name);
  }

  prepare(done: Done<Release>): void {
    this.#scheduleOperation('read', '', () => {
      if (this.#lockToken !== undefined) return done(new StoreLocked(this.place), noRelease);
      const token = {};
      this.#lockToken = token;
      done(undefined, (onReleased) => {
        if (this.#lockToken === token) this.#lockToken = undefined;
        onReleased();
      });
    });
  }

  list(done: Done<readonly string[]>): void {
    this.#scheduleOperation('read', '', () => done(undefined, [...this.#files.keys()].sort()));
  }

  read(name: string, done: Done<Uint8Array>): void {
    this.#withFile(name, done, noBytes, (file) => file.content());
  }

  openToRead(name: string, done: Done<ReadableFile>): void {
    this.#withFile(name, done, noResult, (file) => this.#readableFile(name, file));
  }

  open(name: string, done: Done<DiskFile>): void {
    this.#withFile(name, done, noResult, (file) => this.#openHandle(name, file));
  }

  create(name: string, size: number, done: Done<DiskFile>): void {
    const file = new SectorFile(size);
    this.#changeFile('sync', name, done, () => {
      if (this.#files.has(name)) return this.#error(name, 'EEXIST');
      if (!this.#hasSpaceFor(size)) return this.#error(name, 'ENOSPC');
      this.#files.set(name, file);
      return this.#openHandle(name, file);
    });
  }

  grow(name: string, done: Done<GrowingFile>): void {
    const file = new SectorFile(0);
    this.#changeFile('write', name, done, () => {
      if (this.#files.has(name)) return this.#error(name, 'EEXIST');
      this.#files.set(name, file);
      return this.#growingFile(name, file);
    });
  }

  replace(name: string, bytes: Uint8Array, done: Done): void {
    const file = new SectorFile(bytes.length, bytes.slice());
    this.#changeFile('sync', name, done, () => {
      if (!this.#hasSpaceFor(bytes.length)) return this.#error(name, 'ENOSPC');
      this.#files.set(name, file);
      return undefined;
    });
  }

  remove(name: string, done: Done): void {
    this.#changeFile('sync', name, done, () =>
      this.#files.delete(name) ? undefined : this.#error(name, 'ENOENT'),
    );
  }

  #endIncarnation(): void {
    this.#incarnation++;
    this.#lockToken = undefined;
  }

  #openHandle(name: string, file: SectorFile): DiskFile {
    const incarnation = this.#incarnation;
    const isValid = () => incarnation === this.#incarnation;
    return {
      name,
      write: (offset, bytes, done) => {
        if (!isValid()) return;
        const number = ++this.#writeCount;
        const write = { number, offset, bytes: bytes.slice(), isCompleted: false };
        file.unsyncedWrites.push(write);
        this.#scheduleOperation('write', name, () => {
          const growth = offset + write.bytes.length - file.length;
          const error =
            this.#injectedError('write', name) ??
            (this.#hasSpaceFor(growth) ? undefined : this.#error(name, 'ENOSPC'));
          if (error === undefined) write.isCompleted = true;
          else file.unsyncedWrites = file.unsyncedWrites.filter((other) => other !== write);
          done(error);
        });
      },
      sync: (done) => {
        if (!isValid()) return;
        const syncedWrites = file.completedWrites;
        this.#scheduleFallible('sync', name, done, undefined, () => {
          file.makeDurable(syncedWrites);
          done(undefined);
        });
      },
      close: (done) => {
        if (isValid()) this.#scheduleOperation('read', name, () => done(undefined));
      },
    };
  }

  #growingFile(name: string, file: SectorFile): GrowingFile {
    const incarnation = this.#incarnation;
    const handle = this.#openHandle(name, file);
    let end = 0;
    const rename = (finalName: string): void => {
      file.makeDurable(file.completedWrites);
      this.#files.delete(name);
      this.#files.set(finalName, file);
    };
    return {
      write: (bytes, done) => {
        const offset = end;
        end += bytes.length;
        handle.write(offset, bytes, done);
      },
      commit: (finalName, done) => {
        if (incarnation !== this.#incarnation) return;
        const onCommitted: Done = (error) => {
          if (error !== undefined) this.#files.delete(name);
          done(error);
        };
        this.#changeFile('sync', name, onCommitted, () => rename(finalName));
      },
      abandon: (done) => {
        if (incarnation !== this.#incarnation) return;
        this.#scheduleOperation('write', name, () => {
          this.#files.delete(name);
          done();
        });
      },
    };
  }

  #readableFile(name: string, file: SectorFile): ReadableFile {
    const incarnation = this.#incarnation;
    return {
      length: file.length,
      read: (offset, length, done) => {
        if (incarnation !== this.#incarnation) return;
        this.#scheduleFallible('read', name, done, noBytes, () =>
          done(undefined, file.slice(offset, length)),
        );
      },
      close: (done) => {
        if (incarnation === this.#incarnation) this.#scheduleOperation('read', name, done);
      },
    };
  }

  #hasSpaceFor(growth: number): boolean {
    if (growth <= 0 || this.capacityBytes === Number.POSITIVE_INFINITY) return true;
    let bytes = growth;
    for (const file of this.#files.values()) bytes += file.length;
    if (bytes <= this.capacityBytes) return true;
    this.onFull?.();
    return false;
  }

  /** Schedules an operation, which is dropped if the process dies first. */
  #scheduleOperation(kind: DiskOperation, name: string, run: () => void): void {
    const incarnation = this.#incarnation;
    this.#schedule(kind, name, () => {
      if (incarnation === this.#incarnation) run();
    });
  }

  /** Schedules an operation that fails if the `fault` policy returns an error for it. */
  #scheduleFallible<T>(
    kind: DiskOperation,
    name: string,
    done: Done<T>,
    fallback: T,
    run: () => void,
  ): void {
    this.#scheduleOperation(kind, name, () => {
      const error = this.#injectedError(kind, name);
      if (error === undefined) run();
      else done(error, fallback);
    });
  }

  #withFile<T>(name: string, done: Done<T>, fallback: T, toResult: (file: SectorFile) => T): void {
    this.#scheduleFallible('read', name, done, fallback, () => {
      const file = this.#files.get(name);
      if (file === undefined) done(this.#error(name, 'ENOENT'), fallback);
      else done(undefined, toResult(file));
    });
  }

  /** Schedules an atomic operation on a whole file, and calls `done` with its result. */
  #changeFile<T>(kind: DiskOperation, name: string, done: Done<T>, apply: () => T | Error): void {
    const change = { file: name, number: ++this.#writeCount, apply };
    this.#pendingChanges.add(change);
    this.#scheduleOperation(kind, name, () => {
      this.#pendingChanges.delete(change);
      const outcome = this.#injectedError(kind, name) ?? apply();
      if (outcome instanceof Error) done(outcome, noResult);
      else done(undefined, outcome);
    });
  }

  /** Returns an error with the `code` that Node's file system functions would use. */
  #error(name: string, code: keyof typeof errorMessages): Error {
    return Object.assign(new Error(`${this.place}/${name}: ${errorMessages[code]}`), { code });
  }
}

/** Placeholder for the result argument of a callback that receives an error. */
const noResult = undefined as never;
const noRelease: Release = (done) => done();
