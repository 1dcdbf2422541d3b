/**
 * A small log with a fully known history, for recovery tests: the position of every batch, and the
 * state that must be recovered if that batch is the last.
 */
import { type Entry, proposal } from '../../machines/state/entry.js';
import { SectorDisk } from '../../sim/disks/disk.js';
import type { Disk, DiskFile } from '../store/disk.js';
import type { Identity, LogStore } from '../store/logStore.js';
import { segmentHeaderBytes, segmentNumber } from '../store/wal/walFormat.js';
import type { RecoveredLog, SegmentContents } from '../store/wal/walRecovery.js';
import { walStore } from '../store/wal/walStore.js';

export const identity: Identity = { clusterId: 'proof', serverId: 's1', storeId: 'store-1' };

/** A batch as it was written to disk. */
export interface WrittenBatch {
  readonly segment: number;
  readonly start: number;
  readonly end: number;
  readonly bytes: Uint8Array;
  /** The expected recovered state, as text, if this is the last batch. */
  readonly state: string;
}

export interface History {
  readonly segmentBytes: number;
  readonly batches: readonly WrittenBatch[];
  /** The final segment files. The last one is the spare. */
  readonly segments: readonly SegmentContents[];
}

/** A store operation that produces exactly one batch. */
export interface Step {
  readonly entries?: readonly Entry[];
  readonly vote?: readonly [term: number, votedFor: string | undefined];
  readonly knownStore?: readonly [serverId: string, storeId: string];
}

export function entry(index: number, term: number, bytes: Uint8Array): Entry {
  return { ...proposal('command', bytes), index, term, stampMs: 1_700_000_000_000 + index };
}

/** Returns `length` nonzero bytes. */
export function nonZeroBytes(length: number, first = 1): Uint8Array {
  return new Uint8Array(length).map((_, i) => 1 + ((first + i * 7) % 255));
}

/**
 * The log that the tests truncate, tear and corrupt. It spans two segments, and has votes,
 * overwritten entries, all-zero entries and an empty entry.
 */
export const smallLog: readonly Step[] = [
  { vote: [1, 's1'] },
  {
    entries: [
      entry(1, 1, nonZeroBytes(40)),
      entry(2, 1, nonZeroBytes(100)),
      entry(3, 1, nonZeroBytes(11)),
    ],
  },
  { entries: [entry(4, 1, new Uint8Array(0))] },
  { entries: [entry(5, 1, new Uint8Array(1024))] },
  { knownStore: ['s2', 'store-2'] },
  { vote: [2, 's3'], entries: [entry(3, 2, nonZeroBytes(150)), entry(4, 2, nonZeroBytes(1))] },
  { entries: [entry(5, 2, nonZeroBytes(700, 9))] },
  { entries: [entry(6, 2, nonZeroBytes(90))] },
  { entries: [entry(7, 2, nonZeroBytes(20))] },
  { entries: [entry(8, 2, new Uint8Array(700)), entry(9, 2, nonZeroBytes(600))] },
  { vote: [3, undefined] },
  { entries: [entry(10, 3, nonZeroBytes(600, 5)), entry(11, 3, new Uint8Array(1_100))] },
];

/** Applies `steps` to a store, one batch each, and records the batches and expected states. */
export function recordHistory(steps: readonly Step[], segmentBytes: number): History {
  const disk = new SectorDisk((_kind, _file, run) => run());
  const batches: WrittenBatch[] = [];
  let state = '';
  const onWrite = (name: string, start: number, written: Uint8Array): void => {
    const segment = segmentNumber(name)!;
    if (start < segmentHeaderBytes) return;
    const bytes = written.slice();
    batches.push({ segment, start, end: start + bytes.length, bytes, state });
  };
  const model = newModel();
  const store = walStore({ disk: spyOnWrites(disk, onWrite), segmentBytes });
  open(store);
  const first = entry(1, 0, nonZeroBytes(20));
  state = stateText(model([{ entries: [first] }]));
  store.found(identity, 0, [first], throwIfError);
  for (const [position, step] of steps.entries()) {
    state = stateText(model([step]));
    perform(store, position + 1, step);
  }
  store.close(() => {});
  return { segmentBytes, batches, segments: readSegments(disk) };
}

function perform(store: LogStore, number: number, { entries = [], vote, knownStore }: Step): void {
  if (knownStore !== undefined) store.remember(...knownStore);
  else {
    const [currentTerm, votedFor] = vote ?? [0, undefined];
    store.append({ number, currentTerm, votedFor, isVote: vote !== undefined, entries });
  }
}

interface State {
  readonly currentTerm: number;
  readonly votedFor: string | undefined;
  readonly entries: readonly Entry[];
  readonly knownStores: readonly (readonly [string, string])[];
}

/** Returns a reference model that computes the expected state independently of the store. */
function newModel(): (steps: readonly Step[]) => State {
  let currentTerm = 0;
  let votedFor: string | undefined;
  let entries: readonly Entry[] = [];
  let knownStores: readonly (readonly [string, string])[] = [];
  return (steps) => {
    for (const step of steps) {
      if (step.vote !== undefined) [currentTerm, votedFor] = step.vote;
      if (step.knownStore !== undefined) knownStores = [...knownStores, step.knownStore];
      const from = step.entries?.[0]?.index ?? Number.POSITIVE_INFINITY;
      entries = [...entries.filter(({ index }) => index < from), ...(step.entries ?? [])];
    }
    return { currentTerm, votedFor, entries, knownStores };
  };
}

function stateText({ currentTerm, votedFor, entries, knownStores }: State): string {
  const texts = entries.map(
    ({ index, term, kind, stampMs, bytes }) =>
      `${index} ${term} ${kind} ${stampMs} ${digest(bytes)}`,
  );
  return JSON.stringify([currentTerm, votedFor, knownStores, texts]);
}

/** A hash that is independent of the CRC under test. */
function digest(bytes: Uint8Array): string {
  let sum = 7;
  for (let i = 0; i < bytes.length; i++) sum = (Math.imul(sum, 31) + bytes[i]!) | 0;
  return `${bytes.length}:${sum}`;
}

/** Formats the recovered state for comparison with {@link WrittenBatch.state}. */
export function recoveredText({ replay }: Pick<RecoveredLog, 'replay'>): string {
  const { currentTerm, votedFor, entries, knownStores } = replay;
  return stateText({ currentTerm, votedFor, entries, knownStores: [...knownStores] });
}

export function readSegments(disk: Disk): SegmentContents[] {
  const segments: SegmentContents[] = [];
  disk.list((_error, names) => {
    for (const name of names) {
      const number = segmentNumber(name);
      if (number !== undefined)
        disk.read(name, (_failure, bytes) => segments.push({ number, bytes }));
    }
  });
  return segments;
}

/** Wraps a disk so that every file write is reported to `onWrite`. */
function spyOnWrites(
  disk: Disk,
  onWrite: (name: string, offset: number, bytes: Uint8Array) => void,
): Disk {
  const spyOnFile = (file: DiskFile): DiskFile => ({
    name: file.name,
    write(offset, bytes, done) {
      onWrite(file.name, offset, bytes);
      file.write(offset, bytes, done);
    },
    sync: (done) => file.sync(done),
    close: (done) => file.close(done),
  });
  return {
    place: disk.place,
    prepare: (done) => disk.prepare(done),
    list: (done) => disk.list(done),
    read: (name, done) => disk.read(name, done),
    open: (name, done) => disk.open(name, (error, file) => done(error, file && spyOnFile(file))),
    create: (name, size, done) =>
      disk.create(name, size, (error, file) => done(error, file && spyOnFile(file))),
    openToRead: (name, done) => disk.openToRead(name, done),
    grow: (name, done) => disk.grow(name, done),
    replace: (name, bytes, done) => disk.replace(name, bytes, done),
    remove: (name, done) => disk.remove(name, done),
  };
}

function open(store: LogStore): void {
  store.open(throwIfError);
}

function throwIfError(error: Error | undefined): void {
  if (error !== undefined) throw error;
}
