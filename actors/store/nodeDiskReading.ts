/** A file of the machine that is read in parts. */
import * as fs from 'node:fs';
import type { Done, ReadableFile } from './disk.js';
import { nodeDiskError } from './nodeDiskError.js';

const noBytes = new Uint8Array(0);
/** A single `fs.read` is limited to less than 2 GiB. */
const readBytesMax = 1024 ** 3;
const noReadableFile = undefined as unknown as ReadableFile;

/** Opens the file at `path` for reading. `folder` and `name` are used in error messages. */
export function openToRead(
  path: string,
  folder: string,
  name: string,
  done: Done<ReadableFile>,
): void {
  const toDiskError = (error: NodeJS.ErrnoException): Error =>
    nodeDiskError(error, `read ${name}`, folder);
  fs.open(path, 'r', (openError, descriptor) => {
    if (openError !== null) return done(toDiskError(openError), noReadableFile);
    fs.fstat(descriptor, (error, stats) => {
      if (error === null)
        done(undefined, new NodeReadableFile(descriptor, stats.size, toDiskError));
      else fs.close(descriptor, () => done(toDiskError(error), noReadableFile));
    });
  });
}

class NodeReadableFile implements ReadableFile {
  readonly length: number;
  readonly #descriptor: number;
  readonly #toDiskError: (error: NodeJS.ErrnoException) => Error;

  constructor(
    descriptor: number,
    length: number,
    toDiskError: (error: NodeJS.ErrnoException) => Error,
  ) {
    this.#descriptor = descriptor;
    this.length = length;
    this.#toDiskError = toDiskError;
  }

  read(offset: number, length: number, done: Done<Uint8Array>): void {
    const readLength = Math.max(0, Math.min(length, this.length - offset));
    if (readLength === 0) return done(undefined, noBytes);
    this.#fill(new Uint8Array(readLength), 0, offset, done);
  }

  close(done: () => void): void {
    fs.close(this.#descriptor, () => done());
  }

  /**
   * Fills `bytes`, continuing after short reads. A read of 0 bytes means the file was truncated.
   */
  #fill(bytes: Uint8Array, filledBytes: number, offset: number, done: Done<Uint8Array>): void {
    const remainingBytes = bytes.length - filledBytes;
    const chunkBytes = Math.min(remainingBytes, readBytesMax);
    fs.read(this.#descriptor, bytes, filledBytes, chunkBytes, offset, (error, bytesRead) => {
      if (error !== null) done(this.#toDiskError(error), noBytes);
      else if (bytesRead === remainingBytes) done(undefined, bytes);
      else if (bytesRead === 0) done(undefined, bytes.subarray(0, filledBytes));
      else this.#fill(bytes, filledBytes + bytesRead, offset + bytesRead, done);
    });
  }
}
