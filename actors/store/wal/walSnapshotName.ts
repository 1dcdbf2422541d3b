/**
 * Snapshot file names. A name encodes all that the store knows about a snapshot: the group, and the
 * index, term and log time of the last included entry. The file's content is opaque.
 */
import type { LogBase } from '../../../machines/state/log.js';

const snapshotPattern = /^snapshot-(\d+)-(\d{16})-(\d+)-(\d+)\.snap$/;
/** Matches the temporary file of a snapshot that is being written or was never committed. */
const partPattern = /^snapshot-.*\.part$/;

/** Returns a name that sorts by index, like `snapshot-0-0000000000001200-7-1700000000000.snap`. */
export function snapshotFileName({ index, term, stampMs }: LogBase, group = 0): string {
  return `snapshot-${group}-${String(index).padStart(16, '0')}-${term}-${stampMs}.snap`;
}

/** Returns the temporary name of a snapshot. `sequence` makes it unique to one writer. */
export function snapshotPartName(base: LogBase, sequence: number, group = 0): string {
  return snapshotFileName(base, group).replace(/snap$/, `${sequence}.part`);
}

/** The inverse of {@link snapshotFileName}. Returns undefined for other files and other groups. */
export function parseSnapshotFileName(name: string, group = 0): LogBase | undefined {
  const fields = snapshotPattern.exec(name);
  if (fields === null) return undefined;
  const base = { index: Number(fields[2]), term: Number(fields[3]), stampMs: Number(fields[4]) };
  return snapshotFileName(base, group) === name ? base : undefined;
}

export function isSnapshotPart(name: string): boolean {
  return partPattern.test(name);
}

/** Whether snapshot `a` is newer than `b`, by index and then by term. */
export function isNewerSnapshot(a: LogBase, b: LogBase): boolean {
  return a.index === b.index ? a.term > b.term : a.index > b.index;
}
