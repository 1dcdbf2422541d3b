/** A file of the machine that is read in parts. */
import * as fs from 'node:fs';
import type { Done, ReadableFile } from './disk.js';
import { nodeDiskError } from './nodeDiskError.js';

const noBytes = new Uint8Array(0);
/** A single `fs.read` is limited to less than 2 GiB. */
const pieceBytesMax = 1024 ** 3;
const noReadable = undefined as unknown as ReadableFile;

/** Opens the file at `path` for reading. `folder` and `name` are used in error messages. */
export function openToRead(
  path: string,
  place: string,
  name: string,
  done: Done<ReadableFile>,
): void {
  const explain = (error: NodeJS.ErrnoException): Error =>
    nodeDiskError(error, `read ${name}`, place);
  fs.open(path, 'r', (unopened, descriptor) => {
    if (unopened !== null) return done(explain(unopened), noReadable);
    fs.fstat(descriptor, (error, stats) => {
      if (error === null) done(undefined, new NodeReadableFile(descriptor, stats.size, explain));
      else fs.close(descriptor, () => done(explain(error), noReadable));
    });
  });
}

class NodeReadableFile implements ReadableFile {
  readonly length: number;
  readonly #descriptor: number;
  readonly #explain: (error: NodeJS.ErrnoException) => Error;

  constructor(
    descriptor: number,
    length: number,
    explain: (error: NodeJS.ErrnoException) => Error,
  ) {
    this.#descriptor = descriptor;
    this.length = length;
    this.#explain = explain;
  }

  read(offset: number, length: number, done: Done<Uint8Array>): void {
    const wanted = Math.max(0, Math.min(length, this.length - offset));
    if (wanted === 0) return done(undefined, noBytes);
    this.#fill(new Uint8Array(wanted), 0, offset, done);
  }

  close(done: () => void): void {
    fs.close(this.#descriptor, () => done());
  }

  /**
   * Fills `bytes`, continuing after short reads. A read of 0 bytes means the file was truncated.
   */
  #fill(bytes: Uint8Array, from: number, offset: number, done: Done<Uint8Array>): void {
    const left = bytes.length - from;
    const piece = Math.min(left, pieceBytesMax);
    fs.read(this.#descriptor, bytes, from, piece, offset, (error, count) => {
      if (error !== null) done(this.#explain(error), noBytes);
      else if (count === left) done(undefined, bytes);
      else if (count === 0) done(undefined, bytes.subarray(0, from));
      else this.#fill(bytes, from + count, offset + count, done);
    });
  }
}
