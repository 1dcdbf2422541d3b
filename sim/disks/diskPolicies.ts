/** A simulated disk's policies: when operations complete or fail, and what survives a crash. */

/** The class of a disk operation. `read` includes listing, opening and closing. */
export type DiskOperation = 'read' | 'write' | 'sync';

/** Decides when a disk operation completes, by calling `run` exactly once, now or later. */
export type DiskSchedule = (kind: DiskOperation, file: string, run: () => void) => void;

/** Returns the error for an operation on `file`, or undefined. A failed write has no effect. */
export type DiskFault = (kind: DiskOperation, file: string) => Error | undefined;

/**
 * Decides whether a sector of an unsynced write survives a crash. `write` is the write's sequence
 * number, which keeps increasing across crashes.
 */
export type KeepSector = (file: string, sector: number, write: number) => boolean;

/** The contents of a disk's files, by name. */
export type DiskImage = ReadonlyMap<string, Uint8Array>;

/** A pending operation on a whole file. A crash applies it either fully or not at all. */
export interface PendingChange {
  readonly file: string;
  readonly number: number;
  readonly apply: () => void;
}
