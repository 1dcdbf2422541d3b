/** The snapshots of a memory store, written and read as those on a disk are. */
import type { LogBase } from '../../machines/log.js';
import type { Done } from './disk.js';
import type { SnapshotReader, SnapshotWriter } from './logStore.js';

interface Snapshot {
  readonly base: LogBase;
  readonly bytes: Uint8Array;
}

const noReader = undefined as unknown as SnapshotReader;

export class MemoryStoreSnapshots {
  readonly #defer: (run: () => void) => void;
  /** Committed snapshots, newest first. */
  #committed: Snapshot[] = [];

  /** All callbacks are scheduled through `defer`. */
  constructor(defer: (run: () => void) => void) {
    this.#defer = defer;
  }

  get newest(): LogBase | undefined {
    return this.#committed[0]?.base;
  }

  /** Deletes all snapshots but the newest. */
  dropOlder(): void {
    this.#committed.length = Math.min(1, this.#committed.length);
  }

  create(base: LogBase, done: Done<SnapshotWriter>): void {
    const chunks: Uint8Array[] = [];
    let isOpen = true;
    const deferIfOpen = (done: Done, run: () => void): void =>
      this.#defer(() => {
        if (isOpen) run();
        done(isOpen ? undefined : new Error('this snapshot writer is closed'));
      });
    const writer: SnapshotWriter = {
      write: (bytes, onWritten) => deferIfOpen(onWritten, () => chunks.push(bytes.slice())),
      commit: (onCommitted) =>
        deferIfOpen(
          (error) => {
            isOpen = false;
            onCommitted(error);
          },
          () => this.#add({ base, bytes: concatChunks(chunks) }),
        ),
      abandon: () => {
        isOpen = false;
      },
    };
    this.#defer(() => done(undefined, writer));
  }

  open({ index, term }: LogBase, done: Done<SnapshotReader>): void {
    this.#defer(() => {
      const isWanted = ({ base }: Snapshot): boolean => base.index === index && base.term === term;
      const bytes = this.#committed.find(isWanted)?.bytes;
      if (bytes !== undefined) return done(undefined, this.#createReader(bytes));
      done(new Error(`there is no snapshot up to entry ${index} of term ${term}`), noReader);
    });
  }

  #createReader(bytes: Uint8Array): SnapshotReader {
    return {
      length: bytes.length,
      read: (offset, length, done) =>
        this.#defer(() => done(undefined, bytes.slice(offset, offset + length))),
      close: () => {},
    };
  }

  #add(snapshot: Snapshot): void {
    const { index, term } = snapshot.base;
    const others = this.#committed.filter(({ base }) => base.index !== index || base.term !== term);
    this.#committed = [...others, snapshot].sort((a, b) => b.base.index - a.base.index);
  }
}

function concatChunks(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.length;
  }
  return bytes;
}
