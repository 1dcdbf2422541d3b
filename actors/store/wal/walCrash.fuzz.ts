/**
 * A fuzzer that crashes a log store between any two disk operations,
 * including those of its recovery, and compares it with a model. The store is also closed at any
 * moment, any operation may fail, and files are damaged.
 */

import * as fc from 'fast-check';
import type { Entry } from '../../../machines/state/entry.js';
import type { LogBase } from '../../../machines/state/log.js';
import { SectorDisk } from '../../../sim/disks/disk.js';
import type { Dice } from '../../../testSupport/runs/dice.js';
import { differenceOf } from '../../../testSupport/runs/nodeDifference.js';
import { Violated } from '../../../testSupport/runs/programChecks.js';
import { CountingDisk, damaged } from '../../testSupport/logFiles.fixture.js';
import { entry, identity, nonZeroBytes } from '../../testSupport/walHistory.fixture.js';
import type { LogStore, Recovered, Write } from '../logStore.js';
import { segmentNumber } from './walFormat.js';
import { walStore } from './walStore.js';

export function playLogCrashes(dice: Dice): void {
  const hasErrors = dice.oneIn(2);
  try {
    const test = new CrashTest(dice.list(1, 3, () => dice.pick([1, 2, Number.POSITIVE_INFINITY])));
    for (const command of dice.sample(commands)) {
      test.perform(command);
      if (!hasErrors || !dice.oneIn(6)) continue;
      if (dice.oneIn(3)) test.restart();
      else test.failOperation(dice.between(0, 8), dice.pick(['EIO', 'ENOSPC']));
    }
    test.end();
    for (let count = 0; count < 6; count++) test.openDamagedCopy(dice);
    test.compactAndClose();
  } catch (error) {
    throw new Violated('Whole Recovery', (error as Error).message.slice(0, 200));
  }
}

/** One step of a random crash test. */
type Command =
  | { do: 'append'; lengths: number[]; fromEnd: number; isZero: boolean; isVote: boolean }
  /**
   * `snapshot` omits the last `fromEnd` entries; `receive` adds `extraEntries` + 1 new ones.
   */
  | { do: 'snapshot'; fromEnd: number }
  | { do: 'receive'; extraEntries: number }
  | { do: 'compact'; fromEnd: number }
  /** Runs pending disk operations in the order given by `picks`. */
  | { do: 'run'; picks: number[] }
  /**
   * Kills the process. A `sectorSeed` makes it a power failure, and picks the surviving sectors.
   */
  | { do: 'crash'; sectorSeed: number | undefined };

const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });

export const commands: fc.Arbitrary<Command[]> = fc.array(
  fc.oneof(
    weighted(
      6,
      fc.record({
        do: fc.constant('append' as const),
        lengths: fc.array(fc.nat(900), { maxLength: 3 }),
        fromEnd: fc.oneof({ weight: 3, arbitrary: fc.constant(0) }, fc.nat(3)),
        isZero: fc.boolean(),
        isVote: fc.boolean(),
      }),
    ),
    weighted(2, fc.record({ do: fc.constant('snapshot' as const), fromEnd: fc.nat(4) })),
    weighted(1, fc.record({ do: fc.constant('receive' as const), extraEntries: fc.nat(4) })),
    weighted(2, fc.record({ do: fc.constant('compact' as const), fromEnd: fc.nat(3) })),
    weighted(
      10,
      fc.record({
        do: fc.constant('run' as const),
        picks: fc.array(fc.nat(7), { minLength: 1, maxLength: 6 }),
      }),
    ),
    weighted(
      2,
      fc.record({
        do: fc.constant('crash' as const),
        sectorSeed: fc.option(fc.nat(), { nil: undefined }),
      }),
    ),
  ),
  { maxLength: 80, size: 'max' },
);

/** Model state of the log, including the entries that a snapshot covers. */
interface State {
  readonly currentTerm: number;
  readonly votedFor: string | undefined;
  readonly entries: readonly Entry[];
}

const injectedText = 'an injected error';

const emptyState: State = { currentTerm: 0, votedFor: undefined, entries: [] };

/**
 * Runs commands against a store, and checks on every open that no durable write is lost and no data
 * is invented.
 */
export class CrashTest {
  readonly #segmentRecordsMax: readonly number[];
  readonly counts = { opened: 0, torn: 0, durable: 0, inPlace: 0, dropped: 0, restarted: 0 };
  #pendingOperations: (() => void)[] = [];
  readonly #disk = new CountingDisk(
    (_kind, _file, run) => this.#pendingOperations.push(run),
    'the disk',
    () => (this.#operationsUntilError-- === 0 ? this.#error : undefined),
  );
  #operationsUntilError = -1;
  #error: Error | undefined;
  #store: LogStore | undefined;
  /**
   * The model state after each record since the last open. Recovery may return the durable state or
   * any later one.
   */
  #states: State[] = [emptyState];
  /** For each write number, the index in `#states` of the resulting state. */
  #stateIndexByWrite: number[] = [0];
  #durableStateIndex = 0;
  /** The entries that each snapshot covers, keyed by index and term. */
  readonly #snapshots = new Map<string, readonly Entry[]>();
  #snapshotIndex = 0;
  /** Entries up to this index are committed and never overwritten. */
  #commitIndex = 0;
  /** Whether a snapshot is being received. Nothing else may be committed in the meantime. */
  #isReceiving = false;

  /** Successive stores cycle through the limits in `segmentRecordsMax`. */
  constructor(segmentRecordsMax: readonly number[]) {
    this.#segmentRecordsMax = segmentRecordsMax;
    const store = this.#createStore();
    store.open(throwIfError);
    this.#runAll();
    store.found(identity, 0, [], throwIfError);
    this.#runAll();
    store.close(() => {});
    this.#runAll();
    this.#open();
  }

  perform(command: Command): void {
    if (command.do === 'append') this.#append(command);
    else if (command.do === 'snapshot') this.#snapshot(command.fromEnd);
    else if (command.do === 'receive') this.#receive(command.extraEntries);
    else if (command.do === 'compact')
      this.#store?.compact(Math.max(0, this.#commitIndex - command.fromEnd));
    else if (command.do === 'run') for (const pick of command.picks) this.#step(pick);
    else this.#crash(command.sectorSeed);
  }

  /** Makes one disk operation fail, after `count` others. */
  failOperation(count: number, code: string): void {
    this.#operationsUntilError = count;
    this.#error = Object.assign(new Error(injectedText), { code });
  }

  /** Closes the store while its work is in flight, and opens the same object again. */
  restart(): void {
    const store = this.#store;
    [this.#store, this.#isReceiving] = [undefined, false];
    store?.close(() => {
      check(this.#pendingOperations.length === 0, 'a closed store still uses its disk');
      if (this.#error === undefined) this.#durableStateIndex = this.#states.length - 1;
      this.#open(store);
    });
  }

  /** A store on damaged files must recover the same state, or refuse them and change nothing. */
  openDamagedCopy(dice: Dice): void {
    const disk = new SectorDisk((_kind, _file, run) => run());
    const image = damaged(this.#disk.image(), dice);
    disk.restoreImage(image);
    let hasEnded = false;
    walStore({ disk, segmentBytes: 2048 }).open((error, recovered) => {
      hasEnded = true;
      if (error === undefined)
        return check(
          stateText(this.#withPrefix(recovered)) === stateText(this.#states[0]!),
          'damage is accepted',
        );
      check(error.name === 'StoreDamaged', `damage is reported as ${error.message}`);
      check(differenceOf('', disk.image(), image) === undefined, 'damaged files were changed');
    });
    check(hasEnded, 'a store on damaged files hangs');
  }

  /** Runs all pending operations, crashes, and reopens the store. */
  end(): void {
    this.#operationsUntilError = -1;
    this.#runAll();
    check(this.#store !== undefined, 'the store does not open again');
    if (this.#error !== undefined) this.#store!.findRoom();
    this.#runAll();
    check(this.#durableStateIndex === this.#states.length - 1, 'a write never became durable');
    this.#crash(0);
    this.#runAll();
  }

  /** Checks that compaction frees the old files, and that a closed store can be opened again. */
  compactAndClose(): void {
    // These entries have higher indexes than any that were overwritten.
    const lengths = Array.from({ length: 100 }, () => 1);
    this.#append({ do: 'append', lengths, fromEnd: 0, isZero: false, isVote: true });
    this.#snapshot(0);
    this.#runAll();
    this.#store!.compact(this.#commitIndex);
    this.#runAll();
    const files = [...this.#disk.image().keys()];
    const segmentCount = files.filter((name) => segmentNumber(name) !== undefined).length;
    // The current and the spare segment remain, with the snapshot and the identity.
    check(segmentCount <= 2 && files.length === segmentCount + 2, `${files.join(', ')} remain`);
    const { opened } = this.counts;
    this.#append({ do: 'append', lengths: [900], fromEnd: 0, isZero: false, isVote: false });
    this.#store!.close(() => this.#open());
    this.#runAll();
    check(this.counts.opened > opened, 'the store did not close and open');
  }

  #append({ lengths, fromEnd, isZero, isVote: isNewTerm }: Command & { do: 'append' }): void {
    const store = this.#store;
    if (store === undefined) return;
    let { currentTerm, votedFor, entries } = this.#states.at(-1)!;
    const from = Math.max(this.#commitIndex + 1, entries.length + 1 - fromEnd);
    // An overwriting entry needs a new term.
    const isVote = isNewTerm || from <= entries.length;
    if (isVote) [currentTerm, votedFor] = [currentTerm + 1, `s${currentTerm % 3}`];
    if (isVote || lengths.length === 0) this.#states.push({ currentTerm, votedFor, entries });
    const added = lengths.map((length, i) =>
      entry(
        from + i,
        currentTerm,
        isZero ? new Uint8Array(length) : nonZeroBytes(length, currentTerm),
      ),
    );
    for (const addedEntry of added) {
      entries = [...entries.slice(0, addedEntry.index - 1), addedEntry];
      this.#states.push({ currentTerm, votedFor, entries });
    }
    this.#write(store, { currentTerm, votedFor, isVote, entries: added });
  }

  #write(store: LogStore, write: Omit<Write, 'number'>): void {
    const number = this.#stateIndexByWrite.length;
    this.#stateIndexByWrite.push(this.#states.length - 1);
    store.append({ number, ...write });
  }

  #snapshot(fromEnd: number): void {
    const { entries } = this.#states.at(-1)!;
    const covered = entries.slice(0, Math.max(this.#commitIndex, entries.length - fromEnd));
    if (covered.length === 0 || this.#isReceiving) return;
    this.#commitIndex = covered.length;
    this.#writeSnapshot(covered, () => {});
  }

  /** Receives a snapshot that extends or conflicts with the local log. */
  #receive(extraEntries: number): void {
    const store = this.#store;
    if (store === undefined || this.#isReceiving) return;
    this.#isReceiving = true;
    const vote = { do: 'append', fromEnd: 0, isZero: false, isVote: true } as const;
    this.#append({ ...vote, lengths: [] });
    const { currentTerm, entries } = this.#states.at(-1)!;
    const prefix = entries.slice(0, this.#commitIndex);
    // Entries appended during the transfer must not share the snapshot's term.
    this.#append({ ...vote, lengths: [] });
    const newEntries = Array.from({ length: extraEntries + 1 }, (_, i) =>
      entry(prefix.length + 1 + i, currentTerm, nonZeroBytes(20, currentTerm)),
    );
    const covered = [...prefix, ...newEntries];
    this.#writeSnapshot(covered, (base) => {
      const before = this.#states.at(-1)!;
      // Entries appended afterwards must not share the term of the discarded ones.
      const next = { currentTerm: before.currentTerm + 1, votedFor: undefined };
      this.#isReceiving = false;
      this.#commitIndex = covered.length;
      this.#states.push({ ...next, entries: before.entries }, { ...next, entries: covered });
      this.#write(store, { ...next, isVote: true, base, entries: [] });
      this.counts.restarted++;
    });
  }

  #writeSnapshot(covered: readonly Entry[], done: (base: LogBase) => void): void {
    const { index, term, stampMs } = covered.at(-1)!;
    const base = { index, term, stampMs };
    this.#snapshots.set(`${index} ${term}`, covered);
    const store = this.#store;
    const hasFailed = (error: Error | undefined): boolean => {
      if (error === undefined || store !== this.#store) return store !== this.#store;
      this.#onError(error);
      return true;
    };
    store?.createSnapshot(base, (error, writer) => {
      if (hasFailed(error)) return;
      writer.write(nonZeroBytes(700), (writeError) => {
        if (hasFailed(writeError)) return;
        writer.commit((failure) => {
          if (hasFailed(failure)) return;
          // The reader stays open until the store closes.
          store.openSnapshot(base, () => {});
          this.#snapshotIndex = Math.max(this.#snapshotIndex, index);
          this.counts.inPlace++;
          done(base);
        });
      });
    });
  }

  #onError(error: Error): void {
    if (error.message !== injectedText) throw error;
    this.restart();
  }

  #step(pick: number): void {
    const [run] = this.#pendingOperations.splice(pick % (this.#pendingOperations.length || 1), 1);
    run?.();
  }

  #runAll(): void {
    while (this.#pendingOperations.length > 0) this.#step(0);
  }

  #crash(sectorSeed: number | undefined): void {
    this.#pendingOperations = [];
    this.#disk.openFiles.clear();
    this.#store = undefined;
    this.#isReceiving = false;
    if (sectorSeed === undefined) this.#disk.kill();
    else {
      const seen = new Set<boolean>();
      this.#disk.crash((_file, sector, write) => {
        const isKept = Math.imul(sector * 31 + write * 7 + 1, sectorSeed | 1) % 3 !== 0;
        seen.add(isKept);
        return isKept;
      });
      if (seen.size === 2) this.counts.torn++;
    }
    this.#open();
  }

  #open(store = this.#createStore()): void {
    check(this.#disk.openFiles.size === 0, `${[...this.#disk.openFiles.values()].join()} is open`);
    store.open((error, recovered) => {
      if (error?.message === injectedText) return this.#open();
      throwIfError(error);
      this.#check(recovered);
      this.#store = store;
      this.counts.opened++;
      store.listen({
        persisted: (number) => {
          this.#durableStateIndex = this.#stateIndexByWrite[number]!;
          this.counts.durable++;
        },
        failed: (failure) => this.#onError(failure),
        room: () => {},
      });
    });
  }

  #check(recovered: Recovered): void {
    const { snapshot, base } = recovered;
    check((snapshot?.index ?? 0) >= this.#snapshotIndex, 'a snapshot is lost');
    check(base.index <= (snapshot?.index ?? 0), 'the log begins after its snapshot');
    if (base.index > 0) this.counts.dropped++;
    const { covered, entries } = this.#withPrefix(recovered);
    const text = stateText({ ...recovered, entries });
    const position = this.#states.findLastIndex(
      (state) => stateText(withSnapshot(state, covered)) === text,
    );
    check(position >= this.#durableStateIndex, `recovered ${text}`);
    this.#states = [{ ...recovered, entries }];
    this.#stateIndexByWrite = [0];
    this.#durableStateIndex = 0;
    this.#snapshotIndex = snapshot?.index ?? 0;
    this.#commitIndex = this.#snapshotIndex;
  }

  /** Adds the entries that only the snapshot holds. */
  #withPrefix(recovered: Recovered) {
    const { snapshot, base } = recovered;
    const covered = snapshot && this.#snapshots.get(`${snapshot.index} ${snapshot.term}`)!;
    const prefix = covered?.slice(0, base.index) ?? [];
    return { ...recovered, covered, entries: [...prefix, ...recovered.entries] };
  }

  #createStore(): LogStore {
    const limitIndex = this.counts.opened % this.#segmentRecordsMax.length;
    const segmentRecordsMax = this.#segmentRecordsMax[limitIndex]!;
    return walStore({ disk: this.#disk, segmentBytes: 2048, segmentRecordsMax });
  }
}

/** The state with a snapshot in place: the log stays if it holds the snapshot's last entry. */
function withSnapshot(state: State, covered: readonly Entry[] | undefined): State {
  const last = covered?.at(-1);
  if (covered === undefined || last === undefined) return state;
  const { currentTerm } = state;
  const entries = state.entries[last.index - 1]?.term === last.term ? state.entries : covered;
  return last.term > currentTerm
    ? { currentTerm: last.term, votedFor: undefined, entries }
    : { ...state, entries };
}

function stateText({ currentTerm, votedFor, entries }: State): string {
  const texts = entries.map(({ index, term, bytes }) => `${index} ${term} ${bytes.join()}`);
  return `${currentTerm} ${votedFor} ${texts.join('; ')}`;
}

function throwIfError(error: Error | undefined): void {
  if (error !== undefined) throw error;
}

function check(holds: boolean, problem: string): void {
  if (!holds) throw new Error(problem);
}
