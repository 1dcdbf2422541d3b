/** Reads a stopped server's identity, members, last entry and commit index, changing nothing. */
import type { Configuration } from '../../machines/state/configuration.js';
import { noSnapshot, type Snapshot } from '../../machines/state/context.js';
import type { Entry, EntryKind } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import { recoveredConfiguration, recoveredFingerprint } from '../bootstrap.js';
import { restoreSnapshot } from '../snapshots/restoreSnapshot.js';
import { SnapshotDamaged } from '../snapshots/snapshotDecoder.js';
import type { Disk, Done } from '../store/disk.js';
import { type Identity, type Recovered, StoreDamaged } from '../store/logStore.js';
import { folderRemedy } from '../store/recoveryAdvice.js';
import { readWalFolder, toRecoveredState, type WalFolder } from '../store/wal/walFolder.js';
import { snapshotFileName } from '../store/wal/walSnapshotName.js';
import { SnapshotFiles } from '../store/wal/walSnapshots.js';

export interface FolderSurvey {
  readonly identity: Identity;
  readonly currentTerm: number;
  /** The last log entry; index 0 if there is none. */
  readonly last: LogBase;
  /** The kinds of the last two log entries. Entries already replaced by a snapshot are omitted. */
  readonly lastKinds: readonly EntryKind[];
  /** The entries that the log still holds. */
  readonly entries: readonly Entry[];
  /** The last index that the newest snapshot includes; 0 if there is no snapshot. */
  readonly snapshotIndex: number;
  /** A lower bound on the commit index. */
  readonly commitIndex: number;
  /** The latest configuration in the log, committed or not. */
  readonly configuration: Configuration;
  /** The cluster's fingerprint, which lists its initial members. */
  readonly founding: string;
}

/** A state machine that discards restored data, to verify a snapshot in constant memory. */
const discardingStateMachine: Pick<BytesStateMachine, 'beginRestore' | 'restore'> = {
  beginRestore: () => ({ push() {}, finish() {} }),
  restore() {},
};

/**
 * Inspects a data folder. Calls back with undefined if the folder is uninitialized, and with an
 * error if it is damaged or in use.
 */
export function surveyFolder(disk: Disk, done: Done<FolderSurvey | undefined>): void {
  withSurveyedFolder(disk, done, (survey, finish) => finish(undefined, survey));
}

/** Inspects a data folder as `surveyFolder` does, and keeps it locked until `use` has finished. */
export function withSurveyedFolder<T>(
  disk: Disk,
  done: Done<T>,
  use: (survey: FolderSurvey | undefined, finish: Done<T>) => void,
): void {
  const noResult = undefined as T;
  disk.prepare((lockError, release) => {
    if (lockError !== undefined) return done(lockError, noResult);
    const finish: Done<T> = (error, result) => release(() => done(error, result));
    readWalFolder(disk, (error, folder) => {
      if (error !== undefined) return finish(error, noResult);
      if (folder === undefined) return use(undefined, finish);
      readNewestSnapshot(disk, folder, (readError, snapshot) => {
        if (readError !== undefined) return finish(readError, noResult);
        use(surveyOf(toRecoveredState(folder), snapshot), finish);
      });
    });
  });
}

function readNewestSnapshot(
  disk: Disk,
  { newestSnapshot: newestBase, snapshots }: WalFolder,
  done: Done<Snapshot>,
): void {
  if (newestBase === undefined) return done(undefined, noSnapshot);
  const storedSnapshots = new SnapshotFiles(disk, snapshots);
  const options = {
    store: { openSnapshot: storedSnapshots.open.bind(storedSnapshots) },
    stateMachine: discardingStateMachine,
    base: newestBase,
    defer: (run: () => void) => run(),
    isCancelled: () => false,
  };
  restoreSnapshot(options, (error, restored) => {
    storedSnapshots.close(() => {
      if (restored !== undefined) return done(undefined, restored.head);
      const isDamaged = error instanceof SnapshotDamaged;
      const file = `${disk.place}/${snapshotFileName(newestBase)}`;
      done(
        isDamaged ? new StoreDamaged(file, error.offset, error.problem, folderRemedy) : error,
        noSnapshot,
      );
    });
  });
}

function surveyOf(recovered: Recovered, snapshot: Snapshot): FolderSurvey {
  const { identity, currentTerm, base, entries, commitIndex = 0 } = recovered;
  const { index, term, stampMs } = entries.at(-1) ?? base;
  const configuration = recoveredConfiguration(recovered, snapshot);
  return {
    identity: identity!,
    currentTerm,
    last: { index, term, stampMs },
    lastKinds: entries.slice(-2).map(({ kind }) => kind),
    entries,
    snapshotIndex: snapshot.base.index,
    commitIndex: Math.max(commitIndex, snapshot.base.index),
    configuration,
    founding: recoveredFingerprint(recovered, configuration),
  };
}
