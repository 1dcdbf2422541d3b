/**
 * File I/O of `nodeDisk`: write-through segment files, append-only temporary files, random-access
 * reads and preallocation.
 *
 * With a write-through descriptor (`O_DSYNC`), a write and its sync take one round trip through the
 * thread pool. Median cost of writing 200 bytes to preallocated space:
 *
 * | method                              | latency     | CPU time   |
 * | ----------------------------------- | ----------- | ---------- |
 * | write, then fdatasync               | 139-185 us  | 93-134 us  |
 * | writeSync, then fdatasync           | 137-170 us  | 80-111 us  |
 * | write on an O_DSYNC descriptor      | 121-147 us  | 75-96 us   |
 *
 * writeSync with O_DSYNC takes 95 us, but a stalled disk would then block the event loop.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { DiskFile, Done, GrowingFile, HasTime, ReadableFile } from './disk.js';
import type { DirectWrites } from './nodeDirectWrites.js';
import { nodeDiskError } from './nodeDiskError.js';
import { trackWrite } from './nodeThreadPool.js';

/** Whether to write with O_DSYNC. Only on Linux does it flush the drive's cache like fdatasync. */
const usesWriteThrough = process.platform === 'linux';
/** Flags for opening the descriptor of a {@link NodeDiskFile}. */
export const writeThroughFlags =
  fs.constants.O_RDWR | (usesWriteThrough ? fs.constants.O_DSYNC : 0);

export class NodeDiskFile implements DiskFile {
  readonly name: string;
  readonly #folder: string;
  readonly #descriptor: number;
  readonly #directWrites: DirectWrites | undefined;
  readonly #onClose: (() => void) | undefined;

  constructor(
    folder: string,
    name: string,
    descriptor: number,
    directWrites?: DirectWrites,
    onClose?: () => void,
  ) {
    this.#onClose = onClose;
    this.#folder = folder;
    this.name = name;
    this.#descriptor = descriptor;
    this.#directWrites = directWrites;
  }

  write(offset: number, bytes: Uint8Array, done: Done): void {
    const onWritten: fs.NoParamCallback = trackWrite((error) =>
      done(this.#toDiskError(error, 'write')),
    );
    const writeBuffered = () => writeAll(this.#descriptor, offset, bytes, onWritten);
    if (this.#directWrites === undefined) writeBuffered();
    else this.#directWrites.write(offset, bytes, onWritten, writeBuffered);
  }

  sync(done: Done): void {
    if (usesWriteThrough) return done(undefined);
    const finish = trackWrite(done);
    fs.fdatasync(this.#descriptor, (error) => finish(this.#toDiskError(error, 'sync')));
  }

  close(done: Done): void {
    this.#onClose?.();
    const close = () =>
      fs.close(this.#descriptor, (error) => done(this.#toDiskError(error, 'close')));
    if (this.#directWrites === undefined) close();
    else this.#directWrites.close(close);
  }

  #toDiskError(error: NodeJS.ErrnoException | null, verb: string): Error | undefined {
    return error ? nodeDiskError(error, `${verb} ${this.name}`, this.#folder) : undefined;
  }
}

/** Writes all of `bytes`, continuing after short writes. */
export function writeAll(
  descriptor: number,
  offset: number,
  bytes: Uint8Array,
  done: fs.NoParamCallback,
): void {
  fs.write(descriptor, bytes, 0, bytes.length, offset, (error, bytesWritten) => {
    if (error || bytesWritten === bytes.length) done(error);
    else writeAll(descriptor, offset + bytesWritten, bytes.subarray(bytesWritten), done);
  });
}

const noBytes = new Uint8Array(0);
/** Maximum size of one read, because a single `fs.read` is limited to less than 2 GiB. */
const readBytesMax = 1024 ** 3;
const noReadableFile = undefined as unknown as ReadableFile;

type ToDiskError = (error: NodeJS.ErrnoException) => Error;

export function openToRead(folder: string, name: string, done: Done<ReadableFile>): void {
  const toDiskError: ToDiskError = (error) => nodeDiskError(error, `read ${name}`, folder);
  fs.open(join(folder, name), 'r', (openError, descriptor) => {
    if (openError) return done(toDiskError(openError), noReadableFile);
    fs.fstat(descriptor, (error, stats) => {
      if (!error) done(undefined, new NodeReadableFile(descriptor, stats.size, toDiskError));
      else fs.close(descriptor, () => done(toDiskError(error), noReadableFile));
    });
  });
}

class NodeReadableFile implements ReadableFile {
  readonly length: number;
  readonly #descriptor: number;
  readonly #toDiskError: ToDiskError;

  constructor(descriptor: number, length: number, toDiskError: ToDiskError) {
    this.#descriptor = descriptor;
    this.length = length;
    this.#toDiskError = toDiskError;
  }

  read(offset: number, length: number, done: Done<Uint8Array>): void {
    const readLength = Math.max(0, Math.min(length, this.length - offset));
    if (readLength === 0) return done(undefined, noBytes);
    this.#readUntilFull(new Uint8Array(readLength), 0, offset, done);
  }

  close(done: () => void): void {
    fs.close(this.#descriptor, () => done());
  }

  /** Reads until `bytes` is full. Stops early if the file has been truncated. */
  #readUntilFull(
    bytes: Uint8Array,
    filledBytes: number,
    offset: number,
    done: Done<Uint8Array>,
  ): void {
    const remainingBytes = bytes.length - filledBytes;
    const chunkBytes = Math.min(remainingBytes, readBytesMax);
    fs.read(this.#descriptor, bytes, filledBytes, chunkBytes, offset, (error, bytesRead) => {
      if (error) done(this.#toDiskError(error), noBytes);
      else if (bytesRead === remainingBytes) done(undefined, bytes);
      else if (bytesRead === 0) done(undefined, bytes.subarray(0, filledBytes));
      else this.#readUntilFull(bytes, filledBytes + bytesRead, offset + bytesRead, done);
    });
  }
}

const largeZeroChunk = new Uint8Array(1024 * 1024);
const smallZeroChunk = largeZeroChunk.subarray(0, 256 * 1024);
const throttlePauseMs = 10;

/**
 * Preallocates a new file by writing zeros. Merely reserving the space would add a metadata update
 * to the first sync of each block.
 *
 * Log writes have to wait for earlier disk writes, so each chunk is synced immediately. All servers
 * preallocate at the same log position, so a long wait would delay the whole quorum. For that
 * reason, chunks are small and separated by pauses as long as `hasTime` returns true.
 */
export function fillWithZeros(
  descriptor: number,
  size: number,
  hasTime: HasTime | undefined,
  done: fs.NoParamCallback,
): void {
  const write = (offset: number, chunk: Uint8Array): void =>
    writeAll(descriptor, offset, chunk.subarray(0, size - offset), (writeError) => {
      if (writeError) return done(writeError);
      fs.fdatasync(descriptor, (syncError) => {
        if (!syncError) fillFrom(offset + chunk.length);
        else done(syncError);
      });
    });
  const fillFrom = (offset: number): void => {
    if (offset >= size) done(null);
    else if (hasTime?.(offset) === true) setTimeout(write, throttlePauseMs, offset, smallZeroChunk);
    else write(offset, largeZeroChunk);
  };
  fillFrom(0);
}

/** A `GrowingFile` is synced after this many bytes, since a large sync would delay log writes. */
const unsyncedBytesMax = 1024 * 1024;

export class NodeGrowingFile implements GrowingFile {
  readonly #folder: string;
  readonly #name: string;
  readonly #descriptor: number;
  /** Syncs the folder, which makes a rename durable. */
  readonly #syncFolder: (done: Done) => void;
  #length = 0;
  #unsyncedBytes = 0;

  constructor(folder: string, name: string, descriptor: number, syncFolder: (done: Done) => void) {
    this.#folder = folder;
    this.#name = name;
    this.#descriptor = descriptor;
    this.#syncFolder = syncFolder;
  }

  write(bytes: Uint8Array, onWritten: Done): void {
    const done = trackWrite(onWritten);
    writeAll(this.#descriptor, this.#length, bytes, (error) => {
      if (error) return done(this.#toDiskError(error, this.#name));
      this.#length += bytes.length;
      this.#unsyncedBytes += bytes.length;
      if (this.#unsyncedBytes < unsyncedBytesMax) return done(undefined);
      this.#unsyncedBytes = 0;
      fs.fdatasync(this.#descriptor, (failure) =>
        done(failure ? this.#toDiskError(failure, this.#name) : undefined),
      );
    });
  }

  commit(name: string, onCommitted: Done): void {
    const done = trackWrite(onCommitted);
    const fail = (error: NodeJS.ErrnoException): void =>
      fs.unlink(this.#path(this.#name), () => done(this.#toDiskError(error, name)));
    fs.fsync(this.#descriptor, (syncError) => {
      fs.close(this.#descriptor, (closeError) => {
        const error = syncError ?? closeError;
        if (error) return fail(error);
        fs.rename(this.#path(this.#name), this.#path(name), (failure) => {
          if (!failure) this.#syncFolder(done);
          else fail(failure);
        });
      });
    });
  }

  abandon(done: () => void): void {
    fs.close(this.#descriptor, () => fs.unlink(this.#path(this.#name), () => done()));
  }

  #path(name: string): string {
    return join(this.#folder, name);
  }

  #toDiskError(error: NodeJS.ErrnoException, name: string): Error {
    return nodeDiskError(error, `write ${name}`, this.#folder);
  }
}
