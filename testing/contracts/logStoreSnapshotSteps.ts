/** Snapshot helpers. */
import type {
  LogStore,
  Recovered,
  SnapshotReader,
  SnapshotWriter,
  Write,
} from '../../actors/store/logStore.js';
import type { LogBase } from '../../machines/log.js';
import { ask } from './ask.js';
import { decodeUtf8, encodeUtf8 } from './bytesOf.js';
import { check } from './check.js';
import { entriesWrite, entry } from './logStoreSteps.js';

/** The last entry that a snapshot covers. */
export function baseAt(index: number, term = 1): LogBase {
  return { index, term, stampMs: 0 };
}

export function beginSnapshot(store: LogStore, base: LogBase): Promise<SnapshotWriter> {
  return ask((done) => store.createSnapshot(base, done));
}

/** Writes a snapshot with one chunk for each text, and commits it. */
export async function writeSnapshot(
  store: LogStore,
  base: LogBase,
  ...texts: string[]
): Promise<void> {
  const writer = await beginSnapshot(store, base);
  for (const text of texts) await ask((done) => writer.write(encodeUtf8(text), done));
  await ask((done) => writer.commit(done));
}

export function openSnapshot(store: LogStore, base: LogBase): Promise<SnapshotReader> {
  return ask((done) => store.openSnapshot(base, done));
}

/** Reads a range of a snapshot as text. */
export async function readPart(
  reader: SnapshotReader,
  offset: number,
  length: number,
): Promise<string> {
  return decodeUtf8(await ask<Uint8Array>((done) => reader.read(offset, length, done)));
}

/** Reads a whole snapshot as text. */
export async function readSnapshot(store: LogStore, base: LogBase): Promise<string> {
  const reader = await openSnapshot(store, base);
  const text = await readPart(reader, 0, reader.length);
  reader.close();
  return text;
}

/** Returns one write for each entry from index `from` to `to`, numbered from `number`. */
export function entryWrites(
  from: number,
  to: number,
  { term = 1, number = from, length = 400 } = {},
): Write[] {
  return Array.from({ length: to - from + 1 }, (_, i) =>
    entriesWrite(number + i, [entry(from + i, term, `${from + i}`.padStart(length, '.'))]),
  );
}

/** Checks for a snapshot at `covered` and a contiguous log up to `last`. Returns the log's base. */
export function checkSnapshotAndLog(recovered: Recovered, covered: number, last: number): LogBase {
  const { base, entries: kept } = recovered;
  check(recovered.snapshot?.index === covered, `snapshot ${recovered.snapshot?.index}`);
  check(base.index <= covered, `the log starts after ${base.index}, the snapshot is at ${covered}`);
  const indexes = kept.map(({ index }) => index);
  const wanted = Array.from({ length: last - base.index }, (_, i) => base.index + 1 + i);
  check(String(indexes) === String(wanted), `entries ${String(indexes)} after ${base.index}`);
  return base;
}
