/** Crashes the machine, or kills the process, at every disk operation of a fixed workload. */

import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../machines/state/entry.js';
import type { LogBase } from '../../../machines/state/log.js';
import { SectorDisk } from '../../../sim/disks/disk.js';
import type { KeepSector } from '../../../sim/disks/diskPolicies.js';
import { sampleOf } from '../../../testSupport/sampling.js';
import { entry, identity, nonZeroBytes } from '../../testSupport/walHistory.fixture.js';
import type { LogStore, Recovered } from '../logStore.js';
import type { WalLimits } from './walLimits.js';
import { snapshotFileName } from './walSnapshotName.js';
import { walStore } from './walStore.js';

/** One step of a workload. Each step starts when the previous one has completed. */
type WorkloadStep =
  | { do: 'append'; from: number; to: number; term: number }
  | { do: 'snapshot'; index: number }
  /** Installs a snapshot from a leader and resets the log to it. */
  | { do: 'install'; index: number; term: number }
  | { do: 'meet' }
  | { do: 'compact'; index: number };

/** A sequence of steps, and the segment limits to run it with. */
interface Workload {
  readonly limits: WalLimits;
  readonly steps: readonly WorkloadStep[];
}

const longWorkload: readonly WorkloadStep[] = [
  { do: 'append', from: 1, to: 9, term: 1 },
  { do: 'meet' },
  { do: 'append', from: 7, to: 12, term: 2 }, // overwrites 7 to 9
  { do: 'snapshot', index: 8 },
  { do: 'compact', index: 6 }, // keeps the entries after 6 for followers
  { do: 'append', from: 13, to: 18, term: 2 },
  { do: 'append', from: 16, to: 17, term: 3 },
  { do: 'install', index: 30, term: 4 }, // discards the whole log
  { do: 'append', from: 31, to: 38, term: 4 },
  { do: 'compact', index: 30 },
  { do: 'snapshot', index: 36 },
  { do: 'append', from: 38, to: 45, term: 5 },
  { do: 'compact', index: 36 }, // compacts a second time
  { do: 'append', from: 44, to: 50, term: 6 },
  { do: 'install', index: 47, term: 7 }, // conflicts with entry 47 of the log
  { do: 'append', from: 48, to: 56, term: 7 },
  { do: 'snapshot', index: 54 },
  { do: 'compact', index: 54 },
  { do: 'append', from: 57, to: 60, term: 7 },
];

/** A shorter workload, for limits that produce many segments. */
const shortWorkload: readonly WorkloadStep[] = [
  { do: 'append', from: 1, to: 3, term: 1 },
  { do: 'meet' },
  { do: 'append', from: 3, to: 4, term: 2 },
  { do: 'snapshot', index: 3 },
  { do: 'compact', index: 2 },
  { do: 'install', index: 6, term: 3 },
  { do: 'append', from: 7, to: 9, term: 3 },
  { do: 'compact', index: 6 },
  { do: 'snapshot', index: 8 },
  { do: 'append', from: 9, to: 11, term: 4 },
  { do: 'compact', index: 8 },
  { do: 'install', index: 10, term: 5 },
  { do: 'append', from: 11, to: 11, term: 5 },
  { do: 'compact', index: 10 },
  { do: 'append', from: 12, to: 12, term: 5 },
];

/** The workloads, keyed by a description of their segments. */
const workloads: Readonly<Record<string, Workload>> = {
  'small segments': {
    limits: { segmentBytes: 2048, segmentRecordsMax: Number.POSITIVE_INFINITY },
    steps: longWorkload,
  },
  'one-record segments': {
    limits: { segmentBytes: 2048, segmentRecordsMax: 1 },
    steps: shortWorkload,
  },
};

/** Model state of the log. Entries are `index:term`, and include those that a snapshot covers. */
interface State {
  readonly currentTerm: number;
  readonly entries: readonly string[];
}

const entryKey = ({ index, term }: { index: number; term: number }): string => `${index}:${term}`;
const entryCache = new Map<string, Entry>();

/** Returns the entry for an index and term, always with the same content. */
function newEntry(index: number, term: number): Entry {
  const key = entryKey({ index, term });
  const logEntry = entryCache.get(key) ?? entry(index, term, nonZeroBytes(290, index));
  entryCache.set(key, logEntry);
  return logEntry;
}

class WorkloadRun {
  readonly #disk: SectorDisk;
  readonly #limit: { remaining: number };
  readonly #limits: WalLimits;
  /** The remaining steps of the workload. */
  readonly #steps: WorkloadStep[];
  /** The model state after each write. Recovery may return the durable state or any later one. */
  #states: State[] = [{ currentTerm: 0, entries: [] }];
  #durable = 0;
  /** Once a write after this number is durable, the peer's store id must be durable too. */
  #peerRecordedAt = Number.POSITIVE_INFINITY;
  #snapshotIndex = 0;
  /** The entries that each snapshot covers. */
  readonly #snapshots = new Map<string, readonly string[]>();
  isComplete = false;

  constructor({ steps, limits }: Workload, operations: number) {
    const limit = { remaining: Number.POSITIVE_INFINITY };
    this.#limit = limit;
    this.#steps = [...steps];
    this.#limits = limits;
    this.#disk = new SectorDisk((_kind, _file, run) => {
      if (limit.remaining-- > 0) run();
    });
    const store = walStore({ disk: this.#disk, ...limits });
    store.open(() => store.found(identity, 0, [], () => {}));
    limit.remaining = operations;
    this.#start(store);
  }

  #start(store: LogStore): void {
    const next = (): void => {
      const step = this.#steps.shift();
      if (step !== undefined) this.#perform(store, step, next);
      else this.isComplete = true;
    };
    let waiting: (() => void) | undefined;
    store.listen({
      persisted: (number) => {
        this.#durable = number;
        if (number < this.#states.length - 1) return;
        const run = waiting;
        waiting = undefined;
        run?.();
      },
      failed: (error) => expect(error).toBeUndefined(),
      room: () => {},
    });
    this.#whenWritten = (run) => {
      if (this.#durable === this.#states.length - 1) run();
      else waiting = run;
    };
    next();
  }

  #whenWritten: (run: () => void) => void = () => {};

  #perform(store: LogStore, step: WorkloadStep, done: () => void): void {
    const { entries } = this.#states.at(-1)!;
    switch (step.do) {
      case 'append': {
        for (let index = step.from; index <= step.to; index++)
          this.#write(store, [newEntry(index, step.term)]);
        return this.#whenWritten(done);
      }
      case 'meet':
        store.remember('s2', 'store-2');
        this.#peerRecordedAt = this.#states.length - 1;
        return done();
      case 'snapshot':
        return this.#writeSnapshot(store, entries.slice(0, step.index), () => done());
      case 'install': {
        const { index, term } = step;
        const covered = Array.from({ length: index }, (_, i) => entryKey({ index: i + 1, term }));
        return this.#writeSnapshot(store, covered, (base) => {
          this.#write(store, [], base);
          this.#whenWritten(done);
        });
      }
      case 'compact':
        store.compact(step.index);
        return done();
    }
  }

  #write(store: LogStore, added: readonly Entry[], base?: LogBase): void {
    const { currentTerm: before, entries } = this.#states.at(-1)!;
    const currentTerm = base?.term ?? added[0]!.term;
    const covered = base === undefined ? undefined : this.#snapshots.get(entryKey(base))!;
    const kept = covered ?? entries.slice(0, added[0]!.index - 1);
    this.#states.push({ currentTerm, entries: [...kept, ...added.map(entryKey)] });
    store.append({
      number: this.#states.length - 1,
      currentTerm,
      votedFor: undefined,
      isVote: currentTerm !== before,
      base,
      entries: added,
    });
  }

  #writeSnapshot(store: LogStore, covered: readonly string[], done: (base: LogBase) => void): void {
    const [index, term] = covered.at(-1)!.split(':').map(Number) as [number, number];
    const base = { index, term, stampMs: newEntry(index, term).stampMs };
    this.#snapshots.set(entryKey(base), covered);
    store.createSnapshot(base, (_error, writer) => {
      const write = (count: number): void => {
        if (count > 0) return writer.write(nonZeroBytes(400, index), () => write(count - 1));
        writer.commit(() => {
          this.#snapshotIndex = index;
          done(base);
        });
      };
      write(3);
    });
  }

  /** Crashes, recovers and checks the state; then appends more and recovers again. */
  end(keepSector: KeepSector | 'kill'): Recovered {
    if (keepSector === 'kill') this.#disk.kill();
    else this.#disk.crash(keepSector);
    this.#limit.remaining = Number.POSITIVE_INFINITY;
    const [, recovered] = this.#open();
    const allEntries = this.#check(recovered);
    this.#disk.crash(() => false);
    const [, recoveredAgain] = this.#open();
    expect(recoveredText(recoveredAgain)).toBe(recoveredText(recovered));
    this.#disk.crash(() => false);
    this.#checkWritable(allEntries);
    return recovered;
  }

  #open(): [LogStore, Recovered] {
    const store = walStore({ disk: this.#disk, ...this.#limits });
    let result: Recovered | undefined;
    store.open((error, recovered) => {
      if (error !== undefined) throw error;
      result = recovered;
    });
    return [store, result!];
  }

  #check(recovered: Recovered): readonly string[] {
    const { snapshot, base, currentTerm } = recovered;
    expect(snapshot?.index ?? 0).toBeGreaterThanOrEqual(this.#snapshotIndex);
    if (snapshot !== undefined) this.#readSnapshot(snapshot);
    const covered = snapshot && this.#snapshots.get(entryKey(snapshot))!;
    const allEntries = [
      ...(covered?.slice(0, base.index) ?? []),
      ...recovered.entries.map(entryKey),
    ];
    const wrong = recovered.entries.filter(
      (logEntry, i) => logEntry.index !== base.index + 1 + i || !isAsWritten(logEntry),
    );
    expect(wrong).toEqual([]);
    const allowed = this.#allowedStates.map((state) =>
      stateText(withSnapshot(state, snapshot, covered)),
    );
    expect(allowed).toContain(stateText({ currentTerm, entries: allEntries }));
    if (this.#durable > this.#peerRecordedAt) expect(recovered.knownStores.s2).toBe('store-2');
    return allEntries;
  }

  /** The states that recovery may return. A new term may be durable before its entries are. */
  get #allowedStates(): State[] {
    const [durable, ...later] = this.#states.slice(this.#durable) as [State, ...State[]];
    let { entries } = durable;
    const states = [durable];
    for (const state of later) {
      states.push({ currentTerm: state.currentTerm, entries }, state);
      ({ entries } = state);
    }
    return states;
  }

  #readSnapshot(base: LogBase): void {
    let content = '';
    this.#disk.read(snapshotFileName(base), (_error, bytes) => {
      content = textOf(bytes);
    });
    const part = textOf(nonZeroBytes(400, base.index));
    expect(content).toBe(part.repeat(3));
  }

  /** Checks that the recovered log can be appended to and recovered again. */
  #checkWritable(allEntries: readonly string[]): void {
    const [store, { snapshot }] = this.#open();
    const index = allEntries.length + 1;
    const entries = [newEntry(index, 9), newEntry(index + 1, 9)];
    store.append({ number: 1, currentTerm: 9, votedFor: 's3', isVote: true, entries });
    store.compact(snapshot?.index ?? 0);
    this.#disk.crash(() => false);
    const [, recovered] = this.#open();
    expect(recovered.entries.slice(-2).map(entryKey)).toEqual(entries.map(entryKey));
    expect([recovered.currentTerm, recovered.votedFor]).toEqual([9, 's3']);
    expect(recovered.base.index + recovered.entries.length).toBe(index + 1);
    this.#disk.list((_error, files) => {
      expect(files.filter((file) => file.endsWith('.part'))).toEqual([]);
    });
  }
}

/** Applies a snapshot to the model: it replaces a log that lacks the snapshot's last entry. */
function withSnapshot(
  state: State,
  snapshot: LogBase | undefined,
  covered: readonly string[] | undefined,
): State {
  if (snapshot === undefined || covered === undefined) return state;
  const currentTerm = Math.max(state.currentTerm, snapshot.term);
  const containsLastEntry = state.entries[snapshot.index - 1] === entryKey(snapshot);
  return { currentTerm, entries: containsLastEntry ? state.entries : covered };
}

function isAsWritten(logEntry: Entry): boolean {
  const written = newEntry(logEntry.index, logEntry.term);
  return logEntry.stampMs === written.stampMs && textOf(logEntry.bytes) === textOf(written.bytes);
}

function recoveredText({ entries, ...others }: Recovered): string {
  return JSON.stringify([
    others,
    entries.map((logEntry) => [entryKey(logEntry), textOf(logEntry.bytes)]),
  ]);
}

const latin1 = new TextDecoder('latin1');
const textOf = (bytes: Uint8Array): string => latin1.decode(bytes);

function stateText({ currentTerm, entries }: State): string {
  return `${currentTerm} ${entries.join()}`;
}

describe.each(Object.entries(workloads))(
  'a store with %s, crashed at every disk operation',
  (_name, workload) => {
    const crashModes: Readonly<Record<string, KeepSector | 'kill'>> = {
      'loses all unsynced sectors': () => false,
      'keeps all unsynced sectors': () => true,
      'keeps every other unsynced sector': (_file, sector, write) => (sector + write) % 2 === 0,
      'kills only the process': 'kill',
    };
    for (const [crashMode, keepSector] of sampleOf(Object.entries(crashModes), 2))
      it(crashMode, () => {
        const bases = new Set<number>();
        let operations = 0;
        let isComplete = false;
        for (; !isComplete; operations++) {
          const workloadRun = new WorkloadRun(workload, operations);
          ({ isComplete } = workloadRun);
          bases.add(workloadRun.end(keepSector).base.index);
          expect(operations).toBeLessThan(1_000);
        }
        expect(operations).toBeGreaterThan(100);
        // Bases seen: the start of the log, compaction points, and both installed snapshots.
        expect(bases.size).toBeGreaterThan(4);
      });
  },
);
