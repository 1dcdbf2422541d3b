/**
 * An open write-ahead log: owns the segments, snapshots and identity file, and appends batches that
 * are chained by checksum.
 *
 * Copy-on-write file systems (btrfs, ZFS, bcachefs, APFS) can run out of space even in a
 * preallocated file. The batch then waits for space and is rewritten in full. Just repeating the
 * sync would be unsafe: a sync error is reported only once, so the second sync would succeed
 * although the data was lost. The rewritten bytes are identical, so a crash still leaves at most
 * one torn batch.
 */
import { type DiskFile, type Done, isOutOfSpace } from '../disk.js';
import type { Identity } from '../logStore.js';
import type { Batch, WalBatches } from './walBatches.js';
import { segmentHeaderEncoder } from './walBootstrap.js';
import { WalCompaction } from './walCompaction.js';
import {
  type BatchEnd,
  batchHeaderBytes,
  checksumSeed,
  sealBatch,
  segmentHeaderBytes,
} from './walFormat.js';
import { IdentityFile } from './walIdentity.js';
import {
  type Segment,
  type SegmentListener,
  WalSegments,
  type WalSegmentsOptions,
  writeDurably,
} from './walSegments.js';
import type { SnapshotFiles } from './walSnapshots.js';

export interface WalLogOptions extends Omit<WalSegmentsOptions, 'encodeHeader'> {
  readonly batches: WalBatches;
  readonly identity: Identity;
  /** Position of the last batch on disk. */
  readonly lastBatch: BatchEnd;
  readonly snapshots: SnapshotFiles;
}

export class WalLog {
  readonly segments: WalSegments;
  readonly snapshots: SnapshotFiles;
  readonly compaction: WalCompaction;
  readonly identity: IdentityFile;
  readonly #batches: WalBatches;
  readonly #checksumSeed: number;
  readonly #listener: SegmentListener;
  #lastBatch: BatchEnd;
  /** Whether the latest batch failed for lack of space and has not been rewritten yet. */
  #isOutOfSpace = false;
  /** Rewrites the batch that failed for lack of space. Undefined if there is no such batch. */
  #retryWrite: (() => void) | undefined;
  #isClosed = false;

  constructor(options: WalLogOptions) {
    const { disk, identity } = options;
    const listener: SegmentListener = {
      spaceChecked: (hasSpace, wasRequested) =>
        options.listener.spaceChecked(hasSpace && !this.#isOutOfSpace, wasRequested),
      failed: (error) => options.listener.failed(error),
    };
    this.#listener = listener;
    this.#batches = options.batches;
    this.#checksumSeed = checksumSeed(identity.clusterId, identity.storeId);
    this.#lastBatch = options.lastBatch;
    this.segments = new WalSegments({
      ...options,
      listener,
      encodeHeader: segmentHeaderEncoder(identity),
    });
    this.snapshots = options.snapshots;
    const fail = (error: Error): void => listener.failed(error);
    this.compaction = new WalCompaction(disk, this.segments, this.snapshots, fail);
    this.identity = new IdentityFile(disk, identity, fail);
  }

  /** Appends and syncs a batch. Requires `segments.canAccept(batch)`. Calls must not overlap. */
  write(batch: Batch, done: Done): void {
    this.segments.reserve(batch, (segment) => {
      const bytes = this.#seal(batch, segment);
      const { offset } = segment;
      segment.offset += bytes.length;
      segment.recordCount += batch.recordCount;
      if (batch.indexMax > segment.indexMax) segment.indexMax = batch.indexMax;
      this.#writeOrAwaitSpace(segment.file, offset, bytes, (error) => {
        if (error === undefined && this.segments.markDurable()) this.compaction.removeNext();
        done(error);
      });
    });
  }

  /** Whether a batch is waiting for free space. While it waits, no batch write is in flight. */
  get isWaitingForSpace(): boolean {
    return this.#retryWrite !== undefined;
  }

  /** Retries any operation that failed on a full disk, and reports whether there is space now. */
  checkSpace(): void {
    const retryWrite = this.#retryWrite;
    this.#retryWrite = undefined;
    if (retryWrite !== undefined) retryWrite();
    else if (!this.#isOutOfSpace) this.segments.checkSpace();
  }

  /** Calls back once all files are closed and no deletion is in flight. */
  close(done: () => void): void {
    this.#isClosed = true;
    const closeFiles = (): void => this.snapshots.close(() => this.segments.close(done));
    this.compaction.stop(() => this.identity.close(closeFiles));
  }

  #writeOrAwaitSpace(file: DiskFile, offset: number, bytes: Uint8Array, done: Done): void {
    writeDurably(file, offset, bytes, (error) => {
      const wasOutOfSpace = this.#isOutOfSpace;
      this.#isOutOfSpace = error !== undefined && isOutOfSpace(error);
      if (this.#isOutOfSpace) {
        this.#retryWrite = () => this.#writeOrAwaitSpace(file, offset, bytes, done);
        return this.#listener.spaceChecked(false, true);
      }
      done(error);
      if (wasOutOfSpace && error === undefined && !this.#isClosed) this.segments.checkSpace();
    });
  }

  /** Fills in a batch's header. The first batch of a segment also gets a checkpoint. */
  #seal(batch: Batch, { number: segment, offset }: Segment): Uint8Array {
    const { writer } = batch;
    if (offset === segmentHeaderBytes)
      writer.insert(batchHeaderBytes, this.#batches.encodeCheckpoint(batch.stateBefore));
    const bytes = writer.finish();
    const crc = sealBatch(bytes, this.#lastBatch, offset, this.#checksumSeed);
    const batchNumber = this.#lastBatch.number + 1;
    this.#lastBatch = { number: batchNumber, segment, end: offset + bytes.length, crc };
    return bytes;
  }
}
