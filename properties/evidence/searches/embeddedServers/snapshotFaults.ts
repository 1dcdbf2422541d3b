/** Makes the snapshot files of a store fail now and then, and counts those that are open. */
import type {
  LogStore,
  SnapshotReader,
  SnapshotWriter,
} from '../../../../actors/store/logStore.js';
import { boundMembers } from '../../../../services/platform/sharding/shardable/delegateMembers.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';

export const ioError: Error = new Error('an injected I/O error');

export class SnapshotFaults {
  readonly #dice: Dice;
  #faultsLeft: number;
  #hasOutage = false;
  /** The open readers and writers of each server's latest process. */
  readonly openFiles = new Map<string, Set<object>>();

  constructor(dice: Dice, faultCount: number) {
    this.#dice = dice;
    this.#faultsLeft = faultCount;
  }

  /** A failed restore stops a server, so only a snapshot up to `lastApplied` is unreadable. */
  wrap(id: string, store: LogStore, lastApplied: () => number): LogStore {
    const files = new Set<object>();
    this.openFiles.set(id, files);
    return {
      ...boundMembers(store),
      createSnapshot: (base, done) => {
        if (this.#hasOutage || this.#strikes(30)) return done(ioError, undefined as never);
        store.createSnapshot(base, (error, it) => done(error, it && this.#writerOf(it, files)));
      },
      openSnapshot: (base, done) => {
        const mayFail = base.index <= lastApplied();
        if (mayFail && this.#strikes(6)) return done(ioError, undefined as never);
        store.openSnapshot(base, (error, it) =>
          done(error, it && this.#readerOf(it, files, mayFail)),
        );
      },
    };
  }

  /** Ends the random faults. During an outage, no server can create a snapshot. */
  setOutage(hasOutage: boolean): void {
    this.#faultsLeft = 0;
    this.#hasOutage = hasOutage;
  }

  #strikes(oneIn: number): boolean {
    return this.#faultsLeft > 0 && this.#dice.oneIn(oneIn) && this.#faultsLeft-- > 0;
  }

  #writerOf(writer: SnapshotWriter, files: Set<object>): SnapshotWriter {
    files.add(writer);
    const abandon = (): void => {
      files.delete(writer);
      writer.abandon();
    };
    // A writer that fails removes its file.
    const fail = (done: (error: Error) => void): void => {
      abandon();
      done(ioError);
    };
    return {
      write: (bytes, done) => (this.#strikes(40) ? fail(done) : writer.write(bytes, done)),
      commit: (done) => {
        files.delete(writer);
        return this.#strikes(20) ? fail(done) : writer.commit(done);
      },
      abandon,
    };
  }

  #readerOf(reader: SnapshotReader, files: Set<object>, mayFail: boolean): SnapshotReader {
    files.add(reader);
    return {
      length: reader.length,
      read: (offset, length, done) =>
        reader.read(offset, length, (error, bytes) => {
          if (error !== undefined || !mayFail || !this.#strikes(4)) return done(error, bytes);
          const position = this.#dice.between(0, bytes.length - 1);
          const damaged = bytes.map((byte, n) => (n === position ? ~byte : byte));
          const result = this.#dice.pick([damaged, damaged, damaged, bytes.subarray(0, 0)]);
          done(this.#dice.oneIn(5) ? ioError : undefined, result);
        }),
      close() {
        files.delete(reader);
        reader.close();
      },
    };
  }
}
