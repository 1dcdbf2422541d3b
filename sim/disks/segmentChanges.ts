/**
 * Reports when a log segment is created, first written to, or deleted. A restart at these moments
 * takes rarely used recovery paths.
 */
import type { Disk, DiskFile } from '../../actors/store/disk.js';
import { segmentHeaderBytes, segmentNumber } from '../../actors/store/wal/walFormat.js';

/** The fault trigger for a segment change; undefined for the creation of a spare segment. */
export type SegmentTrigger = 'turner' | 'remover' | undefined;

/** Patches `disk` to call `onChange` for every segment change. */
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

/** Calls `onFirstBatch` for a write directly after the segment header. */
function watchFirstBatch(file: DiskFile, onFirstBatch: () => void): DiskFile {
  return {
    ...file,
    write: (offset, bytes, done) => {
      if (offset === segmentHeaderBytes) onFirstBatch();
      file.write(offset, bytes, done);
    },
  };
}
