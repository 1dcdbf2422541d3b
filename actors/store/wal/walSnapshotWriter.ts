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
  readonly #ended: (isInPlace: boolean) => void;
  /** Whether a file operation is in flight. */
  #isBusy = false;
  #isAbandoned = false;
  #whenGone: (() => void)[] = [];

  /** `name` is the final name of the snapshot file. */
  constructor(file: GrowingFile, name: string, ended: (isInPlace: boolean) => void) {
    this.#file = file;
    this.#name = name;
    this.#ended = ended;
  }

  write(bytes: Uint8Array, done: Done): void {
    const file = this.#file;
    if (file === undefined || this.#isBusy) return done(this.#refusal());
    this.#isBusy = true;
    file.write(bytes, (error) => {
      this.#isBusy = false;
      if (error === undefined && !this.#isAbandoned) return done(undefined);
      this.#remove(file, () => done(error ?? this.#refusal()));
    });
  }

  commit(done: Done): void {
    const file = this.#file;
    if (file === undefined || this.#isBusy) return done(this.#refusal());
    this.#isBusy = true;
    // The rename is atomic, and cannot be abandoned once it has started.
    file.commit(this.#name, (error) => {
      this.#isBusy = false;
      this.#gone(error === undefined);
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
    this.#whenGone.push(done);
    if (this.#isAbandoned) return;
    this.#isAbandoned = true;
    if (!this.#isBusy) this.#remove(file, () => {});
  }

  #remove(file: GrowingFile, done: () => void): void {
    this.#isAbandoned = true;
    this.#isBusy = true;
    file.abandon(() => {
      this.#isBusy = false;
      this.#gone(false);
      done();
    });
  }

  #gone(isInPlace: boolean): void {
    this.#file = undefined;
    this.#ended(isInPlace);
    for (const done of this.#whenGone.splice(0)) done();
  }

  #refusal(): Error {
    const why = this.#isBusy ? 'calls must not overlap' : 'the snapshot writer is closed';
    return new Error(`${this.#name}: ${why}`);
  }
}
