/** Options of the write-ahead log. */
import type { Disk } from '../disk.js';

/** Options of `walStore`: the disk and the segment limits. */
export interface WalStoreOptions {
  /** The disk that holds the log. No other store may use it while this one is open. */
  readonly disk: Disk;
  /**
   * The group number, which is stored in every record and snapshot name; 0 by default. A log can be
   * opened only with the group number that it was written with.
   */
  readonly group?: number;
  /** Size of a segment: 2 KiB to 2 GiB, default 16 MiB. A larger entry extends its segment. */
  readonly segmentBytes?: number;
  /**
   * Maximum number of records (entries, votes, log resets, peer store ids) in a segment; at least
   * 1, and unlimited by default. Does not apply to the bootstrap batch, or while the disk has no
   * space for another segment.
   */
  readonly segmentRecordsMax?: number;
}
