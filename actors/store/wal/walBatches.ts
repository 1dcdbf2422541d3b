/** The WAL's write queue: encodes records into reusable batches that each fit in a segment. */
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { LogBase } from '../../../machines/state/log.js';
import { ByteWriter } from '../../wire/bytes.js';
import { batchHeaderBytes, segmentHeaderBytes } from './walFormat.js';
import type { WalLimits } from './walLimits.js';
import {
  type Checkpoint,
  commitRecordBytes,
  entryRecordBytes,
  smallRecordBytesMax,
  writeBaseRecord,
  writeCheckpointRecord,
  writeCommitRecord,
  writeEntryRecord,
  writeKnownStoreRecord,
  writeVoteRecord,
} from './walRecords.js';

/** Records that share one write and one sync. The buffer starts with space for the header. */
export interface Batch {
  readonly writer: ByteWriter;
  recordCount: number;
  /** Sequence number of the last write that this batch completes; 0 if it completes none. */
  lastWriteNumber: number;
  /** Highest index of an entry or a log reset in the batch; 0 if there is none. */
  indexMax: number;
  /** Log state before this batch. Written as the checkpoint if the batch starts a segment. */
  readonly stateBefore: Checkpoint;
}

/** Maximum size of a vote in a checkpoint: a length prefix and an id of 64 characters. */
const votedForBytesMax = 4 + 4 * 64;
const blankHeader = new Uint8Array(batchHeaderBytes);
const emptyLogState: Checkpoint = {
  currentTerm: 0,
  votedFor: undefined,
  lastIndex: 0,
  lastTerm: 0,
  knownStores: new Map(),
};

function emptyBatch(): Batch {
  const writer = new ByteWriter(16 * 1024);
  writer.bytes(blankHeader);
  return {
    writer,
    recordCount: 0,
    lastWriteNumber: 0,
    indexMax: 0,
    stateBefore: { ...emptyLogState },
  };
}

export class WalBatches {
  readonly #group: number;
  /** Maximum size of a batch. Unlike `#recordsMax`, it includes the checkpoint record. */
  readonly #bytesMax: number;
  readonly #recordsMax: number;
  /** The state of the log once all records, including the queued ones, are written. */
  readonly state: Checkpoint = { ...emptyLogState };
  /** The commit index last reported by the server. */
  #commitIndex = 0;
  #checkpointBytes = 0;
  /** The queued batches; never empty. Records go into the last one; the others are full. */
  #queue: Batch[] = [emptyBatch()];
  #reusableBatch: Batch | undefined;

  /**
   * Sizes batches so that a batch and a checkpoint fit in one segment. Only a batch with a single
   * oversized record can be larger.
   */
  constructor({ segmentBytes, segmentRecordsMax }: WalLimits, group = 0) {
    this.#group = group;
    this.#bytesMax = segmentBytes - segmentHeaderBytes;
    this.#recordsMax = segmentRecordsMax;
    this.resumeFrom(emptyLogState);
  }

  /** Returns a new, empty queue for the same log. */
  emptyCopy(limits: WalLimits): WalBatches {
    return new WalBatches(limits, this.#group);
  }

  /** Encodes a checkpoint record, with which the first batch of a segment starts. */
  encodeCheckpoint(checkpoint: Checkpoint): Uint8Array {
    const writer = new ByteWriter(smallRecordBytesMax);
    writeCheckpointRecord(writer, this.#group, checkpoint);
    return writer.finish();
  }

  /** Sets the log state to which new records are added, for example the state after recovery. */
  resumeFrom(state: Checkpoint): void {
    Object.assign(this.state, state);
    this.#checkpointBytes = votedForBytesMax + this.encodeCheckpoint(state).length;
  }

  addVote(currentTerm: number, votedFor: ServerId | undefined): void {
    const { writer } = this.#batchForRecord(smallRecordBytesMax);
    writeVoteRecord(writer, this.#group, currentTerm, votedFor);
    this.state.currentTerm = currentTerm;
    this.state.votedFor = votedFor;
  }

  addEntry(entry: Entry): void {
    const batch = this.#batchForRecord(entryRecordBytes(entry));
    writeEntryRecord(batch.writer, this.#group, entry);
    this.#setLastEntry(batch, entry.index, entry.term);
  }

  addBase(base: LogBase): void {
    const batch = this.#batchForRecord(smallRecordBytesMax);
    writeBaseRecord(batch.writer, this.#group, base);
    this.#setLastEntry(batch, base.index, base.term);
  }

  addKnownStore(serverId: ServerId, storeId: string): void {
    const { writer } = this.#batchForRecord(smallRecordBytesMax);
    writeKnownStoreRecord(writer, this.#group, serverId, storeId);
    // Copy the map: the checkpoints of queued batches refer to the old one.
    const knownStores = new Map(this.state.knownStores).set(serverId, storeId);
    this.resumeFrom({ ...this.state, knownStores });
  }

  /** Remembers the commit index, which will be written with the next batch. */
  commit(index: number): void {
    if (index > this.#commitIndex) this.#commitIndex = index;
  }

  /** Forces a batch to be written if the latest commit index has not been persisted yet. */
  flushCommitIndex(): void {
    const { currentTerm, votedFor, lastIndex, commitIndex = 0 } = this.state;
    // Repeating the current vote is a harmless way to make the batch non-empty.
    if (Math.min(this.#commitIndex, lastIndex) > commitIndex) this.addVote(currentTerm, votedFor);
  }

  /** Marks the most recently added record as the last record of the given write. */
  endWrite(writeNumber: number): void {
    this.#queue.at(-1)!.lastWriteNumber = writeNumber;
  }

  /** The next batch to write, if any is queued. More records may still be added to it. */
  get next(): Batch | undefined {
    const batch = this.#queue[0]!;
    return isEmpty(batch) ? undefined : batch;
  }

  /** Dequeues the next batch, which then receives no more records. */
  take(): Batch {
    const batch = this.#queue.shift()!;
    // Cap the commit index at this batch's last entry: a crash can still lose later batches.
    const { lastIndex } = this.#queue[0]?.stateBefore ?? this.state;
    const commitIndex = Math.min(this.#commitIndex, lastIndex);
    if (commitIndex > (this.state.commitIndex ?? 0)) {
      writeCommitRecord(batch.writer, this.#group, commitIndex);
      this.state.commitIndex = commitIndex;
    }
    if (this.#queue.length === 0) this.#queue.push(this.#newBatch());
    return batch;
  }

  /** Keeps the buffer of a written batch for reuse. */
  recycle(batch: Batch): void {
    batch.writer.reset();
    batch.writer.bytes(blankHeader);
    batch.recordCount = 0;
    batch.lastWriteNumber = 0;
    batch.indexMax = 0;
    this.#reusableBatch = batch;
  }

  clear(): void {
    this.#queue = [emptyBatch()];
  }

  /** Returns a batch with space for `length` more bytes, and increments its record count. */
  #batchForRecord(length: number): Batch {
    let batch = this.#queue.at(-1)!;
    if (!isEmpty(batch) && this.#isFull(batch, length)) {
      batch = this.#newBatch();
      this.#queue.push(batch);
    }
    if (isEmpty(batch)) Object.assign(batch.stateBefore, this.state);
    batch.recordCount++;
    return batch;
  }

  /** Whether another record of up to `length` bytes would exceed the limits of a batch. */
  #isFull({ writer, recordCount }: Batch, length: number): boolean {
    const bytesMax = this.#bytesMax - this.#checkpointBytes - 2 * commitRecordBytes;
    return recordCount >= this.#recordsMax || writer.length + length > bytesMax;
  }

  #setLastEntry(batch: Batch, index: number, term: number): void {
    this.state.lastIndex = index;
    this.state.lastTerm = term;
    if (index > batch.indexMax) batch.indexMax = index;
  }

  #newBatch(): Batch {
    const batch = this.#reusableBatch ?? emptyBatch();
    this.#reusableBatch = undefined;
    return batch;
  }
}

function isEmpty({ recordCount }: Batch): boolean {
  return recordCount === 0;
}
