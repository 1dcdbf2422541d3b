/**
 * Manages the segment files: the full segments, the current one and a preallocated spare.
 *
 * The spare is created in advance, so rotation does not wait for preallocation, and a full disk is
 * detected while there is still space for term and vote.
 */
import { type Disk, type DiskFile, type Done, type HasTime, isOutOfSpace } from '../disk.js';
import type { Batch } from './walBatches.js';
import { segmentHeaderBytes, segmentName } from './walFormat.js';
import type { WalLimits } from './walLimits.js';
import { commitRecordBytes } from './walRecords.js';
import type { UsedSegment } from './walRecovery.js';

/** A segment that is open for writing. */
export interface Segment {
  readonly number: number;
  readonly file: DiskFile;
  /** File offset at which the next batch will be written. */
  offset: number;
  /** Preallocated size, in bytes. Only a batch larger than a whole segment writes past it. */
  readonly capacity: number;
  /** Number of records, excluding the checkpoint. */
  recordCount: number;
  /** Highest index of an entry or a log reset ever written to the segment; 0 if there is none. */
  indexMax: number;
}

/** Notifications from the segments to the store. */
export interface SegmentListener {
  /** Reports whether a spare segment fits on disk. `wasRequested` is true after `checkSpace`. */
  spaceChecked(hasSpace: boolean, wasRequested: boolean): void;
  /** Called if creating the spare segment failed for a reason other than lack of space. */
  failed(error: Error): void;
}

export interface WalSegmentsOptions {
  readonly disk: Disk;
  readonly limits: WalLimits;
  readonly encodeHeader: (number: number) => Uint8Array;
  /** Segments before the current one, oldest first. */
  readonly fullSegments: readonly UsedSegment[];
  readonly current: Segment;
  readonly spare: Segment | undefined;
  readonly listener: SegmentListener;
}

type SegmentCallback = (error: Error | undefined, segment: Segment | undefined) => void;

/** Filling the spare segment may pause at this multiple of the current segment's used bytes. */
const spareHeadStartFactor = 1.5;

export class WalSegments {
  readonly #options: WalSegmentsOptions;
  /** Segments before the current one, oldest first. */
  readonly #fullSegments: UsedSegment[];
  #current: Segment;
  #spare: Segment | undefined;
  /** Whether the current segment has a durable batch. False just after a segment switch. */
  #hasDurableBatch = true;
  /** The number of the segment that takes no further batch once there is a spare. */
  #endedNumber = 0;
  #isCreatingSpare = false;
  /** Whether an operation waits for the spare segment. If so, preallocation is not throttled. */
  #isSpareAwaited = false;
  /** Whether creating the spare segment failed for lack of space; see `retrySpareCreation`. */
  #isOutOfSpace = false;
  /** The number of the latest spare whose creation has failed. */
  #failedNumber = 0;
  #isReportRequested = false;
  #onSpareCreated: (() => void) | undefined;

  constructor(options: WalSegmentsOptions) {
    this.#options = options;
    this.#fullSegments = [...options.fullSegments];
    this.#current = options.current;
    this.#spare = options.spare;
  }

  get isCreatingSpare(): boolean {
    return this.#isCreatingSpare;
  }

  get hasSpare(): boolean {
    return this.#spare !== undefined;
  }

  get oldestNumber(): number {
    return (this.#fullSegments[0] ?? this.#current).number;
  }

  /** Treats the current segment as full, without delaying a write. Returns its number. */
  endCurrent(): number {
    return (this.#endedNumber = this.#current.number);
  }

  /** Returns the highest index in the segments up to `number`, once all of them are full. */
  indexMaxUpTo(number: number): number | undefined {
    if (this.#current.number <= number) return undefined;
    const segments = this.#fullSegments.filter((it) => it.number <= number);
    return segments.reduce((highest, it) => Math.max(highest, it.indexMax), 0);
  }

  /** Whether the batch fits now, in the current segment or in the preallocated next one. */
  canAccept(batch: Batch): boolean {
    // Leave space for a commit index record, which may be added when the batch is dequeued.
    return this.#fitsCurrentSegment(batch, commitRecordBytes) || this.#spare !== undefined;
  }

  /**
   * Calls back with the segment for the batch, rotating to the spare if necessary. Requires
   * `canAccept(batch)`. A batch larger than a segment extends the file.
   */
  reserve(batch: Batch, done: (segment: Segment) => void): void {
    if (this.#fitsCurrentSegment(batch)) return done(this.#current);
    const { number, indexMax, recordCount, file } = this.#current;
    const spare = this.#spare!;
    file.close(() => {
      this.#fullSegments.push({ number, indexMax, recordCount });
      this.#current = spare;
      this.#spare = undefined;
      this.#hasDurableBatch = false;
      done(spare);
    });
  }

  /** Notes that the last batch is durable. Returns whether it was the first of its segment. */
  markDurable(): boolean {
    const hadDurableBatch = this.#hasDurableBatch;
    this.#hasDurableBatch = true;
    return !hadDurableBatch;
  }

  /**
   * Starts creating the spare segment, unless a spare exists or the disk is known to be full. Does
   * nothing until the current segment has a durable batch. Recovery assumes that the segment before
   * a spare contains a batch.
   */
  prepareSpare(): void {
    if (
      this.#spare !== undefined ||
      this.#isCreatingSpare ||
      this.#isOutOfSpace ||
      !this.#hasDurableBatch
    )
      return;
    const { disk, limits, encodeHeader } = this.#options;
    this.#isCreatingSpare = true;
    const number = this.#current.number + 1;
    const create = (done: SegmentCallback): void =>
      createSegment(disk, number, limits.segmentBytes, encodeHeader, done, this.#mayThrottle);
    const onCreated: SegmentCallback = (error, segment) => {
      if (error !== undefined) this.#failedNumber = number;
      this.#isCreatingSpare = false;
      this.#isSpareAwaited = false;
      this.#spare = segment;
      this.#reportSpace(error);
      this.#onSpareCreated?.();
    };
    create((error, segment) => {
      const exists = (error as { code?: unknown } | undefined)?.code === 'EEXIST';
      if (!exists || number !== this.#failedNumber) return onCreated(error, segment);
      // The failed attempt has left its file, since some file systems need space to delete.
      disk.remove(segmentName(number), (failure) => {
        if (failure === undefined) create(onCreated);
        else onCreated(failure, undefined);
      });
    });
  }

  /** Starts creating the spare segment at full speed, because a batch is waiting for it. */
  prepareSpareUrgently(): void {
    this.#isSpareAwaited = true;
    this.prepareSpare();
  }

  /**
   * Whether preallocation of the spare segment may be throttled: nothing is waiting for the spare,
   * and its allocation is well ahead of the writes to the current segment.
   */
  readonly #mayThrottle: HasTime = (allocatedBytes) =>
    !this.#isSpareAwaited && allocatedBytes > spareHeadStartFactor * this.#current.offset;

  /** Retries creating the spare segment if needed. Always tells the listener if there is space. */
  checkSpace(): void {
    this.#isReportRequested = true;
    if (this.#spare === undefined) this.retrySpareCreation();
    else this.#reportSpace(undefined);
  }

  /** Retries creating the spare, for example after a deletion has freed space. */
  retrySpareCreation(): void {
    this.#isSpareAwaited ||= this.#isOutOfSpace || this.#isReportRequested;
    this.#isOutOfSpace = false;
    this.prepareSpare();
  }

  /** Returns the oldest segment if it can be deleted: it never held a log index above `index`. */
  oldestCoveredBy(index: number): UsedSegment | undefined {
    const [oldest] = this.#fullSegments;
    // Older segments are obsolete only once the current segment's checkpoint is durable.
    return this.#hasDurableBatch && oldest !== undefined && oldest.indexMax <= index
      ? oldest
      : undefined;
  }

  forgetOldest(): void {
    this.#fullSegments.shift();
  }

  /** Calls back once all segment files are closed. */
  close(done: () => void): void {
    if (this.#isCreatingSpare) {
      this.#isSpareAwaited = true;
      this.#onSpareCreated = () => this.close(done);
      return;
    }
    this.#current.file.close(() => {
      if (this.#spare === undefined) done();
      else this.#spare.file.close(() => done());
    });
  }

  #fitsCurrentSegment({ writer, recordCount }: Batch, extraBytes = 0): boolean {
    const { offset, capacity, recordCount: recordsBefore } = this.#current;
    if (offset + writer.length + extraBytes > capacity) return false;
    if (this.#current.number === this.#endedNumber && this.hasSpare) return false;
    // On a full disk, ignore the record limit so that term and vote stay writable.
    return (
      this.#isOutOfSpace || recordsBefore + recordCount <= this.#options.limits.segmentRecordsMax
    );
  }

  #reportSpace(error: Error | undefined): void {
    if (error !== undefined && !isOutOfSpace(error)) return this.#options.listener.failed(error);
    this.#isOutOfSpace = error !== undefined;
    const wasRequested = this.#isReportRequested;
    this.#isReportRequested = false;
    this.#options.listener.spaceChecked(!this.#isOutOfSpace, wasRequested);
  }
}

/** Creates a segment and calls back once its header is durable. Removes the file on failure. */
export function createSegment(
  disk: Disk,
  number: number,
  segmentBytes: number,
  encodeHeader: (number: number) => Uint8Array,
  done: SegmentCallback,
  hasTime?: HasTime,
): void {
  const name = segmentName(number);
  const onCreated: Done<DiskFile> = (error, file) => {
    if (error !== undefined) return done(error, undefined);
    const offset = segmentHeaderBytes;
    const segment = { number, file, offset, capacity: segmentBytes, recordCount: 0, indexMax: 0 };
    writeDurably(file, 0, encodeHeader(number), (failure) => {
      if (failure === undefined) done(undefined, segment);
      else file.close(() => disk.remove(name, () => done(failure, undefined)));
    });
  };
  disk.create(name, segmentBytes, onCreated, hasTime);
}

export function writeDurably(file: DiskFile, offset: number, bytes: Uint8Array, done: Done): void {
  file.write(offset, bytes, (error) => {
    if (error !== undefined) done(error);
    else file.sync((failure) => done(failure));
  });
}

/** Removes files one at a time, in order, and stops at the first error. */
export function removeAll(disk: Disk, names: readonly string[], done: Done): void {
  const [name, ...remaining] = names;
  if (name === undefined) return done(undefined);
  disk.remove(name, (error) => {
    if (error === undefined) removeAll(disk, remaining, done);
    else done(error);
  });
}
