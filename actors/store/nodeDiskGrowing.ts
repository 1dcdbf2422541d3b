/** A file of the machine that is written aside, and put in place when it is whole. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Done, GrowingFile } from './disk.js';
import { nodeDiskError } from './nodeDiskError.js';
import { writeAll } from './nodeDiskFile.js';

/**
 * A growing file is synced after this many bytes. Syncs are kept small because they delay writes to
 * the log.
 */
const unsyncedBytesMax = 1024 * 1024;

export interface GrowingFileOptions {
  readonly folder: string;
  readonly name: string;
  readonly descriptor: number;
  /** Syncs the folder, which makes a rename durable. */
  readonly syncFolder: (done: (error: Error | undefined) => void) => void;
}

export class NodeGrowingFile implements GrowingFile {
  readonly #folder: string;
  readonly #name: string;
  readonly #descriptor: number;
  readonly #syncFolder: GrowingFileOptions['syncFolder'];
  #length = 0;
  #unsyncedBytes = 0;

  constructor({ folder, name, descriptor, syncFolder }: GrowingFileOptions) {
    this.#folder = folder;
    this.#name = name;
    this.#descriptor = descriptor;
    this.#syncFolder = syncFolder;
  }

  write(bytes: Uint8Array, done: Done): void {
    writeAll(this.#descriptor, this.#length, bytes, (error) => {
      if (error !== null) return done(this.#toDiskError(error, this.#name));
      this.#length += bytes.length;
      this.#unsyncedBytes += bytes.length;
      if (this.#unsyncedBytes < unsyncedBytesMax) return done(undefined);
      this.#unsyncedBytes = 0;
      fs.fdatasync(this.#descriptor, (failure) =>
        done(failure === null ? undefined : this.#toDiskError(failure, this.#name)),
      );
    });
  }

  commit(name: string, done: Done): void {
    const fail = (error: NodeJS.ErrnoException): void =>
      fs.unlink(this.#path(this.#name), () => done(this.#toDiskError(error, name)));
    fs.fsync(this.#descriptor, (syncError) => {
      fs.close(this.#descriptor, (closeError) => {
        const error = syncError ?? closeError ?? null;
        if (error !== null) return fail(error);
        fs.rename(this.#path(this.#name), this.#path(name), (failure) => {
          if (failure === null) this.#syncFolder(done);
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
