/**
 * An in-memory log store for tests, examples and measuring the cost of durability.
 *
 * The data survives `close`, so a test can restart a server by reopening the same object.
 */

import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import { type LogBase, logStart } from '../../machines/state/log.js';
import { concatChunks } from '../wire/bytes.js';
import type { Done } from './disk.js';
import type {
  Identity,
  LogStore,
  PurgeProgress,
  Recovered,
  SnapshotReader,
  SnapshotWriter,
  StoreListener,
  Write,
} from './logStore.js';

/** Options of {@link memoryStore}. */
export interface MemoryStoreOptions {
  /**
   * Schedules `run` to be called after the current call has returned. Used for `persisted`
   * notifications and for the callbacks of `close` and all snapshot operations.
   */
  readonly defer: (run: () => void) => void;
}

const knownMemoryStoreOptions: KnownOptions<MemoryStoreOptions> = { defer: true };

/** Creates an in-memory log store. Its data lasts as long as the object, even across `close`. */
export function memoryStore(options: MemoryStoreOptions): LogStore {
  // A clock can serve as the options, since it has `defer`.
  if (!('monotonicMs' in Object(options)))
    assertKnownOptions('memoryStore', options, knownMemoryStoreOptions);
  if (typeof options?.defer !== 'function')
    throw new TypeError('memoryStore needs the option defer, such as { defer: setImmediate }');
  return new MemoryStore(options.defer);
}

interface Snapshot {
  readonly base: LogBase;
  readonly bytes: Uint8Array;
}

const noReader = undefined as unknown as SnapshotReader;

class MemoryStore implements LogStore {
  readonly #defer: (run: () => void) => void;
  #identity: Identity | undefined;
  #currentTerm = 0;
  #votedFor: ServerId | undefined;
  /** The entry just before `#entries`. */
  #base = logStart;
  #entries: Entry[] = [];
  /** Committed snapshots, newest first. */
  #committedSnapshots: Snapshot[] = [];
  readonly #knownStores = new Map<ServerId, string>();
  #listener: StoreListener | undefined;
  #lastWriteNumber = 0;
  #lastReportedNumber = 0;
  /** Whether a `persisted` notification is scheduled. Writes made in the meantime share it. */
  #isReportScheduled = false;
  #isClosed = false;

  constructor(defer: (run: () => void) => void) {
    this.#defer = defer;
  }

  open(done: (error: Error | undefined, recovered: Recovered) => void): void {
    this.#isClosed = false;
    this.#lastWriteNumber = 0;
    this.#lastReportedNumber = 0;
    this.#reconcileWithSnapshot();
    done(undefined, {
      identity: this.#identity,
      currentTerm: this.#currentTerm,
      votedFor: this.#votedFor,
      snapshot: this.#newestSnapshot,
      base: this.#base,
      entries: this.#entries.slice(),
      knownStores: Object.fromEntries(this.#knownStores),
    });
  }

  found(identity: Identity, currentTerm: number, entries: readonly Entry[], done: Done): void {
    if (this.#identity !== undefined)
      return done(new Error('this memory store is already bootstrapped'));
    this.#identity = identity;
    this.#currentTerm = currentTerm;
    this.#putEntries(entries);
    done(undefined);
  }

  listen(listener: StoreListener): void {
    this.#listener = listener;
  }

  append(write: Write): void {
    if (this.#isClosed) return;
    if (write.isVote) {
      this.#currentTerm = write.currentTerm;
      this.#votedFor = write.votedFor;
    }
    if (write.base !== undefined) this.#resetLog(write.base);
    this.#putEntries(write.entries);
    this.#lastWriteNumber = write.number;
    if (this.#isReportScheduled) return;
    this.#isReportScheduled = true;
    this.#defer(() => {
      this.#isReportScheduled = false;
      this.#reportPersisted();
    });
  }

  remember(serverId: ServerId, storeId: string): void {
    if (!this.#isClosed) this.#knownStores.set(serverId, storeId);
  }

  createSnapshot(base: LogBase, done: Done<SnapshotWriter>): void {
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
          () => this.#addSnapshot({ base, bytes: concatChunks(chunks) }),
        ),
      abandon: () => {
        isOpen = false;
      },
    };
    this.#defer(() => done(undefined, writer));
  }

  openSnapshot({ index, term }: LogBase, done: Done<SnapshotReader>): void {
    this.#defer(() => {
      const isRequested = ({ base }: Snapshot): boolean =>
        base.index === index && base.term === term;
      const bytes = this.#committedSnapshots.find(isRequested)?.bytes;
      if (bytes !== undefined) return done(undefined, this.#createReader(bytes));
      done(new Error(`there is no snapshot up to entry ${index} of term ${term}`), noReader);
    });
  }

  compact(index: number): void {
    const lastDroppableIndex = Math.min(index, this.#newestSnapshot?.index ?? 0);
    const lastDroppedEntry = this.#entries
      .splice(0, Math.max(0, lastDroppableIndex - this.#base.index))
      .at(-1);
    if (lastDroppedEntry !== undefined) {
      const { index, term, stampMs } = lastDroppedEntry;
      this.#base = { index, term, stampMs };
    }
    this.#committedSnapshots = this.#committedSnapshots.slice(0, 1);
  }

  purge(index: number): () => PurgeProgress {
    return () => {
      this.compact(index);
      return { neededIndex: index, isDone: this.#base.index >= index };
    };
  }

  findRoom(): void {
    this.#defer(() => this.#listener?.room(true));
  }

  close(done: () => void): void {
    this.#isClosed = true;
    this.#defer(() => {
      this.#reportPersisted();
      done();
    });
  }

  get #newestSnapshot(): LogBase | undefined {
    return this.#committedSnapshots[0]?.base;
  }

  #createReader(bytes: Uint8Array): SnapshotReader {
    return {
      length: bytes.length,
      read: (offset, length, done) =>
        this.#defer(() => done(undefined, bytes.slice(offset, offset + length))),
      close: () => {},
    };
  }

  #addSnapshot(snapshot: Snapshot): void {
    const { index, term } = snapshot.base;
    const otherSnapshots = this.#committedSnapshots.filter(
      ({ base }) => base.index !== index || base.term !== term,
    );
    this.#committedSnapshots = [...otherSnapshots, snapshot].sort(
      (a, b) => b.base.index - a.base.index,
    );
  }

  #reportPersisted(): void {
    if (this.#lastReportedNumber === this.#lastWriteNumber) return;
    this.#lastReportedNumber = this.#lastWriteNumber;
    this.#listener?.persisted(this.#lastReportedNumber);
  }

  #putEntries(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    this.#entries.length = first.index - 1 - this.#base.index;
    for (const entry of entries) this.#entries.push(entry);
  }

  /** Resets the log if it lacks the newest snapshot's last entry (Figure 13, steps 6 and 7). */
  #reconcileWithSnapshot(): void {
    const newest = this.#newestSnapshot;
    if (newest === undefined) return;
    const { index, term } = newest;
    const isBase = this.#base.index === index && this.#base.term === term;
    if (!isBase && this.#entries[index - this.#base.index - 1]?.term !== term)
      this.#resetLog(newest);
    if (term > this.#currentTerm) [this.#currentTerm, this.#votedFor] = [term, undefined];
  }

  #resetLog(base: LogBase): void {
    this.#base = base;
    this.#entries = [];
  }
}
