/** The `Disk` port on `node:fs`: folder operations, preallocation and random-access reads. */
import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { crc32 } from 'node:zlib';
import { computeLongBy } from '../wire/crc32.js';
import type { Disk, DiskFile, Done, GrowingFile, HasTime, ReadableFile, Release } from './disk.js';
import { openDirectWrites } from './nodeDirectWrites.js';
import { type NodeDiskError, nodeDiskError } from './nodeDiskError.js';
import { NodeDiskFile, writeAll, writeThroughFlags } from './nodeDiskFile.js';
import { NodeGrowingFile } from './nodeDiskGrowing.js';
import { lockFolder, lockName } from './nodeDiskLock.js';
import { openToRead } from './nodeDiskReading.js';
import { fillWithZeros } from './nodeDiskZeros.js';
import { folderCaveat } from './nodeFolderCaveat.js';
import { makeFolder } from './nodeMakeFolder.js';

const noBytes = new Uint8Array(0);
/** File mode: readable and writable by the owner only. */
const ownerOnly = 0o600;
/** Placeholder results that accompany an error. */
const noFile = undefined as unknown as DiskFile;
const noGrowing = undefined as unknown as GrowingFile;
const unclaimed: Release = (done) => done();

type Answer = (error: NodeDiskError | undefined) => void;

/** Receives a one-line warning when a folder cannot guarantee locking or durability. */
export type Warn = (line: string) => void;

/** Creates a {@link Disk} for the folder at `path`. `prepare` creates the folder if necessary. */
export function nodeDisk(path: string, warn?: Warn): Disk {
  // Use the native CRC-32: in JavaScript, a checksum of 8 MiB would delay heartbeats by 10 ms.
  computeLongBy(crc32);
  return new NodeDisk(path, warn);
}

class NodeDisk implements Disk {
  readonly place: string;
  readonly #warn: Warn | undefined;

  constructor(place: string, warn: Warn | undefined) {
    this.place = place;
    this.#warn = warn;
  }

  prepare(done: Done<Release>): void {
    makeFolder(resolve(this.place), (error, firstMade) => {
      if (error !== null)
        return done(nodeDiskError(error, 'make the folder', this.place), unclaimed);
      // Sync the parent of each new folder, so that the folder survives a power failure.
      const above = firstMade === undefined ? [] : foldersAbove(this.place, firstMade);
      this.#syncFolders(above, (unsynced) => {
        if (unsynced !== undefined) return done(unsynced, unclaimed);
        lockFolder(this.place, (taken, release, hasSign) => {
          if (taken !== undefined || this.#warn === undefined) return done(taken, release);
          this.#tellCaveat(hasSign, () => done(undefined, release));
        });
      });
    });
  }

  #tellCaveat(hasSign: boolean, done: () => void): void {
    fs.statfs(this.place, (error, stats) => {
      // File system type numbers are stable only on Linux.
      const isKnown = error === null && process.platform === 'linux';
      const fileSystem = isKnown ? stats.type : undefined;
      const line = folderCaveat({ place: this.place, fileSystem, hasSign });
      if (line !== undefined) this.#warn?.(line);
      done();
    });
  }

  list(done: Done<readonly string[]>): void {
    fs.readdir(this.place, (error, names) => {
      const isLock = (name: string): boolean =>
        name === lockName || name.startsWith(`${lockName}.`);
      if (error === null) done(undefined, names.filter((name) => !isLock(name)).sort());
      else done(nodeDiskError(error, 'list the files', this.place), []);
    });
  }

  read(name: string, done: Done<Uint8Array>): void {
    // One large read is faster than `fs.readFile`, which reads small chunks sequentially.
    this.openToRead(name, (unopened, file) => {
      if (unopened !== undefined) return done(unopened, noBytes);
      file.read(0, file.length, (error, bytes) => file.close(() => done(error, bytes)));
    });
  }

  openToRead(name: string, done: Done<ReadableFile>): void {
    openToRead(this.#path(name), this.place, name, done);
  }

  open(name: string, done: Done<DiskFile>): void {
    // A killed process may have left directory entries that are not durable yet.
    this.#syncFolders([this.place], (error) => {
      if (error === undefined) this.#open(name, false, done);
      else done(error, noFile);
    });
  }

  create(name: string, size: number, done: Done<DiskFile>, hasTime?: HasTime): void {
    const write = (descriptor: number, answer: fs.NoParamCallback): void =>
      fillWithZeros(descriptor, size, hasTime, answer);
    this.#writeNew(name, 'wx', write, (error) => {
      if (error === undefined) return this.#open(name, true, done);
      // Do not remove a file that existed before this call.
      if (error.code === 'EEXIST') done(error, noFile);
      else fs.unlink(this.#path(name), () => done(error, noFile));
    });
  }

  grow(name: string, done: Done<GrowingFile>): void {
    const { place } = this;
    fs.open(this.#path(name), 'wx', ownerOnly, (error, descriptor) => {
      if (error !== null) return done(nodeDiskError(error, `write ${name}`, place), noGrowing);
      const syncFolder = (synced: Answer): void => this.#syncFolders([place], synced);
      done(undefined, new NodeGrowingFile({ place, name, descriptor, syncFolder }));
    });
  }

  replace(name: string, bytes: Uint8Array, done: Done): void {
    const aside = `${name}.new`;
    const write = (descriptor: number, answer: fs.NoParamCallback): void =>
      writeAll(descriptor, 0, bytes, answer);
    this.#writeNew(aside, 'w', write, (error) => {
      if (error !== undefined) return done(error);
      fs.rename(this.#path(aside), this.#path(name), (failure) => {
        if (failure === null) this.#syncFolders([this.place], done);
        else done(nodeDiskError(failure, `replace ${name}`, this.place));
      });
    });
  }

  remove(name: string, done: Done): void {
    fs.unlink(this.#path(name), (error) => {
      if (error === null) this.#syncFolders([this.place], done);
      else done(nodeDiskError(error, `remove ${name}`, this.place));
    });
  }

  #open(name: string, isBlank: boolean, done: Done<DiskFile>): void {
    fs.open(this.#path(name), writeThroughFlags, (error, descriptor) => {
      if (error !== null) return done(nodeDiskError(error, `open ${name}`, this.place), noFile);
      openDirectWrites(this.#path(name), isBlank, (direct) =>
        done(undefined, new NodeDiskFile(this.place, name, descriptor, direct)),
      );
    });
  }

  #path(name: string): string {
    return join(this.place, name);
  }

  /** Creates a file, lets `write` fill it, syncs the file and the folder, and closes the file. */
  #writeNew(
    name: string,
    flags: string,
    write: (descriptor: number, answer: fs.NoParamCallback) => void,
    done: Answer,
  ): void {
    const explain = (error: NodeJS.ErrnoException): NodeDiskError =>
      nodeDiskError(error, `write ${name}`, this.place);
    fs.open(this.#path(name), flags, ownerOnly, (unopened, descriptor) => {
      if (unopened !== null) return done(explain(unopened));
      const close = (failure: NodeJS.ErrnoException | null): void =>
        fs.close(descriptor, (unclosed) => {
          const error = failure ?? unclosed ?? undefined;
          if (error !== undefined) done(explain(error));
          else this.#syncFolders([this.place], done);
        });
      write(descriptor, (error) => {
        if (error === null) fs.fsync(descriptor, close);
        else close(error);
      });
    });
  }

  #syncFolders(folders: readonly string[], done: Answer): void {
    const [folder, ...others] = folders;
    // Windows cannot sync a folder; its file system journal makes renames durable.
    if (folder === undefined || process.platform === 'win32') return done(undefined);
    const fail = (error: NodeJS.ErrnoException): void =>
      done(nodeDiskError(error, 'sync the folder', folder));
    fs.open(folder, 'r', (unopened, descriptor) => {
      if (unopened !== null) return fail(unopened);
      fs.fsync(descriptor, (unsynced) => {
        fs.close(descriptor, () => {
          if (unsynced === null) this.#syncFolders(others, done);
          else fail(unsynced);
        });
      });
    });
  }
}

/** Returns the ancestors of `path`, up to and including the parent of `firstCreated`. */
function foldersAbove(path: string, firstMade: string): string[] {
  const top = dirname(resolve(firstMade));
  const folders: string[] = [];
  let folder = resolve(path);
  while (folder !== top && folder !== dirname(folder)) {
    folder = dirname(folder);
    folders.push(folder);
  }
  return folders;
}
