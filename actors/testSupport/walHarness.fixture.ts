/** Test harness: a write-ahead log on a disk whose operations run only when the test steps them. */
import { SectorDisk } from '../../sim/disks/disk.js';
import type { DiskFault } from '../../sim/disks/diskPolicies.js';
import type { LogStore, Recovered } from '../store/logStore.js';
import { walStore } from '../store/wal/walStore.js';
import { entry, identity, nonZeroBytes } from './walHistory.fixture.js';

export const segmentBytes = 4096;

/** A bootstrapped store on a stepped disk. Records disk operations and listener events. */
export class WalHarness {
  readonly operations: string[] = [];
  readonly events: (number | string)[] = [];
  fault: DiskFault = () => undefined;
  readonly disk: SectorDisk;
  store: LogStore;
  /** Limit for the next store that is opened. */
  segmentRecordsMax: number;
  #pendingOperations: (() => void)[] = [];
  #lastWriteNumber = 0;
  #lastIndex = 0;

  /** `segmentRecordsMax` is unlimited by default. */
  constructor({ isSpareUnsynced = false, segmentRecordsMax = Number.POSITIVE_INFINITY } = {}) {
    this.segmentRecordsMax = segmentRecordsMax;
    this.disk = new SectorDisk(
      (kind, file, run) => {
        this.operations.push(`${kind} ${file}`);
        this.#pendingOperations.push(run);
      },
      'bench',
      (kind, file) => this.fault(kind, file),
    );
    this.store = this.#createStore();
    this.store.open(() => {});
    this.run();
    this.store.found(identity, 0, [], () => {});
    this.run(isSpareUnsynced ? `sync ${secondSegment}` : undefined, 2);
    this.#listen();
    this.operations.length = 0;
  }

  /** Runs the oldest pending disk operation. */
  step(): void {
    this.#pendingOperations.shift()?.();
  }

  /** Runs disk operations until none is left, or until `stopAt` has been issued `count` times. */
  run(stopAt?: string, count = 1): void {
    const isReached = (): boolean =>
      stopAt !== undefined && this.operations.filter((name) => name === stopAt).length >= count;
    while (this.#pendingOperations.length > 0 && !isReached()) this.step();
  }

  append(...lengths: number[]): void {
    const entries = lengths.map((length) => entry(++this.#lastIndex, 1, nonZeroBytes(length)));
    this.#append(entries);
  }

  /** Commits a snapshot that covers the entries up to `index`. */
  snapshot(index: number, term = 1): void {
    this.store.createSnapshot({ index, term, stampMs: 0 }, (_error, writer) => {
      writer.write(nonZeroBytes(100), () =>
        writer.commit(() => this.events.push(`snapshot ${index}`)),
      );
    });
    this.run();
  }

  /** Appends a vote in `currentTerm`. */
  vote(currentTerm: number): void {
    const number = ++this.#lastWriteNumber;
    this.store.append({ number, currentTerm, votedFor: 's2', isVote: true, entries: [] });
  }

  appendUnencodable(): void {
    this.#append([{ ...entry(++this.#lastIndex, 1, nonZeroBytes(50)), sequence: 0.5 }]);
  }

  /** Opens a new store on the same disk and returns the recovered state or the error. */
  reopen(): Recovered | Error | undefined {
    // Kill only the process, so completed writes survive even if they are unsynced.
    this.disk.kill();
    this.#pendingOperations = [];
    this.#lastWriteNumber = 0;
    let result: Recovered | Error | undefined;
    this.store = this.#createStore();
    this.store.open((error, recovered) => {
      result = error ?? recovered;
      this.#lastIndex = recovered.base.index + recovered.entries.length;
    });
    this.run();
    this.#listen();
    return result;
  }

  crash(): void {
    this.disk.crash(() => false);
  }

  /** Runs all pending operations and returns the file sizes. */
  fileSizes(): number[] {
    const sizes: number[] = [];
    this.disk.list((_error, names) => {
      for (const name of names) this.disk.read(name, (_failure, { length }) => sizes.push(length));
    });
    this.run();
    return sizes;
  }

  get recoveredIndexes(): number[] {
    const recovered = this.reopen();
    if (recovered === undefined || recovered instanceof Error) throw new Error('not recovered');
    return recovered.entries.map(({ index }) => index);
  }

  #createStore(): LogStore {
    const { disk, segmentRecordsMax } = this;
    return walStore({ disk, segmentBytes, segmentRecordsMax });
  }

  #append(entries: readonly ReturnType<typeof entry>[]): void {
    const number = ++this.#lastWriteNumber;
    this.store.append({ number, currentTerm: 1, votedFor: undefined, isVote: false, entries });
  }

  #listen(): void {
    this.store.listen({
      persisted: (number) => this.events.push(number),
      failed: (error) => this.events.push(error.message),
      room: (hasRoom) => this.events.push(hasRoom ? 'room' : 'no room'),
    });
  }
}

export const firstSegment = 'wal-0000000001.log';
export const secondSegment = 'wal-0000000002.log';
