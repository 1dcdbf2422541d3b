/**
 * The records of one shard's receipts, oldest first, outside the heap.
 *
 * The queue is a list of segments. Each has a buffer that is only appended to, and a hash table of
 * offsets with double hashing. Expiry only advances a segment's start. A segment that is full or
 * sparse is copied into one of the right size, so no operation rehashes more than one segment, and
 * a snapshot can keep the old buffer.
 *
 * Invariant: no replicated result depends on where segments begin, which differs between servers.
 */
import type { IdHash } from './idHash.js';
import { lengthAt, plainRecordBytes, type RecordReplacer, timeAt } from './receiptRecord.js';

/** A slot has a record's offset plus 1 in its low bits, and a part of its hash in the others. */
const offsetMask = 0x3f_ffff;
/** Only a segment with a single record can be longer. */
export const segmentBytesMax = 96 * 1024 * plainRecordBytes;
const loadMax = 3 / 4;
/** The spare capacity of a new segment, relative to its contents. */
const growthFraction = 1 / 5;
/** A segment is sparse if it uses less than this part of its buffer. */
const usedFractionMin = 3 / 4;
const spareRecordsMin = 4;
/** The memory of a record without details, with its slots, in a segment that is almost sparse. */
export const bytesPerReceipt = 56;

/** Returns the memory that `count` records may take, if they have this length together. */
export function bytesOfRecords(count: number, length: number): number {
  return bytesPerReceipt * count + (length - plainRecordBytes * count) / usedFractionMin;
}

interface Segment {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly slots: Int32Array;
  /** The range and the number of the records that have not expired. */
  start: number;
  end: number;
  count: number;
  /** How many more records the table takes. */
  freeSlots: number;
  /** Set if the buffers belong to another queue. */
  readonly isBorrowed: boolean;
}

export class ReceiptQueue {
  readonly #segments: Segment[];
  #count = 0;
  #length = 0;

  /** With `base`, the queue starts with its records, without copying or ever changing them. */
  constructor(base?: ReceiptQueue) {
    this.#segments = base ? base.#segments.map((it) => ({ ...it, isBorrowed: true })) : [];
    if (base !== undefined) [this.#count, this.#length] = [base.#count, base.#length];
  }

  get count(): number {
    return this.#count;
  }

  /** The memory that the records may take, in bytes. */
  get bytes(): number {
    return Math.ceil(bytesOfRecords(this.#count, this.#length));
  }

  get allocatedBytes(): number {
    return this.#segments.reduce((sum, it) => sum + it.bytes.length + it.slots.byteLength, 0);
  }

  /** The timestamp of the first record, or `Infinity`. */
  get oldestMs(): number {
    const first = this.#segments[0];
    return first === undefined ? Number.POSITIVE_INFINITY : timeAt(first.view, first.start);
  }

  /** Returns the newest record with this hash. */
  find(hash: IdHash): Uint8Array | undefined {
    for (let position = this.#segments.length - 1; position >= 0; position--) {
      const segment = this.#segments[position]!;
      const slot = slotOf(segment, hash[0]!, hash[1]!, hash[2]!, hash[3]!);
      const offset = (segment.slots[slot]! & offsetMask) - 1;
      if (offset >= segment.start)
        return segment.bytes.subarray(offset, offset + lengthAt(segment.view, offset));
    }
    return undefined;
  }

  /** Appends `count` consecutive records. Several must fit into a segment together. */
  push(records: Uint8Array, count = 1): void {
    const { length } = records;
    const segments = this.#segments;
    const last = segments.at(-1);
    if (last === undefined || last.isBorrowed)
      segments.push(createSegment(length, count, last !== undefined));
    else if (last.freeSlots < count || last.end + length > last.bytes.length) {
      const canGrow = (last.end - last.start + length) * (1 + growthFraction / 2) < segmentBytesMax;
      segments.push(
        canGrow ? copyOf(segments.pop()!, length, count) : createSegment(length, count),
      );
    }
    append(segments.at(-1)!, records);
    this.#count += count;
    this.#length += length;
  }

  /** Appends the segments of `other`, which must not be used again. */
  adopt(other: ReceiptQueue): void {
    for (const segment of other.#segments) this.#segments.push(segment);
    this.#count += other.#count;
    this.#length += other.#length;
  }

  /**
   * Replaces up to `countMax` records, oldest first, and returns their number. A segment that
   * changes gets a new buffer, as a snapshot or a base may share the old one.
   */
  rewrite(replace: RecordReplacer, countMax: number): number {
    let replacedCount = 0;
    for (const segment of this.#segments.splice(0)) {
      const { runs, count } = replaceIn(segment, replace, countMax - replacedCount);
      replacedCount += count;
      if (count === 0) {
        this.#segments.push(segment);
        continue;
      }
      this.#count -= segment.count;
      this.#length -= segment.end - segment.start;
      const length = runs.reduce((sum, { records }) => sum + records.length, 0);
      this.#segments.push(createSegment(Math.min(length, segmentBytesMax), segment.count));
      for (const run of runs) this.push(run.records, run.count);
    }
    return replacedCount;
  }

  /** Drops the first record. */
  shift(): void {
    const first = this.#segments[0]!;
    const length = lengthAt(first.view, first.start);
    first.start += length;
    if (--first.count === 0) this.#segments.shift();
    this.#count--;
    this.#length -= length;
  }

  /** Frees the memory of expired records if that is worthwhile. Returns the bytes copied. */
  compact(): number {
    const first = this.#segments[0];
    if (first === undefined || first.isBorrowed) return 0;
    const length = first.end - first.start;
    if (length + spareRecordsMin * plainRecordBytes >= usedFractionMin * first.bytes.length)
      return 0;
    this.#segments[0] = copyOf(first, 0, 0);
    return length;
  }

  /** Returns all records, in parts that never change. */
  freeze(): readonly Uint8Array[] {
    return this.#segments.map(({ bytes, start, end }) => bytes.subarray(start, end));
  }
}

interface Replacement {
  /** All records of the segment, in runs of consecutive ones. */
  readonly runs: readonly { readonly records: Uint8Array; readonly count: number }[];
  /** The number of records that were replaced. */
  readonly count: number;
}

function replaceIn(segment: Segment, replace: RecordReplacer, countMax: number): Replacement {
  const { bytes, view, start, end } = segment;
  const runs: Replacement['runs'][number][] = [];
  let [keptStart, keptCount, count] = [start, 0, 0];
  const keepUntil = (keptEnd: number): void => {
    if (keptCount > 0) runs.push({ records: bytes.subarray(keptStart, keptEnd), count: keptCount });
  };
  for (let at = start, next: number; at < end; at = next) {
    next = at + lengthAt(view, at);
    const records = count < countMax ? replace(bytes, at, next) : undefined;
    if (records === undefined) keptCount++;
    else {
      keepUntil(at);
      runs.push({ records, count: 1 });
      [keptStart, keptCount, count] = [next, 0, count + 1];
    }
  }
  keepUntil(end);
  return { runs, count };
}

const poolBytes = 64 * 1024;
let pool = { buffer: new ArrayBuffer(0), usedBytes: 0 };

/**
 * Returns zeroed memory, at an offset that is a multiple of 4. A view adds a segment for almost
 * each of its records, and lives briefly. Those segments share buffers, which are slow to create.
 */
function allocate(length: number, isForView: boolean): readonly [ArrayBuffer, offset: number] {
  if (!isForView || length > poolBytes / 8) return [new ArrayBuffer(length), 0];
  if (pool.usedBytes + length > pool.buffer.byteLength)
    pool = { buffer: new ArrayBuffer(poolBytes), usedBytes: 0 };
  const offset = pool.usedBytes;
  pool.usedBytes += 4 * Math.ceil(length / 4);
  return [pool.buffer, offset];
}

/** Returns an empty segment with room for somewhat more than these records. */
function createSegment(length: number, count: number, isForView = false): Segment {
  const wanted = Math.floor(length * (1 + growthFraction)) + spareRecordsMin * plainRecordBytes;
  const capacity = Math.max(length, Math.min(wanted, segmentBytesMax));
  let slotCount = 8;
  while (slotCount * loadMax < (count * capacity) / length) slotCount *= 2;
  const [buffer, offset] = allocate(4 * slotCount + capacity, isForView);
  const recordsOffset = offset + 4 * slotCount;
  return {
    bytes: new Uint8Array(buffer, recordsOffset, capacity),
    view: new DataView(buffer, recordsOffset, capacity),
    slots: new Int32Array(buffer, offset, slotCount),
    start: 0,
    end: 0,
    count: 0,
    freeSlots: slotCount * loadMax,
    isBorrowed: false,
  };
}

function copyOf(segment: Segment, addedLength: number, addedCount: number): Segment {
  const { bytes, start, end, count } = segment;
  const copy = createSegment(end - start + addedLength, count + addedCount);
  append(copy, bytes.subarray(start, end));
  return copy;
}

function append(segment: Segment, records: Uint8Array): void {
  const { bytes, view, slots, end: first } = segment;
  bytes.set(records, first);
  segment.end += records.length;
  for (let at = first; at < segment.end; at += lengthAt(view, at)) {
    const c = view.getInt32(at + 8);
    const slot = slotOf(
      segment,
      view.getInt32(at),
      view.getInt32(at + 4),
      c,
      view.getInt32(at + 12),
    );
    slots[slot] = (c & ~offsetMask) | (at + 1);
    segment.count++;
    segment.freeSlots--;
  }
}

/** Returns the slot for the hash with these words: the one that has it, or else an empty one. */
function slotOf({ slots, view }: Segment, a: number, b: number, c: number, d: number): number {
  const mask = slots.length - 1;
  for (let slot = a & mask; ; slot = (slot + (b | 1)) & mask) {
    const value = slots[slot]!;
    if (value === 0) return slot;
    if (((value ^ c) & ~offsetMask) !== 0) continue;
    const at = (value & offsetMask) - 1;
    const startsAlike = view.getInt32(at) === a && view.getInt32(at + 4) === b;
    if (startsAlike && view.getInt32(at + 8) === c && view.getInt32(at + 12) === d) return slot;
  }
}
