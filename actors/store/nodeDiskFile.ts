/**
 * The writable files of `nodeDisk`: write-through segment files and append-only temporary files.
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
import type { DiskFile, Done } from './disk.js';
import type { DirectWrites } from './nodeDirectWrites.js';
import { nodeDiskError } from './nodeDiskError.js';

/** On other platforms O_DSYNC does not flush the drive's own cache, but Node's fdatasync does. */
const writesThrough = process.platform === 'linux';
/** Flags for opening the descriptor of a {@link NodeDiskFile}. */
export const writeThroughFlags = fs.constants.O_RDWR | (writesThrough ? fs.constants.O_DSYNC : 0);

export class NodeDiskFile implements DiskFile {
  readonly name: string;
  readonly #folder: string;
  readonly #descriptor: number;
  readonly #directWrites: DirectWrites | undefined;

  constructor(folder: string, name: string, descriptor: number, directWrites?: DirectWrites) {
    this.#folder = folder;
    this.name = name;
    this.#descriptor = descriptor;
    this.#directWrites = directWrites;
  }

  write(offset: number, bytes: Uint8Array, done: Done): void {
    const onWritten: fs.NoParamCallback = (error) => done(this.#toDiskError(error, 'write'));
    const writeBuffered = () => writeAll(this.#descriptor, offset, bytes, onWritten);
    if (this.#directWrites === undefined) writeBuffered();
    else this.#directWrites.write(offset, bytes, onWritten, writeBuffered);
  }

  sync(done: Done): void {
    if (writesThrough) done(undefined);
    else fs.fdatasync(this.#descriptor, (error) => done(this.#toDiskError(error, 'sync')));
  }

  close(done: Done): void {
    const close = () =>
      fs.close(this.#descriptor, (error) => done(this.#toDiskError(error, 'close')));
    if (this.#directWrites === undefined) close();
    else this.#directWrites.close(close);
  }

  #toDiskError(error: NodeJS.ErrnoException | null, verb: string): Error | undefined {
    return error === null ? undefined : nodeDiskError(error, `${verb} ${this.name}`, this.#folder);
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
    if (error !== null || bytesWritten === bytes.length) done(error);
    else writeAll(descriptor, offset + bytesWritten, bytes.subarray(bytesWritten), done);
  });
}
