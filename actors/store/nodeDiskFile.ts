/**
 * A file of the machine that is written at given places, and whose writes go through to the disk.
 *
 * A write and its sync are one round trip through the thread pool, where the platform has
 * descriptors that write through (`O_DSYNC`). For 200 bytes on preallocated space, median latency
 * and processor time an operation:
 *
 * | how                                 | latency     | processor  |
 * | ----------------------------------- | ----------- | ---------- |
 * | write, then fdatasync               | 139-185 us  | 93-134 us  |
 * | writeSync, then fdatasync           | 137-170 us  | 80-111 us  |
 * | write on an O_DSYNC descriptor      | 121-147 us  | 75-96 us   |
 *
 * (writeSync on such a descriptor takes 95 us, but a disk that stalls would stall the whole
 * server.)
 */
import * as fs from 'node:fs';
import type { DiskFile, Done } from './disk.js';
import type { DirectWrites } from './nodeDirectWrites.js';
import { nodeDiskError } from './nodeDiskError.js';

/**
 * Elsewhere O_DSYNC does not reach through the cache of the disk itself, while fdatasync as Node
 * calls it does.
 */
const writesThrough = process.platform === 'linux';
/** How a file is opened whose descriptor a {@link NodeDiskFile} gets. */
export const writeThroughFlags = fs.constants.O_RDWR | (writesThrough ? fs.constants.O_DSYNC : 0);

export class NodeDiskFile implements DiskFile {
  readonly name: string;
  readonly #place: string;
  readonly #descriptor: number;
  readonly #direct: DirectWrites | undefined;

  constructor(place: string, name: string, descriptor: number, direct?: DirectWrites) {
    this.#place = place;
    this.name = name;
    this.#descriptor = descriptor;
    this.#direct = direct;
  }

  write(offset: number, bytes: Uint8Array, done: Done): void {
    const answer: fs.NoParamCallback = (error) => done(this.#explain(error, 'write'));
    const throughCache = () => writeAll(this.#descriptor, offset, bytes, answer);
    if (this.#direct === undefined) throughCache();
    else this.#direct.write(offset, bytes, answer, throughCache);
  }

  sync(done: Done): void {
    if (writesThrough) done(undefined);
    else fs.fdatasync(this.#descriptor, (error) => done(this.#explain(error, 'sync')));
  }

  close(done: Done): void {
    const close = () => fs.close(this.#descriptor, (error) => done(this.#explain(error, 'close')));
    if (this.#direct === undefined) close();
    else this.#direct.close(close);
  }

  #explain(error: NodeJS.ErrnoException | null, verb: string): Error | undefined {
    return error === null ? undefined : nodeDiskError(error, `${verb} ${this.name}`, this.#place);
  }
}

/** The system may write less than it was given; what is left goes after it. */
export function writeAll(
  descriptor: number,
  offset: number,
  bytes: Uint8Array,
  done: fs.NoParamCallback,
): void {
  fs.write(descriptor, bytes, 0, bytes.length, offset, (error, written) => {
    if (error !== null || written === bytes.length) done(error);
    else writeAll(descriptor, offset + written, bytes.subarray(written), done);
  });
}
