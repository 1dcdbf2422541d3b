/** A spy that wraps a log store: it records calls and injects failures. */
import type {
  LogStore,
  SnapshotReader,
  SnapshotWriter,
  StoreListener,
  Write,
} from '../../actors/store/logStore.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';

/** The calls that a test can make fail. */
export type FailingCall = 'createSnapshot' | 'write' | 'commit' | 'openSnapshot' | 'read';

/** The result that a failed snapshot call passes to its callback. */
const noResult = undefined as never;

export class WatchedStore implements LogStore {
  readonly writes: Write[] = [];
  /** The arguments of each `remember` call: server id and store id. */
  readonly remembered: [ServerId, string][] = [];
  /** The index of each `compact` call. */
  readonly compacted: number[] = [];
  /** Number of snapshot chunks written. */
  chunkCount = 0;
  /** Number of snapshot readers and writers that are open. */
  openSnapshots = 0;
  /** Number of checks for free disk space. */
  freeSpaceChecks = 0;
  closed = 0;
  /** Calls in this set fail with an error that names them. */
  readonly failing = new Set<FailingCall>();
  /** While writes hang, the number of the last unreported durable write. Otherwise undefined. */
  #unreportedWrite: number | undefined;
  #listener: StoreListener | undefined;
  readonly #store: LogStore;

  constructor(store: LogStore) {
    this.#store = store;
  }

  open: LogStore['open'] = (done) => this.#store.open(done);
  found: LogStore['found'] = (...args) => this.#store.found(...args);
  remember: LogStore['remember'] = (...args) => {
    this.remembered.push(args);
    this.#store.remember(...args);
  };

  listen(listener: StoreListener): void {
    this.#listener = listener;
    this.#store.listen({
      persisted: (number) => {
        if (this.#unreportedWrite === undefined) listener.persisted(number);
        else this.#unreportedWrite = number;
      },
      failed: (error) => listener.failed(error),
      room: (hasRoom) => listener.room(hasRoom),
    });
  }

  append(write: Write): void {
    this.writes.push(write);
    this.#store.append(write);
  }

  createSnapshot: LogStore['createSnapshot'] = (base, done) =>
    this.#store.createSnapshot(base, (error, writer) => {
      if (error !== undefined) return done(error, noResult);
      const failure = this.#failureOf('createSnapshot');
      if (failure === undefined) return done(undefined, this.#watchedWriter(writer));
      writer.abandon();
      done(failure, noResult);
    });

  openSnapshot: LogStore['openSnapshot'] = (base, done) =>
    this.#store.openSnapshot(base, (error, reader) => {
      if (error !== undefined) return done(error, noResult);
      const failure = this.#failureOf('openSnapshot');
      if (failure === undefined) return done(undefined, this.#watchedReader(reader));
      reader.close();
      done(failure, noResult);
    });

  compact(index: number): void {
    this.compacted.push(index);
    this.#store.compact(index);
  }

  findRoom(): void {
    this.freeSpaceChecks++;
    this.#store.findRoom();
  }

  close(done: () => void): void {
    this.closed++;
    this.#store.close(done);
  }

  // ---- fault injection

  /** Reports a fatal error to the listener. */
  fail(message: string): void {
    this.#listener?.failed(new Error(message));
  }

  /** Stops reporting writes as durable. */
  hang(): void {
    this.#unreportedWrite = 0;
  }

  /** Resumes reporting, starting with the writes that hung. */
  resumeWrites(): void {
    const number = this.#unreportedWrite ?? 0;
    this.#unreportedWrite = undefined;
    if (number > 0) this.#listener?.persisted(number);
  }

  /** Reports whether the disk has free space. */
  reportFreeSpace(hasRoom: boolean): void {
    this.#listener?.room(hasRoom);
  }

  // ---- content

  /** Stores a snapshot. `settle` must run the store's pending callbacks. */
  putSnapshot(base: LogBase, chunks: Iterable<Uint8Array>, settle: () => void): void {
    this.#store.createSnapshot(base, (_, writer) => {
      for (const chunk of chunks) writer.write(chunk, () => {});
      writer.commit(() => {});
    });
    settle();
  }

  /** Returns the bytes of a stored snapshot, or undefined if there is none. */
  readSnapshot(base: LogBase, settle: () => void): Uint8Array | undefined {
    let content: Uint8Array | undefined;
    this.#store.openSnapshot(base, (_, reader) => {
      reader?.read(0, reader.length, (_, bytes) => {
        content = bytes;
        reader.close();
      });
    });
    settle();
    return content;
  }

  #failureOf(call: FailingCall): Error | undefined {
    return this.failing.has(call) ? new Error(`${call} failed`) : undefined;
  }

  /** Wraps a writer. It counts as open until it is committed or abandoned, or fails. */
  #watchedWriter(writer: SnapshotWriter): SnapshotWriter {
    const markClosed = this.#trackOpen();
    const withInjectedFailure = (call: FailingCall, done: (error: Error | undefined) => void) => {
      const failure = this.#failureOf(call);
      if (failure !== undefined) writer.abandon();
      return (error: Error | undefined) => {
        if (call === 'commit' || (failure ?? error) !== undefined) markClosed();
        done(failure ?? error);
      };
    };
    return {
      write: (bytes, done) => {
        this.chunkCount++;
        writer.write(bytes, withInjectedFailure('write', done));
      },
      commit: (done) => writer.commit(withInjectedFailure('commit', done)),
      abandon: () => {
        markClosed();
        writer.abandon();
      },
    };
  }

  #watchedReader(reader: SnapshotReader): SnapshotReader {
    const markClosed = this.#trackOpen();
    return {
      length: reader.length,
      read: (offset, length, done) =>
        reader.read(offset, length, (error, bytes) =>
          done(this.#failureOf('read') ?? error, bytes),
        ),
      close: () => {
        markClosed();
        reader.close();
      },
    };
  }

  /** Counts a reader or writer as open. Returns the function that counts it as closed. */
  #trackOpen(): () => void {
    let isOpen = true;
    this.openSnapshots++;
    return () => {
      if (isOpen) this.openSnapshots--;
      isOpen = false;
    };
  }
}
