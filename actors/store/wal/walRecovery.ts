/**
 * Crash recovery of the write-ahead log: validates the segments and rebuilds the log.
 *
 * A crash can leave only one thing after the last durable batch: a torn batch, in which some
 * sectors are written and the others are zero. That batch was never acknowledged, so it is
 * discarded. Anything else is corruption or tampering, and is rejected:
 *
 * - damage before an intact batch header, since a batch is written only after its predecessor is
 *   durable;
 * - a last batch with a bad checksum although all its sectors were written (it has no more all-zero
 *   sectors than its header states), since it may have been durable;
 * - a batch, segment or record out of order;
 * - missing leading entries that no snapshot covers.
 *
 * Recovery does no I/O: it takes bytes, and returns a value or throws {@link StoreDamaged}.
 */
import type { LogBase } from '../../../machines/state/log.js';
import { ByteReader } from '../../wire/bytes.js';
import { crc32 } from '../../wire/crc32.js';
import { UnknownCode } from '../../wire/wireError.js';
import { type Identity, StoreDamaged } from '../logStore.js';
import { folderRemedy, newerDataError } from '../recoveryAdvice.js';
import { countZeroSectors, isZero, sectorBytes, sectorEnd } from '../sectors.js';
import {
  type BatchEnd,
  type BatchHeader,
  batchHeaderBytes,
  checksumSeed,
  decodeSegmentHeader,
  findBatch,
  noBatch,
  readBatchHeader,
  segmentHeaderBytes,
  segmentName,
} from './walFormat.js';
import { type ReconciledLog, reconcileWithSnapshot, WalReplay } from './walReplay.js';
import { snapshotFileName } from './walSnapshotName.js';

export interface SegmentContents {
  readonly number: number;
  readonly bytes: Uint8Array;
}

/** A batch that a crash left partly written. It must be zeroed before the log is appended to. */
export interface TornRange {
  readonly segment: number;
  readonly from: number;
  readonly to: number;
}

/** A segment that contains at least one batch. */
export interface UsedSegment {
  readonly number: number;
  /** Number of records, excluding the checkpoint. */
  readonly recordCount: number;
  /** Highest index of an entry or a log reset ever written to the segment. */
  readonly indexMax: number;
}

export interface RecoveredLog {
  readonly replay: WalReplay;
  readonly reconciled: ReconciledLog;
  /** The segments that contain batches, oldest first. The last one contains the last batch. */
  readonly usedSegments: readonly UsedSegment[];
  readonly lastBatch: BatchEnd;
  /** Start offset of the last batch. */
  readonly lastBatchStart: number;
  readonly tornRange: TornRange | undefined;
  /** The preallocated segment after the last batch, if any, and whether its header is intact. */
  readonly spare: { readonly number: number; readonly hasHeader: boolean } | undefined;
}

/**
 * Recovers the log of `identity` from `segments`, which are sorted by number. `snapshot` is the
 * newest committed snapshot, and `folder` is used only in messages. The returned entries are views
 * into the segments' bytes. Throws {@link StoreDamaged} or `FormatTooNew`.
 */
export function recoverLog(
  folder: string,
  identity: Identity,
  segments: readonly SegmentContents[],
  snapshot?: LogBase,
  group = 0,
): RecoveredLog {
  const firstSegment = segments[0]?.number ?? 1;
  const replay = new WalReplay(firstSegment === 1, group);
  return new Recovery(folder, identity, firstSegment, replay).run(segments, snapshot);
}

class Recovery {
  readonly #folder: string;
  readonly #identity: Identity;
  readonly #checksumSeed: number;
  /** Number of the oldest existing segment. Earlier ones were deleted by compaction. */
  readonly #firstSegment: number;
  readonly #replay: WalReplay;
  readonly #usedSegments: UsedSegment[] = [];
  #lastBatch = noBatch;
  #lastBatchStart = 0;
  #tornRange: TornRange | undefined;

  constructor(folder: string, identity: Identity, firstSegment: number, replay: WalReplay) {
    this.#folder = folder;
    this.#identity = identity;
    this.#checksumSeed = checksumSeed(identity.clusterId, identity.storeId);
    this.#firstSegment = firstSegment;
    this.#replay = replay;
  }

  run(segments: readonly SegmentContents[], snapshot: LogBase | undefined): RecoveredLog {
    let hasHeader = false;
    for (const [position, segment] of segments.entries()) {
      this.#checkSegmentOrder(segment, position);
      hasHeader = this.#readHeader(segment);
      if (hasHeader) this.#readBatches(segment);
    }
    const firstSegment = this.#firstSegment;
    // At least one batch must exist: the identity is written after the first batch, and a segment
    // is deleted only after a later checkpoint is durable.
    if (this.#usedSegments.length === 0)
      this.#throwDamaged(
        firstSegment,
        0,
        `the ${firstSegment === 1 ? 'bootstrap' : 'checkpoint'} batch is missing`,
      );
    const { number } = segments.at(-1)!;
    const spare = number === this.#lastBatch.segment ? undefined : { number, hasHeader };
    return {
      replay: this.#replay,
      reconciled: this.#reconcile(snapshot),
      usedSegments: this.#usedSegments,
      lastBatch: this.#lastBatch,
      lastBatchStart: this.#lastBatchStart,
      tornRange: this.#tornRange,
      spare,
    };
  }

  /** Checks that segment numbers are consecutive, and that the previous segment has a batch. */
  #checkSegmentOrder(segment: SegmentContents, position: number): void {
    const expectedNumber = this.#firstSegment + position;
    if (segment.number !== expectedNumber)
      this.#throwDamaged(expectedNumber, 0, 'the file is missing');
    if (position > 0 && this.#lastBatch.segment < expectedNumber - 1)
      this.#throwDamaged(
        expectedNumber - 1,
        segmentHeaderBytes,
        'no batch, although a later segment exists',
      );
  }

  /** Reconciles the replayed log with the snapshot. Throws if there is a gap between them. */
  #reconcile(snapshot: LogBase | undefined): ReconciledLog {
    const replay = this.#replay;
    const reconciled = reconcileWithSnapshot(replay, snapshot);
    if (reconciled !== undefined) return reconciled;
    const snapshotText =
      snapshot === undefined ? 'there is none' : `the newest ends at ${snapshot.index}`;
    const problem = `the file is missing, and no snapshot covers its entries (${snapshotText})`;
    if (replay.base === undefined) this.#throwDamaged(this.#firstSegment - 1, 0, problem);
    const file = `${this.#folder}/${snapshotFileName(replay.base, replay.group)}`;
    throw new StoreDamaged(file, 0, problem, folderRemedy);
  }

  /** Returns whether the segment has a header. Only an unused segment may lack one. */
  #readHeader({ number, bytes }: SegmentContents): boolean {
    const header = decodeSegmentHeader(this.#segmentPath(number), bytes);
    if (header === undefined) {
      const isTruncated = bytes.length < segmentHeaderBytes;
      if (isTruncated || isZero(bytes, 0, bytes.length)) return false;
      this.#throwDamaged(number, 0, 'the header of the segment is damaged');
    }
    if (header.number !== number)
      this.#throwDamaged(number, 0, `this is segment ${header.number} under a wrong name`);
    const { clusterId, storeId } = this.#identity;
    if (header.clusterId !== clusterId || header.storeId !== storeId)
      this.#throwDamaged(
        number,
        0,
        `the segment belongs to store ${header.storeId} of ${header.clusterId}, ` +
          `the folder to ${storeId} of ${clusterId}`,
      );
    return true;
  }

  #readBatches(segment: SegmentContents): void {
    let offset = segmentHeaderBytes;
    while (offset < segment.bytes.length) {
      const end = this.#readBatch(segment, offset);
      if (end === undefined) break;
      offset = end;
    }
    if (this.#lastBatch.segment === segment.number)
      this.#usedSegments.push({ number: segment.number, ...this.#replay.takeSegmentStats() });
  }

  /** Reads the batch at `offset`. Returns its end offset, or undefined if it is incomplete. */
  #readBatch(segment: SegmentContents, offset: number): number | undefined {
    const { number, bytes } = segment;
    const header = readBatchHeader(bytes, offset, this.#checksumSeed);
    if (header === undefined) return this.#readTail(segment, offset);
    this.#checkBatchOrder(number, offset, header);
    const payloadStart = offset + batchHeaderBytes;
    const end = payloadStart + header.payloadBytes;
    const isIntact = end <= bytes.length && crc32(bytes, payloadStart, end) === header.payloadCrc;
    if (!isIntact) {
      // A disk writes whole sectors, so an unwritten last sector is also zero after the batch.
      const lastSectorEnd = Math.min(bytes.length, sectorEnd(end - 1));
      const isTorn =
        end > bytes.length ||
        countZeroSectors(bytes, offset, lastSectorEnd, offset) > header.zeroSectorCount;
      if (!isTorn) this.#throwDamaged(number, offset, 'batch checksum mismatch');
      return this.#markTorn(segment, offset);
    }
    this.#readRecords(number, new ByteReader(bytes, payloadStart, end));
    this.#lastBatch = { number: header.number, segment: number, end, crc: header.crc };
    this.#lastBatchStart = offset;
    return end;
  }

  #checkBatchOrder(segment: number, offset: number, { number, previous }: BatchHeader): void {
    if (this.#tornRange !== undefined) this.#throwCorruptBatch(segment, offset);
    // Skip the check for the oldest remaining batch: its predecessor's segment has been deleted.
    if (this.#lastBatch === noBatch && segment > 1 && previous.segment === segment - 1)
      this.#lastBatch = { number: number - 1, ...previous };
    const previousBatch = this.#lastBatch;
    const isSuccessor =
      number === previousBatch.number + 1 &&
      previous.segment === previousBatch.segment &&
      previous.end === previousBatch.end &&
      previous.crc === previousBatch.crc;
    if (!isSuccessor)
      this.#throwDamaged(
        segment,
        offset,
        `batch ${number} does not follow batch ${previousBatch.number}`,
      );
  }

  #readRecords(segment: number, reader: ByteReader): void {
    try {
      this.#replay.read(reader);
    } catch (error) {
      if (error instanceof UnknownCode)
        throw newerDataError(this.#segmentPath(segment), error.message);
      if (!(error instanceof RangeError)) throw error;
      this.#throwDamaged(segment, reader.offset, `invalid record (${error.message})`);
    }
  }

  /** Classifies the bytes after the last batch as unused space, a torn batch or corruption. */
  #readTail(segment: SegmentContents, offset: number): undefined {
    const { number, bytes } = segment;
    const { length } = bytes;
    const headerEnd = offset + batchHeaderBytes;
    const firstSectorEnd = Math.min(length, sectorEnd(offset));
    if (isZero(bytes, offset, firstSectorEnd)) {
      if (!isZero(bytes, firstSectorEnd, length)) this.#markTorn(segment, offset);
      return;
    }
    const isNextSectorUnwritten =
      headerEnd > firstSectorEnd &&
      isZero(bytes, firstSectorEnd, Math.min(length, firstSectorEnd + sectorBytes));
    if (headerEnd <= length && !isNextSectorUnwritten)
      this.#throwDamaged(number, offset, 'expected a batch or unused space');
    this.#markTorn(segment, offset);
  }

  /**
   * Marks the bytes from `offset` on as a partly written batch. Throws if a later batch exists,
   * because a later batch proves that these bytes were once written completely.
   */
  #markTorn({ number, bytes }: SegmentContents, offset: number): undefined {
    if (this.#tornRange !== undefined) this.#throwCorruptBatch(number, offset);
    let to = bytes.length;
    while (bytes[to - 1] === 0) to--;
    this.#tornRange = { segment: number, from: offset, to };
    const laterBatchOffset = findBatch(
      bytes,
      offset + 1,
      this.#lastBatch.number + 1,
      this.#checksumSeed,
    );
    if (laterBatchOffset !== undefined) this.#throwCorruptBatch(number, laterBatchOffset);
  }

  /** Throws for a batch that looks torn but must be corrupt, because more data follows it. */
  #throwCorruptBatch(segment: number, laterBatchOffset: number): never {
    const { segment: tornSegment, from } = this.#tornRange!;
    this.#throwDamaged(
      tornSegment,
      from,
      `corrupt data, followed by later writes at ${segmentName(segment)}, byte ${laterBatchOffset}`,
    );
  }

  #segmentPath(segment: number): string {
    return `${this.#folder}/${segmentName(segment)}`;
  }

  #throwDamaged(segment: number, offset: number, problem: string): never {
    throw new StoreDamaged(this.#segmentPath(segment), offset, problem, folderRemedy);
  }
}
