/**
 * Manages the segment files: the full segments, the current one and a preallocated spare.
 *
 * The spare is created in advance, so rotation does not wait for preallocation, and a full disk is
 * detected while there is still space for term and vote.
 */
import { type Disk, type DiskFile, type Done, type HasTime, isLackOfRoom } from '../disk.js';
import type { Batch } from './walBatches.js';
import { segmentHeaderBytes, segmentName } from './walFormat.js';
import type { WalLimits } from './walLimits.js';
import { commitRecordBytes } from './walRecords.js';
import type { UsedSegment } from './walRecovery.js';

/** A segment that is open for writing. */
export interface Segment {
  readonly number: number;
  readonly file: DiskFile;
  /** Offset of the next batch. */
  offset: number;
  /** Preallocated size, in bytes. Only a batch larger than a whole segment writes past it. */
  readonly capacity: number;
  /** Number of records, excluding the checkpoint. */
  records: number;
  /** Highest entry or base index ever written to the segment; 0 if there is none. */
  indexMax: number;
}

/** Notifications from the segments to the store. */
export interface SegmentListener {
  /** Reports whether there is space for a spare. `wasRequested` if `checkSpace` asked for it. */
  room(hasRoom: boolean, isAsked: boolean): void;
  /** Creating the spare failed for a reason other than lack of space. */
  failed(error: Error): void;
}

export interface WalSegmentsOptions {
  readonly disk: Disk;
  readonly limits: WalLimits;
  /** Encodes the header of the segment with the given number. */
  readonly header: (number: number) => Uint8Array;
  readonly full: readonly UsedSegment[];
  readonly current: Segment;
  readonly spare: Segment | undefined;
  readonly listener: SegmentListener;
}

type SegmentDone = (error: Error | undefined, segment: Segment | undefined) => void;

/** Preallocation is throttled only while it leads the current segment's offset by this factor. */
const spareLead = 1.5;

export class WalSegments {
  readonly #options: WalSegmentsOptions;
  /** Segments before the current one, oldest first. */
  readonly #full: UsedSegment[];
  #current: Segment;
  #spare: Segment | undefined;
  /** Whether the current segment has a durable batch. False only just after a rotation. */
  #isBegun = true;
  #isCreating = false;
  /** Whether an operation is blocked on the spare, which disables throttling. */
  #isAwaited = false;
  /** Whether creating the spare failed for lack of space. Only `retry` makes another attempt. */
  #lacksRoom = false;
  #isAsked = false;
  #whenCreated: (() => void) | undefined;

  constructor(options: WalSegmentsOptions) {
    this.#options = options;
    this.#full = [...options.full];
    this.#current = options.current;
    this.#spare = options.spare;
  }

  get isCreating(): boolean {
    return this.#isCreating;
  }

  /** Whether the batch can be written now, to the current segment or the spare. */
  hasPlaceFor(batch: Batch): boolean {
    // A commit index record may be added when the batch is dequeued.
    return this.#fits(batch, commitRecordBytes) || this.#spare !== undefined;
  }

  /**
   * Calls back with the segment for the batch, rotating to the spare if necessary. Requires
   * `canAccept(batch)`. A batch larger than a segment extends the file.
   */
  reserve(batch: Batch, done: (segment: Segment) => void): void {
    if (this.#fits(batch)) return done(this.#current);
    const { number, indexMax, records, file } = this.#current;
    const spare = this.#spare!;
    file.close(() => {
      this.#full.push({ number, indexMax, records });
      this.#current = spare;
      this.#spare = undefined;
      this.#isBegun = false;
      done(spare);
    });
  }

  /** Notes that the last batch is durable. Returns whether it was the first of its segment. */
  wrote(): boolean {
    const wasBegun = this.#isBegun;
    this.#isBegun = true;
    return !wasBegun;
  }

  /**
   * Starts creating the spare, unless one exists or the disk is known to be full. Waits until the
   * current segment has a durable batch, because recovery infers that from the spare's existence.
   */
  prepareSpare(): void {
    if (this.#spare !== undefined || this.#isCreating || this.#lacksRoom || !this.#isBegun) return;
    const { disk, limits, header } = this.#options;
    this.#isCreating = true;
    const number = this.#current.number + 1;
    const created: SegmentDone = (error, segment) => {
      this.#isCreating = false;
      this.#isAwaited = false;
      this.#spare = segment;
      this.#answerRoom(error);
      this.#whenCreated?.();
    };
    createSegment(disk, number, limits.segmentBytes, header, created, this.#hasTime);
  }

  /** Like `prepareSpare`, but unthrottled, because a batch is waiting for the spare. */
  awaitSpare(): void {
    this.#isAwaited = true;
    this.prepareSpare();
  }

  /** Allows throttling while preallocation is well ahead and nothing is blocked on the spare. */
  readonly #hasTime: HasTime = (allocatedBytes) =>
    !this.#isAwaited && allocatedBytes > spareLead * this.#current.offset;

  /** Retries creating the spare, if necessary, and always notifies the listener. */
  findRoom(): void {
    this.#isAsked = true;
    if (this.#spare === undefined) this.retry();
    else this.#answerRoom(undefined);
  }

  /** Retries creating the spare, for example after a deletion has freed space. */
  retry(): void {
    this.#isAwaited ||= this.#lacksRoom || this.#isAsked;
    this.#lacksRoom = false;
    this.prepareSpare();
  }

  /** Returns the oldest segment if no index ever written to it exceeds `index`. */
  droppable(index: number): UsedSegment | undefined {
    const [oldest] = this.#full;
    // Older segments are obsolete only once the current segment's checkpoint is durable.
    return this.#isBegun && oldest !== undefined && oldest.indexMax <= index ? oldest : undefined;
  }

  /** Forgets the oldest segment after its file was deleted. */
  dropped(): void {
    this.#full.shift();
  }

  /** Calls back once all segment files are closed. */
  close(done: () => void): void {
    if (this.#isCreating) {
      this.#isAwaited = true;
      this.#whenCreated = () => this.close(done);
      return;
    }
    this.#current.file.close(() => {
      if (this.#spare === undefined) done();
      else this.#spare.file.close(() => done());
    });
  }

  /** Whether the batch fits in the current segment. */
  #fits({ writer, records }: Batch, moreBytes = 0): boolean {
    const { offset, capacity, records: recordsBefore } = this.#current;
    if (offset + writer.length + moreBytes > capacity) return false;
    // On a full disk, ignore the record limit so that term and vote stay writable.
    return this.#lacksRoom || recordsBefore + records <= this.#options.limits.segmentRecordsMax;
  }

  #answerRoom(error: Error | undefined): void {
    if (error !== undefined && !isLackOfRoom(error)) return this.#options.listener.failed(error);
    this.#lacksRoom = error !== undefined;
    const isAsked = this.#isAsked;
    this.#isAsked = false;
    this.#options.listener.room(!this.#lacksRoom, isAsked);
  }
}

/** Creates a segment and calls back once its header is durable. Removes the file on failure. */
export function createSegment(
  disk: Disk,
  number: number,
  segmentBytes: number,
  header: (number: number) => Uint8Array,
  done: SegmentDone,
  hasTime?: HasTime,
): void {
  const name = segmentName(number);
  const created: Done<DiskFile> = (error, file) => {
    if (error !== undefined) return done(error, undefined);
    const offset = segmentHeaderBytes;
    const segment = { number, file, offset, capacity: segmentBytes, records: 0, indexMax: 0 };
    writeDurably(file, 0, header(number), (failure) => {
      if (failure === undefined) done(undefined, segment);
      else file.close(() => disk.remove(name, () => done(failure, undefined)));
    });
  };
  disk.create(name, segmentBytes, created, hasTime);
}

/** Writes `bytes` and then syncs the file. */
export function writeDurably(
  file: DiskFile,
  offset: number,
  bytes: Uint8Array,
  done: (error: Error | undefined) => void,
): void {
  file.write(offset, bytes, (error) => {
    if (error !== undefined) done(error);
    else file.sync((failure) => done(failure));
  });
}
