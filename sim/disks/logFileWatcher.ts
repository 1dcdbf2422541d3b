/**
 * Watches the log files of a server, and reports when a restart truncates a partly written log
 * tail. Whenever a segment is created, first written to, or deleted, the watcher also runs recovery
 * on a copy of the disk. Random crashes rarely hit these moments.
 */
import type { Disk, DiskFile } from '../../actors/store/disk.js';
import type { Recovered } from '../../actors/store/logStore.js';
import { segmentHeaderBytes, segmentNumber } from '../../actors/store/wal/walFormat.js';
import { walStore } from '../../actors/store/wal/walStore.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { HostEnvironment } from '../hostEnvironment.js';
import type { DataFolder } from './dataFolder.js';
import { SectorDisk } from './disk.js';

interface LogOwner {
  readonly number: number;
  readonly id: ServerId;
  readonly disk: SectorDisk;
  readonly folder: DataFolder;
  /** The running server; undefined before the first start and while the server is down. */
  readonly actor: object | undefined;
}

/** Reports torn log tails and segment changes to the invariant checkers and fault scheduler. */
export function watchLog(
  owner: LogOwner,
  { observer, onTrigger }: Pick<HostEnvironment<never, never>, 'observer' | 'onTrigger'>,
): void {
  const { disk, number } = owner;
  watchTornTails(disk, (bytes) => observer.tornTailCut(owner, bytes));
  watchSegmentChanges(disk, (trigger) => {
    if (owner.actor === undefined) return;
    if (trigger !== undefined) onTrigger(number, trigger);
    if (!owner.folder.hasLostState) observer.folderCopied(owner, () => recoverCopy(disk));
  });
}

/**
 * Returns the state that a server would recover after a power loss, using a copy of the durable
 * data.
 * @throws Error if recovery fails
 */
export function recoverCopy(disk: SectorDisk): Recovered {
  const copy = new SectorDisk((_kind, _file, run) => run(), `a copy of ${disk.place}`);
  copy.restoreImage(disk.image('durable'));
  let result: Recovered | undefined;
  walStore({ disk: copy }).open((error, recovered) => {
    if (error !== undefined) throw error;
    result = recovered;
  });
  return result!;
}

/**
 * The fault trigger that a change of log segments fires. It is `turner` for the first write to a
 * new segment, `remover` for a deletion, and undefined when an empty segment is preallocated.
 */
export type SegmentTrigger = 'turner' | 'remover' | undefined;

export function watchSegmentChanges(disk: Disk, onChange: (trigger: SegmentTrigger) => void): void {
  const create = disk.create.bind(disk);
  const remove = disk.remove.bind(disk);
  disk.create = (name, size, done) =>
    create(name, size, (error, file) => {
      const isSegment = error === undefined && segmentNumber(name) !== undefined;
      if (isSegment) onChange(undefined);
      done(error, isSegment ? watchFirstBatch(file, () => onChange('turner')) : file);
    });
  disk.remove = (name, done) =>
    remove(name, (error) => {
      if (error === undefined && segmentNumber(name) !== undefined) onChange('remover');
      done(error);
    });
}

/** Wraps a segment file to call `onFirstBatch` when the first records are written to it. */
function watchFirstBatch(file: DiskFile, onFirstBatch: () => void): DiskFile {
  return {
    ...file,
    write: (offset, bytes, done) => {
      if (offset === segmentHeaderBytes) onFirstBatch();
      file.write(offset, bytes, done);
    },
  };
}

/**
 * Patches `disk` to call `onTruncated` with the number of bytes that recovery changes in a file.
 * To truncate a torn tail, a server rewrites its last batch and zeroes the bytes after it.
 */
export function watchTornTails(disk: SectorDisk, onTruncated: (bytes: number) => void): void {
  const open = disk.open.bind(disk);
  disk.open = (name, done) =>
    open(name, (error, file) => {
      const original = error === undefined ? disk.image().get(name)! : undefined;
      done(error, original === undefined ? file : watchFirstWrite(file, original, onTruncated));
    });
}

/** Wraps a reopened file to watch its first write, the only one that can be part of recovery. */
function watchFirstWrite(
  file: DiskFile,
  original: Uint8Array,
  onTruncated: (bytes: number) => void,
): DiskFile {
  let hasBeenWritten = false;
  return {
    ...file,
    write: (offset, bytes, done) => {
      const changedByteCount = hasBeenWritten
        ? 0
        : bytes.filter((byte, n) => byte !== original[offset + n]).length;
      hasBeenWritten = true;
      if (changedByteCount > 0) onTruncated(changedByteCount);
      file.write(offset, bytes, done);
    },
  };
}
