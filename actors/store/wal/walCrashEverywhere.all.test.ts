/** Crashes the machine, or kills the process, at every disk operation of a fixed workload. */
import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../machines/entry.js';
import type { LogBase } from '../../../machines/log.js';
import { sampleOf } from '../../../properties/support/extent.js';
import { SectorDisk } from '../../../sim/disks/disk.js';
import type { KeepSector } from '../../../sim/disks/diskRules.js';
import type { LogStore, Recovered } from '../logStore.js';
import { entry, filled, identity } from './walHistory.fixture.js';
import type { WalLimits } from './walLimits.js';
import { snapshotName } from './walSnapshotName.js';
import { walStore } from './walStore.js';
import { type Act, type Story, stories } from './walStories.fixture.js';

/** Model state of the log. Entries are `index:term`, and include those that a snapshot covers. */
interface State {
  readonly currentTerm: number;
  readonly entries: readonly string[];
}

const name = ({ index, term }: { index: number; term: number }): string => `${index}:${term}`;
const made = new Map<string, Entry>();

/** Returns the entry for an index and term, always with the same content. */
function newEntry(index: number, term: number): Entry {
  const key = name({ index, term });
  const one = made.get(key) ?? entry(index, term, filled(290, index));
  made.set(key, one);
  return one;
}

class Telling {
  readonly #disk: SectorDisk;
  readonly #limit: { left: number };
  readonly #limits: WalLimits;
  /** The remaining steps of the workload. */
  readonly #acts: Act[];
  /** The model state after each write. Recovery may return the durable state or any later one. */
  #states: State[] = [{ currentTerm: 0, entries: [] }];
  #durable = 0;
  /** Once a write after this number is durable, the peer's store id must be durable too. */
  #metAt = Number.POSITIVE_INFINITY;
  #inPlace = 0;
  /** The entries that each snapshot covers. */
  readonly #snapshots = new Map<string, readonly string[]>();
  isComplete = false;

  constructor({ acts, limits }: Story, operations: number) {
    const limit = { left: Number.POSITIVE_INFINITY };
    this.#limit = limit;
    this.#acts = [...acts];
    this.#limits = limits;
    this.#disk = new SectorDisk((_kind, _file, run) => {
      if (limit.left-- > 0) run();
    });
    const store = walStore({ disk: this.#disk, ...limits });
    store.open(() => store.found(identity, 0, [], () => {}));
    limit.left = operations;
    this.#tell(store);
  }

  #tell(store: LogStore): void {
    const next = (): void => {
      const act = this.#acts.shift();
      if (act !== undefined) this.#perform(store, act, next);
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

  #perform(store: LogStore, act: Act, done: () => void): void {
    const { entries } = this.#states.at(-1)!;
    switch (act.do) {
      case 'append': {
        for (let index = act.from; index <= act.to; index++)
          this.#write(store, [newEntry(index, act.term)]);
        return this.#whenWritten(done);
      }
      case 'meet':
        store.remember('s2', 'store-2');
        this.#metAt = this.#states.length - 1;
        return done();
      case 'snapshot':
        return this.#writeSnapshot(store, entries.slice(0, act.index), () => done());
      case 'install': {
        const { index, term } = act;
        const covered = Array.from({ length: index }, (_, i) => name({ index: i + 1, term }));
        return this.#writeSnapshot(store, covered, (base) => {
          this.#write(store, [], base);
          this.#whenWritten(done);
        });
      }
      case 'compact':
        store.compact(act.index);
        return done();
    }
  }

  #write(store: LogStore, added: readonly Entry[], base?: LogBase): void {
    const { currentTerm: before, entries } = this.#states.at(-1)!;
    const currentTerm = base?.term ?? added[0]!.term;
    const covered = base === undefined ? undefined : this.#snapshots.get(name(base))!;
    const kept = covered ?? entries.slice(0, added[0]!.index - 1);
    this.#states.push({ currentTerm, entries: [...kept, ...added.map(name)] });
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
    this.#snapshots.set(name(base), covered);
    store.createSnapshot(base, (_error, writer) => {
      const write = (count: number): void => {
        if (count > 0) return writer.write(filled(400, index), () => write(count - 1));
        writer.commit(() => {
          this.#inPlace = index;
          done(base);
        });
      };
      write(3);
    });
  }

  /** Crashes, recovers and checks the state; then appends more and recovers again. */
  end(keeps: KeepSector | 'kill'): Recovered {
    if (keeps === 'kill') this.#disk.kill();
    else this.#disk.crash(keeps);
    this.#limit.left = Number.POSITIVE_INFINITY;
    const [, recovered] = this.#open();
    const full = this.#check(recovered);
    this.#disk.crash(() => false);
    const [, again] = this.#open();
    expect(recoveredText(again)).toBe(recoveredText(recovered));
    this.#disk.crash(() => false);
    this.#goOn(full);
    return recovered;
  }

  #open(): [LogStore, Recovered] {
    const store = walStore({ disk: this.#disk, ...this.#limits });
    let answer: Recovered | undefined;
    store.open((error, recovered) => {
      if (error !== undefined) throw error;
      answer = recovered;
    });
    return [store, answer!];
  }

  #check(recovered: Recovered): readonly string[] {
    const { snapshot, base, currentTerm } = recovered;
    expect(snapshot?.index ?? 0).toBeGreaterThanOrEqual(this.#inPlace);
    if (snapshot !== undefined) this.#readSnapshot(snapshot);
    const covered = snapshot && this.#snapshots.get(name(snapshot))!;
    const full = [...(covered?.slice(0, base.index) ?? []), ...recovered.entries.map(name)];
    const wrong = recovered.entries.filter(
      (one, i) => one.index !== base.index + 1 + i || !isAsWritten(one),
    );
    expect(wrong).toEqual([]);
    const allowed = this.#possible.map((state) =>
      stateText(withSnapshot(state, snapshot, covered)),
    );
    expect(allowed).toContain(stateText({ currentTerm, entries: full }));
    if (this.#durable > this.#metAt) expect(recovered.knownStores.s2).toBe('store-2');
    return full;
  }

  /** The states that recovery may return. A new term may be durable before its entries are. */
  get #possible(): State[] {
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
    this.#disk.read(snapshotName(0, base), (_error, bytes) => {
      content = textOf(bytes);
    });
    const part = textOf(filled(400, base.index));
    expect(content).toBe(part.repeat(3));
  }

  /** Checks that the recovered log can be appended to and recovered again. */
  #goOn(full: readonly string[]): void {
    const [store, { snapshot }] = this.#open();
    const index = full.length + 1;
    const entries = [newEntry(index, 9), newEntry(index + 1, 9)];
    store.append({ number: 1, currentTerm: 9, votedFor: 's3', isVote: true, entries });
    store.compact(snapshot?.index ?? 0);
    this.#disk.crash(() => false);
    const [, recovered] = this.#open();
    expect(recovered.entries.slice(-2).map(name)).toEqual(entries.map(name));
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
  const isHeld = state.entries[snapshot.index - 1] === name(snapshot);
  return { currentTerm, entries: isHeld ? state.entries : covered };
}

function isAsWritten(one: Entry): boolean {
  const written = newEntry(one.index, one.term);
  return one.stampMs === written.stampMs && textOf(one.bytes) === textOf(written.bytes);
}

function recoveredText({ entries, ...others }: Recovered): string {
  return JSON.stringify([others, entries.map((one) => [name(one), textOf(one.bytes)])]);
}

const latin1 = new TextDecoder('latin1');
const textOf = (bytes: Uint8Array): string => latin1.decode(bytes);

function stateText({ currentTerm, entries }: State): string {
  return `${currentTerm} ${entries.join()}`;
}

describe.each(Object.entries(stories))(
  'a store with %s, crashed at every disk operation',
  (_name, story) => {
    const ends: Readonly<Record<string, KeepSector | 'kill'>> = {
      'loses all unsynced sectors': () => false,
      'keeps all unsynced sectors': () => true,
      'keeps every other unsynced sector': (_file, sector, write) => (sector + write) % 2 === 0,
      'kills only the process': 'kill',
    };
    for (const [how, keeps] of sampleOf(Object.entries(ends), 2))
      it(how, () => {
        const bases = new Set<number>();
        let operations = 0;
        let isComplete = false;
        for (; !isComplete; operations++) {
          const telling = new Telling(story, operations);
          ({ isComplete } = telling);
          bases.add(telling.end(keeps).base.index);
          expect(operations).toBeLessThan(1_000);
        }
        expect(operations).toBeGreaterThan(100);
        // Bases seen: the start of the log, compaction points, and both installed snapshots.
        expect(bases.size).toBeGreaterThan(4);
      });
  },
);
