/**
 * Reads a data folder and prepares it for writing.
 *
 * Reading modifies nothing. If the log is valid, `repairFolder` makes it durable before the server
 * sees it: after a process was killed, the last batch and the spare's header may exist only in the
 * page cache. Both are rewritten and synced, and a torn batch is overwritten with zeros. A sync
 * alone is not enough, because some systems mark pages as clean after a failed sync.
 */
import { type LogBase, logStart } from '../../../machines/state/log.js';
import { withoutSkipped } from '../../wire/skippedEntries.js';
import type { Disk, DiskFile, Done } from '../disk.js';
import { type Identity, type Recovered, StoreDamaged } from '../logStore.js';
import { isInterruptedBootstrap } from './walBootstrap.js';
import { segmentHeaderBytes, segmentName, segmentNumber } from './walFormat.js';
import { decodeIdentity, identityName, identityRemedy } from './walIdentity.js';
import { type RecoveredLog, recoverLog, type SegmentContents } from './walRecovery.js';
import { removeAll, type Segment, writeDurably } from './walSegments.js';
import { isNewerSnapshot, isSnapshotPart, parseSnapshotFileName } from './walSnapshotName.js';

export interface WalFolder {
  readonly identity: Identity;
  readonly log: RecoveredLog;
  readonly segments: readonly SegmentContents[];
  /** The last included entry of each committed snapshot. */
  readonly snapshots: readonly LogBase[];
  readonly newestSnapshot: LogBase | undefined;
  /** Names of leftover temporary files of uncommitted snapshots. */
  readonly partialSnapshots: readonly string[];
}

/** The recovered state of a folder that has not been bootstrapped. */
export const emptyRecovered: Recovered = {
  identity: undefined,
  currentTerm: 0,
  votedFor: undefined,
  snapshot: undefined,
  base: logStart,
  entries: [],
  knownStores: {},
};

/** Reads a folder. Calls back with undefined if the folder has not been completely bootstrapped. */
export function readWalFolder(disk: Disk, done: Done<WalFolder | undefined>, group = 0): void {
  disk.list((listError, names) => {
    if (listError !== undefined) return done(listError, undefined);
    const logFileNames = names.filter(
      (name) => name === identityName || segmentNumber(name) !== undefined,
    );
    readFiles(disk, logFileNames, (readError, files) => {
      if (readError !== undefined) return done(readError, undefined);
      let folder: WalFolder | undefined;
      try {
        folder = parseFolder(disk.place, group, names, files);
      } catch (error) {
        return done(error as Error, undefined);
      }
      done(undefined, folder);
    });
  });
}

function readFiles(
  disk: Disk,
  names: readonly string[],
  done: Done<ReadonlyMap<string, Uint8Array>>,
): void {
  const files = new Map<string, Uint8Array>();
  const readFrom = (position: number): void => {
    const name = names[position];
    if (name === undefined) return done(undefined, files);
    disk.read(name, (error, bytes) => {
      if (error !== undefined) return done(error, files);
      files.set(name, bytes);
      readFrom(position + 1);
    });
  };
  readFrom(0);
}

function parseFolder(
  folderPath: string,
  group: number,
  names: readonly string[],
  files: ReadonlyMap<string, Uint8Array>,
): WalFolder | undefined {
  const snapshots = names
    .map((name) => parseSnapshotFileName(name, group))
    .filter((base) => base !== undefined);
  const newest = snapshots.reduce<LogBase | undefined>(
    (newestSoFar, base) =>
      newestSoFar === undefined || isNewerSnapshot(base, newestSoFar) ? base : newestSoFar,
    undefined,
  );
  const segments = [...files]
    .filter(([name]) => name !== identityName)
    .map(([name, bytes]) => ({ number: segmentNumber(name)!, bytes }))
    .sort((a, b) => a.number - b.number);
  const identityBytes = files.get(identityName);
  if (identityBytes !== undefined) {
    const identity = decodeIdentity(`${folderPath}/${identityName}`, identityBytes);
    const log = recoverLog(folderPath, identity, segments, newest, group);
    return {
      identity,
      log,
      segments,
      snapshots,
      newestSnapshot: newest,
      partialSnapshots: names.filter(isSnapshotPart),
    };
  }
  if (newest === undefined && isInterruptedBootstrap(folderPath, segments)) return undefined;
  throw new StoreDamaged(
    `${folderPath}/${identityName}`,
    0,
    `the file is missing, although there is a ${newest === undefined ? 'log' : 'snapshot'}`,
    identityRemedy,
  );
}

/** Returns the state that the store reports to its server for a folder. */
export function toRecoveredState({ identity, log, newestSnapshot: newest }: WalFolder): Recovered {
  const { replay, reconciled } = log;
  const { base, entries } = reconciled;
  // A snapshot can become durable before its term has been persisted. In that case, this server
  // cannot have voted in that term.
  const isSnapshotTermNewer = newest !== undefined && newest.term > replay.currentTerm;
  return {
    identity,
    currentTerm: isSnapshotTermNewer ? newest.term : replay.currentTerm,
    votedFor: isSnapshotTermNewer ? undefined : replay.votedFor,
    snapshot: newest,
    base,
    entries: withoutSkipped(entries, identity.skipped),
    // `fromEntries` defines own properties, so a server named `__proto__` is safe.
    knownStores: Object.fromEntries(replay.knownStores),
    ...(replay.commitIndex > 0 ? { commitIndex: replay.commitIndex } : {}),
  };
}

type RepairCallback = (error: Error | undefined, current?: Segment, spare?: Segment) => void;

/**
 * Makes the recovered state durable, and opens the current and the spare segment. On failure,
 * closes all files.
 */
export function repairFolder(disk: Disk, folder: WalFolder, done: RepairCallback): void {
  removeAll(disk, folder.partialSnapshots, (error) => {
    if (error === undefined) repairLog(disk, folder, done);
    else done(error);
  });
}

function repairLog(disk: Disk, folder: WalFolder, done: RepairCallback): void {
  const { lastBatch, lastBatchStart, tornRange } = folder.log;
  const content = segmentContent(folder, lastBatch.segment);
  const end = tornRange?.segment === lastBatch.segment ? tornRange.to : lastBatch.end;
  const bytes = new Uint8Array(end - lastBatchStart);
  bytes.set(content.subarray(lastBatchStart, lastBatch.end));
  openAndWrite(disk, lastBatch.segment, lastBatchStart, bytes, (error, file) => {
    if (error !== undefined) return done(error);
    const capacity = content.length;
    const current = { ...folder.log.usedSegments.at(-1)!, file, offset: lastBatch.end, capacity };
    repairSpare(disk, folder, (failure, spare) => {
      if (failure === undefined) done(undefined, current, spare);
      else file.close(() => done(failure));
    });
  });
}

/** Opens the spare segment and zeroes any torn batch in it. Removes it if it has no header. */
function repairSpare(disk: Disk, folder: WalFolder, done: Done<Segment | undefined>): void {
  const { spare, tornRange } = folder.log;
  if (spare === undefined) return done(undefined, undefined);
  const { number } = spare;
  if (!spare.hasHeader) return disk.remove(segmentName(number), (error) => done(error, undefined));
  const content = segmentContent(folder, number);
  const offset = segmentHeaderBytes;
  const bytes = new Uint8Array(tornRange?.segment === number ? tornRange.to : offset);
  bytes.set(content.subarray(0, offset));
  openAndWrite(disk, number, 0, bytes, (error, file) => {
    const capacity = content.length;
    if (error !== undefined) return done(error, undefined);
    done(undefined, { number, file, offset, capacity, recordCount: 0, indexMax: 0 });
  });
}

function segmentContent({ segments }: WalFolder, number: number): Uint8Array {
  return segments.find((segment) => segment.number === number)!.bytes;
}

function openAndWrite(
  disk: Disk,
  segment: number,
  offset: number,
  bytes: Uint8Array,
  done: Done<DiskFile>,
): void {
  disk.open(segmentName(segment), (error, file) => {
    if (error !== undefined) return done(error, file);
    writeDurably(file, offset, bytes, (failure) => {
      if (failure === undefined) done(undefined, file);
      else file.close(() => done(failure, file));
    });
  });
}
