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
import type { LogBase } from '../../../machines/log.js';
import { ByteReader } from '../../wire/bytes.js';
import { crc32 } from '../../wire/crc32.js';
import { type Identity, StoreDamaged } from '../logStore.js';
import { folderRemedy } from '../remedy.js';
import { isZero, sectorBytes, sectorEnd, zeroSectors } from '../sectors.js';
import { type Connection, connect } from './walConnection.js';
import {
  type BatchEnd,
  type BatchHeader,
  batchHeaderBytes,
  decodeSegmentHeader,
  findBatch,
  noBatch,
  readBatchHeader,
  segmentHeaderBytes,
  segmentName,
  storeSeed,
} from './walFormat.js';
import { WalReplay } from './walReplay.js';
import { snapshotName } from './walSnapshotName.js';

/** The contents of a segment file. */
export interface SegmentImage {
  readonly number: number;
  readonly bytes: Uint8Array;
}

/** The byte range of a torn batch. It must be zeroed before the log is appended to. */
export interface Tear {
  readonly segment: number;
  readonly from: number;
  readonly to: number;
}

/** A segment that contains at least one batch. */
export interface UsedSegment {
  readonly number: number;
  /** Number of records, excluding the checkpoint. */
  readonly records: number;
  /** Highest entry or base index ever written to the segment. */
  readonly indexMax: number;
}

export interface RecoveredLog {
  readonly replay: WalReplay;
  readonly connection: Connection;
  /** Oldest first. The last segment contains the last batch. */
  readonly used: readonly UsedSegment[];
  readonly last: BatchEnd;
  /** Start offset of the last batch. */
  readonly lastStart: number;
  readonly tear: Tear | undefined;
  /** The preallocated segment after the last batch, if any. `hasHeader` if its header is intact. */
  readonly spare: { readonly number: number; readonly isReady: boolean } | undefined;
}

/**
 * Recovers the log of `identity` from `segments`, which are sorted by number. `snapshot` is the
 * newest committed snapshot, and `folder` is used only in messages. The returned entries are views
 * into the segments' bytes. Throws {@link StoreDamaged} or `FormatTooNew`.
 */
export function recoverLog(
  folder: string,
  identity: Identity,
  group: number,
  segments: readonly SegmentImage[],
  snapshot?: LogBase,
): RecoveredLog {
  const first = segments[0]?.number ?? 1;
  return new Recovery(folder, identity, group, first).run(segments, snapshot);
}

class Recovery {
  readonly #folder: string;
  readonly #identity: Identity;
  readonly #seed: number;
  readonly #group: number;
  /** Number of the oldest existing segment. Earlier ones were deleted by compaction. */
  readonly #first: number;
  readonly #replay: WalReplay;
  readonly #used: UsedSegment[] = [];
  #last = noBatch;
  #lastStart = 0;
  #tear: Tear | undefined;

  constructor(folder: string, identity: Identity, group: number, first: number) {
    this.#folder = folder;
    this.#identity = identity;
    this.#seed = storeSeed(identity.clusterId, identity.storeId);
    this.#group = group;
    this.#first = first;
    this.#replay = new WalReplay(group, first === 1);
  }

  run(segments: readonly SegmentImage[], snapshot: LogBase | undefined): RecoveredLog {
    let isReady = false;
    for (const [position, segment] of segments.entries()) {
      this.#checkPlace(segment, position);
      isReady = this.#readHeader(segment);
      if (isReady) this.#readBatches(segment);
    }
    const first = this.#first;
    // At least one batch must exist: the identity is written after the first batch, and a segment
    // is deleted only after a later checkpoint is durable.
    if (this.#used.length === 0)
      this.#refuse(first, 0, `the ${first === 1 ? 'bootstrap' : 'checkpoint'} batch is missing`);
    const { number } = segments.at(-1)!;
    const spare = number === this.#last.segment ? undefined : { number, isReady };
    return {
      replay: this.#replay,
      connection: this.#connect(snapshot),
      used: this.#used,
      last: this.#last,
      lastStart: this.#lastStart,
      tear: this.#tear,
      spare,
    };
  }

  /** Segments are consecutive, and each is created only after its predecessor has a batch. */
  #checkPlace(segment: SegmentImage, position: number): void {
    const expected = this.#first + position;
    if (segment.number !== expected) this.#refuse(expected, 0, 'the file is missing');
    if (position > 0 && this.#last.segment < expected - 1)
      this.#refuse(expected - 1, segmentHeaderBytes, 'no batch, although a later segment exists');
  }

  /** Throws unless the snapshot covers all entries missing from the start of the log. */
  #connect(snapshot: LogBase | undefined): Connection {
    const replay = this.#replay;
    const connection = connect(replay, snapshot);
    if (connection !== undefined) return connection;
    const newest =
      snapshot === undefined ? 'there is none' : `the newest ends at ${snapshot.index}`;
    const what = `the file is missing, and no snapshot covers its entries (${newest})`;
    if (replay.base === undefined) this.#refuse(this.#first - 1, 0, what);
    const file = `${this.#folder}/${snapshotName(this.#group, replay.base)}`;
    throw new StoreDamaged(file, 0, what, folderRemedy);
  }

  /** Returns whether the segment has a header. Only an unused segment may lack one. */
  #readHeader({ number, bytes }: SegmentImage): boolean {
    const header = decodeSegmentHeader(this.#file(number), bytes);
    if (header === undefined) {
      const wasCut = bytes.length < segmentHeaderBytes;
      if (wasCut || isZero(bytes, 0, bytes.length)) return false;
      this.#refuse(number, 0, 'the header of the segment is damaged');
    }
    if (header.number !== number)
      this.#refuse(number, 0, `this is segment ${header.number} under a wrong name`);
    const { clusterId, storeId } = this.#identity;
    if (header.clusterId !== clusterId || header.storeId !== storeId)
      this.#refuse(
        number,
        0,
        `the segment belongs to store ${header.storeId} of ${header.clusterId}, ` +
          `the folder to ${storeId} of ${clusterId}`,
      );
    return true;
  }

  #readBatches(segment: SegmentImage): void {
    let at = segmentHeaderBytes;
    while (at < segment.bytes.length) {
      const end = this.#readBatch(segment, at);
      if (end === undefined) break;
      at = end;
    }
    if (this.#last.segment === segment.number)
      this.#used.push({ number: segment.number, ...this.#replay.takeTally() });
  }

  /** Reads the batch at `offset`. Returns its end, or undefined if there is no complete batch. */
  #readBatch(segment: SegmentImage, at: number): number | undefined {
    const { number, bytes } = segment;
    const header = readBatchHeader(bytes, at, this.#seed);
    if (header === undefined) return this.#readTail(segment, at);
    this.#checkOrder(number, at, header);
    const payload = at + batchHeaderBytes;
    const end = payload + header.payloadBytes;
    const isWhole = end <= bytes.length && crc32(bytes, payload, end) === header.payloadCrc;
    if (!isWhole) {
      const isTorn = end > bytes.length || zeroSectors(bytes, at, end, at) > header.zeroSectors;
      if (!isTorn) this.#refuse(number, at, 'batch checksum mismatch');
      return this.#cut(segment, at);
    }
    this.#readRecords(number, new ByteReader(bytes, payload, end));
    this.#last = { number: header.number, segment: number, end, crc: header.crc };
    this.#lastStart = at;
    return end;
  }

  #checkOrder(segment: number, at: number, { number, before }: BatchHeader): void {
    if (this.#tear !== undefined) this.#refuseTear(segment, at);
    // The predecessor of the oldest remaining batch was in a deleted segment.
    if (this.#last === noBatch && segment > 1 && before.segment === segment - 1)
      this.#last = { number: number - 1, ...before };
    const last = this.#last;
    const follows =
      number === last.number + 1 &&
      before.segment === last.segment &&
      before.end === last.end &&
      before.crc === last.crc;
    if (!follows) this.#refuse(segment, at, `batch ${number} does not follow batch ${last.number}`);
  }

  #readRecords(segment: number, reader: ByteReader): void {
    try {
      this.#replay.read(reader);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.#refuse(segment, reader.offset, `invalid record (${error.message})`);
    }
  }

  /** Classifies the bytes after the last batch as unused space, a torn batch or corruption. */
  #readTail(segment: SegmentImage, at: number): undefined {
    const { number, bytes } = segment;
    const { length } = bytes;
    const headerEnd = at + batchHeaderBytes;
    const next = Math.min(length, sectorEnd(at));
    if (isZero(bytes, at, next)) {
      if (!isZero(bytes, next, length)) this.#cut(segment, at);
      return;
    }
    const isSecondUnwritten =
      headerEnd > next && isZero(bytes, next, Math.min(length, next + sectorBytes));
    if (headerEnd <= length && !isSecondUnwritten)
      this.#refuse(number, at, 'expected a batch or unused space');
    this.#cut(segment, at);
  }

  /** Marks the bytes from `offset` on as torn. Throws if a later batch proves they were durable. */
  #cut({ number, bytes }: SegmentImage, at: number): undefined {
    if (this.#tear !== undefined) this.#refuseTear(number, at);
    let to = bytes.length;
    while (bytes[to - 1] === 0) to--;
    this.#tear = { segment: number, from: at, to };
    const later = findBatch(bytes, at + 1, this.#last.number + 1, this.#seed);
    if (later !== undefined) this.#refuseTear(number, later);
  }

  /** Throws because later data follows the apparently torn batch, which means corruption. */
  #refuseTear(segment: number, later: number): never {
    const { segment: torn, from } = this.#tear!;
    this.#refuse(
      torn,
      from,
      `corrupt data, followed by later writes at ${segmentName(segment)}, byte ${later}`,
    );
  }

  #file(segment: number): string {
    return `${this.#folder}/${segmentName(segment)}`;
  }

  #refuse(segment: number, offset: number, what: string): never {
    throw new StoreDamaged(this.#file(segment), offset, what, folderRemedy);
  }
}
