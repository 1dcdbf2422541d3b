/**
 * A snapshot that is being written: a growing file aside, put in place when it is whole. Whatever
 * goes wrong, nothing is left of it.
 */
import type { Done, GrowingFile } from '../disk.js';
import type { SnapshotWriter } from '../logStore.js';

/** Writes a snapshot to a temporary file and renames it on commit. Removes the file on failure. */
export class WalSnapshotWriter implements SnapshotWriter {
  /** Undefined once the file is committed or removed. */
  #file: GrowingFile | undefined;
  readonly #name: string;
  /** Called once, when the file is closed. */
  readonly #onClosed: (isCommitted: boolean) => void;
  /** Whether a file operation is in flight. */
  #isBusy = false;
  #isAbandoned = false;
  #closeCallbacks: (() => void)[] = [];

  /** `name` is the final name of the snapshot file. */
  constructor(file: GrowingFile, name: string, onClosed: (isCommitted: boolean) => void) {
    this.#file = file;
    this.#name = name;
    this.#onClosed = onClosed;
  }

  write(bytes: Uint8Array, done: Done): void {
    const file = this.#file;
    if (file === undefined || this.#isBusy) return done(this.#usageError());
    this.#isBusy = true;
    file.write(bytes, (error) => {
      this.#isBusy = false;
      if (error === undefined && !this.#isAbandoned) return done(undefined);
      this.#remove(file, () => done(error ?? this.#usageError()));
    });
  }

  commit(done: Done): void {
    const file = this.#file;
    if (file === undefined || this.#isBusy) return done(this.#usageError());
    this.#isBusy = true;
    // The rename is atomic, and cannot be abandoned once it has started.
    file.commit(this.#name, (error) => {
      this.#isBusy = false;
      this.#markClosed(error === undefined);
      done(error);
    });
  }

  abandon(): void {
    this.end(() => {});
  }

  /** Abandons the snapshot, and calls back once its file is closed. */
  end(done: () => void): void {
    const file = this.#file;
    if (file === undefined) return done();
    this.#closeCallbacks.push(done);
    if (this.#isAbandoned) return;
    this.#isAbandoned = true;
    if (!this.#isBusy) this.#remove(file, () => {});
  }

  #remove(file: GrowingFile, done: () => void): void {
    this.#isAbandoned = true;
    this.#isBusy = true;
    file.abandon(() => {
      this.#isBusy = false;
      this.#markClosed(false);
      done();
    });
  }

  #markClosed(isCommitted: boolean): void {
    this.#file = undefined;
    this.#onClosed(isCommitted);
    for (const done of this.#closeCallbacks.splice(0)) done();
  }

  #usageError(): Error {
    const reason = this.#isBusy ? 'calls must not overlap' : 'the snapshot writer is closed';
    return new Error(`${this.#name}: ${reason}`);
  }
}
