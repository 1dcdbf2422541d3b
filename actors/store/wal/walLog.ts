/**
 * An open write-ahead log: owns the segments, snapshots and identity file, and appends batches that
 * are chained by checksum.
 *
 * Copy-on-write file systems (btrfs, ZFS, bcachefs, APFS) can run out of space even in a
 * preallocated file. The batch then waits and is rewritten in full: a sync error is reported only
 * once, so a second sync alone would claim lost data as durable. The rewritten bytes are identical,
 * so a crash still leaves at most one torn batch.
 */
import type { LogBase } from '../../../machines/log.js';
import { type Disk, type DiskFile, isLackOfRoom } from '../disk.js';
import type { Identity } from '../logStore.js';
import { type Batch, checkpointOf } from './walBatches.js';
import { WalCompaction } from './walCompaction.js';
import {
  type BatchEnd,
  batchHeaderBytes,
  sealBatch,
  segmentHeaderBytes,
  storeSeed,
} from './walFormat.js';
import { segmentHeaderOf } from './walFounding.js';
import { IdentityFile } from './walIdentity.js';
import type { WalLimits } from './walLimits.js';
import type { UsedSegment } from './walRecovery.js';
import { type Segment, type SegmentListener, WalSegments, writeDurably } from './walSegments.js';
import { WalSnapshots } from './walSnapshots.js';

export interface WalLogOptions {
  readonly disk: Disk;
  readonly group: number;
  readonly limits: WalLimits;
  readonly identity: Identity;
  /** Position of the last batch on disk. */
  readonly last: BatchEnd;
  /** Segments before the current one, oldest first. */
  readonly full: readonly UsedSegment[];
  readonly current: Segment;
  readonly spare: Segment | undefined;
  /** The committed snapshots. */
  readonly snapshots: readonly LogBase[];
  readonly listener: SegmentListener;
}

export class WalLog {
  readonly segments: WalSegments;
  readonly snapshots: WalSnapshots;
  readonly compaction: WalCompaction;
  readonly identity: IdentityFile;
  readonly #group: number;
  readonly #seed: number;
  readonly #listener: SegmentListener;
  #last: BatchEnd;
  /** Whether the latest batch failed for lack of space and has not been rewritten yet. */
  #isUnwritten = false;
  /** Retries the stalled batch. Undefined while a retry is in flight. */
  #writeAgain: (() => void) | undefined;
  #isClosed = false;

  constructor(options: WalLogOptions) {
    const { disk, group, identity } = options;
    const listener: SegmentListener = {
      room: (hasRoom, isAsked) => options.listener.room(hasRoom && !this.#isUnwritten, isAsked),
      failed: (error) => options.listener.failed(error),
    };
    this.#listener = listener;
    this.#group = group;
    this.#seed = storeSeed(identity.clusterId, identity.storeId);
    this.#last = options.last;
    this.segments = new WalSegments({ ...options, listener, header: segmentHeaderOf(identity) });
    this.snapshots = new WalSnapshots(disk, group, options.snapshots);
    const fail = (error: Error): void => listener.failed(error);
    this.compaction = new WalCompaction(disk, this.segments, this.snapshots, fail);
    this.identity = new IdentityFile(disk, identity, fail);
  }

  /**
   * Appends a batch and calls back once it is durable. Calls must not overlap, and
   * `segments.canAccept(batch)` must be true.
   */
  write(batch: Batch, done: (error: Error | undefined) => void): void {
    this.segments.reserve(batch, (segment) => {
      const bytes = this.#seal(batch, segment);
      const { offset } = segment;
      segment.offset += bytes.length;
      segment.records += batch.records;
      if (batch.indexMax > segment.indexMax) segment.indexMax = batch.indexMax;
      this.#write(segment.file, offset, bytes, (error) => {
        if (error === undefined && this.segments.wrote()) this.compaction.proceed();
        done(error);
      });
    });
  }

  /** Whether a batch is waiting for free space. No batch write is in flight then. */
  get isWaiting(): boolean {
    return this.#writeAgain !== undefined;
  }

  /** Retries the stalled batch or the creation of the spare, and notifies the listener. */
  findRoom(): void {
    const writeAgain = this.#writeAgain;
    this.#writeAgain = undefined;
    if (writeAgain !== undefined) writeAgain();
    else if (!this.#isUnwritten) this.segments.findRoom();
  }

  /** Calls back once all files are closed and no deletion is in flight. */
  close(done: () => void): void {
    this.#isClosed = true;
    const closeFiles = (): void => this.snapshots.close(() => this.segments.close(done));
    this.compaction.stop(() => this.identity.close(closeFiles));
  }

  #write(
    file: DiskFile,
    offset: number,
    bytes: Uint8Array,
    done: (error: Error | undefined) => void,
  ): void {
    writeDurably(file, offset, bytes, (error) => {
      const wasUnwritten = this.#isUnwritten;
      this.#isUnwritten = error !== undefined && isLackOfRoom(error);
      if (this.#isUnwritten) {
        this.#writeAgain = () => this.#write(file, offset, bytes, done);
        return this.#listener.room(false, true);
      }
      done(error);
      if (wasUnwritten && error === undefined && !this.#isClosed) this.segments.findRoom();
    });
  }

  /** Finalizes a batch for appending to a segment. A segment's first batch gets a checkpoint. */
  #seal(batch: Batch, { number: segment, offset }: Segment): Uint8Array {
    const { writer } = batch;
    if (offset === segmentHeaderBytes)
      writer.insert(batchHeaderBytes, checkpointOf(this.#group, batch));
    const bytes = writer.finish();
    const crc = sealBatch(bytes, this.#last, offset, this.#seed);
    const number = this.#last.number + 1;
    this.#last = { number, segment, end: offset + bytes.length, crc };
    return bytes;
  }
}
