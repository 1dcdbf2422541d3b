/**
 * The `Disk` port on `node:fs`: folder operations. File I/O is in `nodeDiskFile.ts`.
 *
 * The `error` argument of `fs` callbacks is checked for truthiness, because on success Node passes
 * null, but Deno may pass undefined.
 */
import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { crc32 } from 'node:zlib';
import { useNativeCrc32 } from '../wire/crc32.js';
import type {
  Disk,
  DiskFile,
  DiskSpace,
  Done,
  GrowingFile,
  HasTime,
  ReadableFile,
  Release,
} from './disk.js';
import { openDirectWrites } from './nodeDirectWrites.js';
import { type NodeDiskError, nodeDiskError } from './nodeDiskError.js';
import {
  fillWithZeros,
  NodeDiskFile,
  NodeGrowingFile,
  openToRead,
  writeAll,
  writeThroughFlags,
} from './nodeDiskFile.js';
import { lockFolder, noRelease } from './nodeDiskLock.js';
import { folderWarning } from './nodeFolderWarning.js';
import { FolderWatch } from './nodeFolderWatch.js';
import { lockFileName } from './nodeLockFile.js';
import { nodeProgressNote, progressFileName } from './nodeProgressNote.js';
import { isThreadPoolBusy, trackWrite } from './nodeThreadPool.js';
import type { ProgressNote } from './progressNote.js';

const noBytes = new Uint8Array(0);
const ownerOnlyMode = 0o600;
/** Placeholder results, passed to a callback together with an error. */
const noFile = undefined as unknown as DiskFile;
const noGrowingFile = undefined as unknown as GrowingFile;

type DiskCallback = (error: NodeDiskError | undefined) => void;

/**
 * Receives a one-line warning when a folder cannot guarantee locking or durability, makes a cluster
 * worker wait, or shows that an entry killed its server.
 */
export type Warn = (warning: string) => void;

/** Creates a {@link Disk} for the folder at `path`. `prepare` creates the folder if necessary. */
export function nodeDisk(path: string, warn?: Warn): Disk {
  // Use the native CRC-32: in JavaScript, a checksum of 8 MiB would delay heartbeats by 10 ms.
  useNativeCrc32(crc32);
  return new NodeDisk(path, warn);
}

class NodeDisk implements Disk {
  readonly place: string;
  readonly isThreadPoolBusy = isThreadPoolBusy;
  readonly progressNote: ProgressNote;
  readonly #warn: Warn | undefined;
  readonly #watch: FolderWatch;

  constructor(folder: string, warn: Warn | undefined) {
    this.place = folder;
    this.#warn = warn;
    this.#watch = new FolderWatch(folder);
    this.progressNote = nodeProgressNote(folder, warn);
  }

  prepare(done: Done<Release>): void {
    makeFolder(resolve(this.place), (error, firstCreated) => {
      if (error) return done(nodeDiskError(error, 'make the folder', this.place), noRelease);
      // Sync the parent of each new folder, so that the new folder survives a power failure.
      const parents = firstCreated === undefined ? [] : ancestorFolders(this.place, firstCreated);
      this.#syncFolders(parents, (syncError) => {
        if (syncError !== undefined) return done(syncError, noRelease);
        const onLocked: Done<Release> = (lockError, release) => {
          if (lockError !== undefined || this.#warn === undefined) return done(lockError, release);
          this.#warnIfUnsafe(() => done(undefined, release));
        };
        lockFolder(this.place, onLocked, this.#warn);
      });
    });
  }

  #warnIfUnsafe(done: () => void): void {
    fs.statfs(this.place, (error, stats) => {
      // File system type numbers are stable only on Linux.
      const isTypeKnown = !error && process.platform === 'linux';
      const fileSystem = isTypeKnown ? stats.type : undefined;
      const warning = folderWarning(this.place, fileSystem);
      if (warning !== undefined) this.#warn?.(warning);
      done();
    });
  }

  whenLost(onLost: (error: Error) => void): () => void {
    return this.#watch.start(onLost);
  }

  space(done: (space: DiskSpace | undefined) => void): void {
    fs.statfs(this.place, (error, stats) => {
      if (error) return done(undefined);
      done({ freeBytes: stats.bavail * stats.bsize, totalBytes: stats.blocks * stats.bsize });
    });
  }

  list(done: Done<readonly string[]>): void {
    fs.readdir(this.place, (error, names) => {
      const isHidden = (name: string): boolean =>
        name === progressFileName || name === lockFileName || name.startsWith(`${lockFileName}.`);
      if (!error) done(undefined, names.filter((name) => !isHidden(name)).sort());
      else done(nodeDiskError(error, 'list the files', this.place), []);
    });
  }

  read(name: string, done: Done<Uint8Array>): void {
    // One large read is faster than `fs.readFile`, which reads small chunks sequentially.
    this.openToRead(name, (openError, file) => {
      if (openError !== undefined) return done(openError, noBytes);
      file.read(0, file.length, (error, bytes) => file.close(() => done(error, bytes)));
    });
  }

  openToRead(name: string, done: Done<ReadableFile>): void {
    openToRead(this.place, name, done);
  }

  open(name: string, done: Done<DiskFile>): void {
    // Sync the folder: a killed process may have left directory entries that are not durable.
    this.#syncFolders([this.place], (error) => {
      if (error === undefined) this.#open(name, false, done);
      else done(error, noFile);
    });
  }

  create(name: string, size: number, done: Done<DiskFile>, hasTime?: HasTime): void {
    let isCreated = false;
    const write = (descriptor: number, callback: fs.NoParamCallback): void => {
      isCreated = true;
      fillWithZeros(descriptor, size, hasTime, callback);
    };
    const onOpened: Done<DiskFile> = (error, file) => {
      if (error === undefined) done(undefined, file);
      else fs.unlink(this.#path(name), () => done(error, noFile));
    };
    this.#writeNewFile(name, 'wx', write, (error) => {
      if (error === undefined) return this.#open(name, true, onOpened);
      // Do not remove a file that existed before this call.
      if (isCreated) onOpened(error, noFile);
      else done(error, noFile);
    });
  }

  grow(name: string, done: Done<GrowingFile>): void {
    const { place } = this;
    fs.open(this.#path(name), 'wx', ownerOnlyMode, (error, descriptor) => {
      if (error) return done(nodeDiskError(error, `write ${name}`, place), noGrowingFile);
      const syncFolder = (onSynced: DiskCallback): void => this.#syncFolders([place], onSynced);
      done(undefined, new NodeGrowingFile(place, name, descriptor, syncFolder));
    });
  }

  replace(name: string, bytes: Uint8Array, done: Done): void {
    const tempName = `${name}.new`;
    const write = (descriptor: number, callback: fs.NoParamCallback): void =>
      writeAll(descriptor, 0, bytes, callback);
    this.#writeNewFile(tempName, 'w', write, (error) => {
      if (error !== undefined) return done(error);
      fs.rename(this.#path(tempName), this.#path(name), (failure) => {
        if (!failure) this.#syncFolders([this.place], done);
        else done(nodeDiskError(failure, `replace ${name}`, this.place));
      });
    });
  }

  remove(name: string, done: Done): void {
    this.#watch.inodes.delete(name);
    fs.unlink(this.#path(name), (error) => {
      if (!error) return this.#syncFolders([this.place], done);
      const failure = nodeDiskError(error, `remove ${name}`, this.place);
      if (error.code !== 'ENOENT') return done(failure);
      // An earlier call may have unlinked the file, and then failed to sync the folder.
      this.#syncFolders([this.place], (syncError) => done(syncError ?? failure));
    });
  }

  #open(name: string, isBlank: boolean, done: Done<DiskFile>): void {
    fs.open(this.#path(name), writeThroughFlags, (error, descriptor) => {
      if (error) return done(nodeDiskError(error, `open ${name}`, this.place), noFile);
      const { inodes } = this.#watch;
      const onClose = (): void => void inodes.delete(name);
      fs.fstat(descriptor, { bigint: true }, (statError, stats) => {
        if (!statError) inodes.set(name, stats.ino);
        openDirectWrites(this.#path(name), isBlank, (directWrites) =>
          done(undefined, new NodeDiskFile(this.place, name, descriptor, directWrites, onClose)),
        );
      });
    });
  }

  #path(name: string): string {
    return join(this.place, name);
  }

  /** Creates a file, lets `write` fill it, syncs the file and the folder, and closes the file. */
  #writeNewFile(
    name: string,
    flags: string,
    write: (descriptor: number, callback: fs.NoParamCallback) => void,
    onWritten: DiskCallback,
  ): void {
    const done = trackWrite(onWritten);
    const toDiskError = (error: NodeJS.ErrnoException): NodeDiskError =>
      nodeDiskError(error, `write ${name}`, this.place);
    fs.open(this.#path(name), flags, ownerOnlyMode, (openError, descriptor) => {
      if (openError) return done(toDiskError(openError));
      const close = (failure: NodeJS.ErrnoException | null): void =>
        fs.close(descriptor, (closeError) => {
          const error = failure ?? closeError ?? undefined;
          if (error !== undefined) done(toDiskError(error));
          else this.#syncFolders([this.place], done);
        });
      write(descriptor, (error) => {
        if (!error) fs.fsync(descriptor, close);
        else close(error);
      });
    });
  }

  #syncFolders(folders: readonly string[], done: DiskCallback): void {
    const [folder, ...remaining] = folders;
    // Windows cannot sync a folder; its file system journal makes renames durable.
    if (folder === undefined || process.platform === 'win32') return done(undefined);
    const fail = (error: NodeJS.ErrnoException): void =>
      done(nodeDiskError(error, 'sync the folder', folder));
    fs.open(folder, 'r', (openError, descriptor) => {
      if (openError) return fail(openError);
      fs.fsync(descriptor, (syncError) => {
        fs.close(descriptor, () => {
          if (!syncError) this.#syncFolders(remaining, done);
          else fail(syncError);
        });
      });
    });
  }
}

/** Returns the ancestors of `path`, up to and including the parent of `firstCreated`. */
function ancestorFolders(path: string, firstCreated: string): string[] {
  const topmostAncestor = dirname(resolve(firstCreated));
  const folders: string[] = [];
  let folder = resolve(path);
  while (folder !== topmostAncestor && folder !== dirname(folder)) {
    folder = dirname(folder);
    folders.push(folder);
  }
  return folders;
}

const ownerOnlyFolder = { mode: 0o700 } as const;

/**
 * Creates `folder` and its missing ancestors. Calls back with the topmost folder that it created,
 * or with undefined if all existed. Node's recursive `mkdir` is avoided because it loops forever if
 * a file system returns ENOENT although the parent exists, as `/proc` does.
 */
export function makeFolder(
  folder: string,
  done: (error: NodeJS.ErrnoException | null, firstCreated?: string) => void,
): void {
  fs.mkdir(folder, ownerOnlyFolder, (error) => {
    if (!error) return done(null, folder);
    // The path exists, which is an error only if it is not a folder.
    if (error.code === 'EEXIST')
      return fs.stat(folder, (failure, stats) =>
        done(failure ?? (stats.isDirectory() ? null : error)),
      );
    const parent = dirname(folder);
    if (error.code !== 'ENOENT' || parent === folder) return done(error);
    makeFolder(parent, (parentError, firstCreated) => {
      if (parentError) return done(parentError);
      fs.mkdir(folder, ownerOnlyFolder, (retryError) =>
        !retryError || retryError.code === 'EEXIST'
          ? done(null, firstCreated ?? folder)
          : done(retryError),
      );
    });
  });
}
