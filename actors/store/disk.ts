/**
 * The disk port: a flat folder of files. Operations complete through callbacks, so that the
 * simulator controls their timing. Errors are passed to the callback with their platform `code`,
 * never thrown.
 */
import type { ProgressNote } from './progressNote.js';

/** Called exactly once, synchronously or later. If `error` is set, ignore `result`. */
export type Done<T = void> = (error: Error | undefined, result: T) => void;

/** Releases the folder lock. Idempotent. */
export type Release = (done: () => void) => void;

/** A {@link Disk} file that is open for random-access writes. Calls must not overlap. */
export interface DiskFile {
  /** The name with which the file was created or opened. */
  readonly name: string;
  /**
   * Writes all of `bytes` at the byte `offset`, extending the file if necessary. The data is
   * visible to readers once `done` is called, and durable once a later `sync` completes. The caller
   * must not modify `bytes` until `done` is called.
   */
  write(offset: number, bytes: Uint8Array, done: Done): void;
  /** Makes all previously completed writes durable (fsync). */
  sync(done: Done): void;
  /** Closes the file without syncing it. */
  close(done: Done): void;
}

/** An append-only temporary file, renamed atomically when complete. Calls must not overlap. */
export interface GrowingFile {
  /** Appends all of `bytes`. The caller must not modify them until `done` is called. */
  write(bytes: Uint8Array, done: Done): void;
  /**
   * Syncs the file, renames it to `name` (replacing any existing file) and syncs the folder. Even
   * on failure, the file is closed and its temporary name is removed.
   */
  commit(name: string, done: Done): void;
  /** Closes and removes the file, ignoring errors. Opening the store removes any leftover. */
  abandon(done: () => void): void;
}

/** A file that is open for random-access reads. Stays readable if it is removed or replaced. */
export interface ReadableFile {
  /** File size in bytes at the time of opening. */
  readonly length: number;
  /** Reads `length` bytes at `offset` (fewer at the file's end). The caller owns the result. */
  read(offset: number, length: number, done: Done<Uint8Array>): void;
  /** Closes the file. */
  close(done: () => void): void;
}

/** Whether the zero-filling of a new file may pause, now that `allocatedBytes` are filled. */
export type HasTime = (allocatedBytes: number) => boolean;

/**
 * A flat folder of files, in which `walStore` keeps a log. File names consist of letters, digits,
 * `-` and `.`, and are at most 100 characters long.
 *
 * An error has a one-line message and the platform's `code`: `ENOENT` for a missing file, `EEXIST`
 * for an existing one, and `ENOSPC`, `EDQUOT`, `EFBIG`, `EMFILE` or `ENFILE` for exhausted
 * resources. The store can wait and retry when resources are exhausted; any other error stops it
 * permanently.
 *
 * Test an implementation with `diskContract` from `raftchart/testing`.
 */
export interface Disk {
  /** Location of the folder, for error messages: a path or a descriptive name. */
  readonly place: string;
  /**
   * Creates the folder if necessary, locks it, and calls back with the function that unlocks it.
   * Only the lock holder may write to the folder. Fails with {@link StoreLocked} if any process
   * holds the lock. The lock is released when the process exits, even by a crash.
   */
  prepare(done: Done<Release>): void;
  /** Lists the file names, sorted. */
  list(done: Done<readonly string[]>): void;
  /** Reads a whole file. The caller owns the result. */
  read(name: string, done: Done<Uint8Array>): void;
  /** Opens an existing file for random-access reads. */
  openToRead(name: string, done: Done<ReadableFile>): void;
  /** Opens an existing file for writing. */
  open(name: string, done: Done<DiskFile>): void;
  /**
   * Creates a new file, preallocates `size` zero bytes, syncs the file and the folder, and opens
   * the file for writing. While `hasTime` returns true, preallocation may pause so that it does not
   * delay other writes.
   */
  create(name: string, size: number, done: Done<DiskFile>, hasTime?: HasTime): void;
  /** Creates a new, empty temporary file for appending. A crash may leave the file behind. */
  grow(name: string, done: Done<GrowingFile>): void;
  /**
   * Atomically creates or replaces a small file: writes a temporary file, syncs it, renames it and
   * syncs the folder. The caller must not modify `bytes` until `done` is called.
   */
  replace(name: string, bytes: Uint8Array, done: Done): void;
  /** Removes a file durably, by also syncing the folder. */
  remove(name: string, done: Done): void;
  /** Whether writes are waiting because other work in this process occupies the I/O threads. */
  isThreadPoolBusy?(): boolean;
  /** Reports the free space of the folder's file system, or undefined if it is unknown. */
  space?(done: (space: DiskSpace | undefined) => void): void;
  /** Reports that an open file has left the folder. Returns a function that ends the watch. */
  whenLost?(onLost: (error: Error) => void): () => void;
  /** Without a note, a server cannot report the entry in which it died. */
  readonly progressNote?: ProgressNote | undefined;
}

export interface DiskSpace {
  /** The bytes that an unprivileged process can still write. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** The error with which `Disk.prepare` fails when another store holds, or may hold, the lock. */
export class StoreLocked extends Error {
  readonly code = 'RAFT_STORE_LOCKED';
  /** `place` is the location of the folder, as in {@link Disk.place}. */
  constructor(
    place: string,
    message: string = `a server is running on ${place} already; ` +
      'stop that one first, or choose another folder with --data',
  ) {
    super(message);
    this.name = 'StoreLocked';
  }
}

/** Error codes for exhausted resources, which may become available again. */
const outOfSpaceCodes: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'EFBIG', 'EMFILE', 'ENFILE'];

/** Whether an operation failed for lack of disk space or file descriptors. */
export function isOutOfSpace(error: Error): boolean {
  return outOfSpaceCodes.includes((error as { code?: unknown }).code);
}
