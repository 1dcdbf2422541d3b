/**
 * A leaf of the keyspace: a sorted run of keys with their values.
 *
 * A leaf consists of an append-only log of records, and an index with each key's hash and the
 * offset of its latest record. The garbage collector therefore sees a few objects per leaf instead
 * of several per key, and copy-on-write only has to copy the index.
 */
import type { Expiring } from './expiryQueue.js';
import { LeafKeys } from './leafKeys.js';
import type { MigratedRecords } from './migratedRecords.js';
import { type ByteSpan, noExpiry, type StoredValue, type Value } from './record.js';
import { RecordLog } from './recordLog.js';
import { structureLimits } from './structureLimits.js';

/** The empty key, which sorts before every other key with the same hash. */
const emptyKey: ByteSpan = { bytes: new Uint8Array(0), start: 0, end: 0 };

export class Leaf implements Expiring {
  /** Index of the region that contains this leaf. */
  readonly regionIndex: number;
  /**
   * The keyspace generation that may modify this leaf. Each snapshot starts a new generation and
   * shares the existing leaves, so a later generation must copy this leaf before modifying it.
   */
  readonly generation: number;
  /** The leaf's sort key in the `ExpiringLeaves` queue, or `noExpiry` if it is not queued. */
  expiresAt = noExpiry;
  heapIndex = 0;
  /** Lower bound on the expiry times of the keys; `noExpiry` if no key expires. */
  earliestExpiry = noExpiry;
  /** Whether some key expires exactly at `earliestExpiry`. */
  isExpiryExact = true;
  expiringCount = 0;
  #recordLog = new RecordLog();
  #keys = new LeafKeys();

  constructor(regionIndex: number, generation: number) {
    this.regionIndex = regionIndex;
    this.generation = generation;
  }

  get size(): number {
    return this.#keys.size;
  }

  get isFull(): boolean {
    const { leafKeysMax, leafBytesMax } = structureLimits;
    return this.size > leafKeysMax || (this.#recordLog.liveBytes > leafBytesMax && this.size > 1);
  }

  /** Approximate size of the records in a snapshot, in bytes. */
  get contentBytes(): number {
    return this.#recordLog.contentBytes;
  }

  /** Memory used, in bytes. */
  get heldBytes(): number {
    return this.#recordLog.heldBytes + this.#keys.heldBytes;
  }

  /** Returns and resets the number of bytes that this leaf has freed but a snapshot retains. */
  takeReleasedBytes(): number {
    return this.#recordLog.takeReleasedBytes();
  }

  get firstHash(): number {
    return this.#keys.hashAt(0);
  }

  /**
   * Finds a key by binary search. Returns its index or, if it is absent, the bitwise complement of
   * its insertion point.
   */
  find(hash: number, key: ByteSpan): number {
    const keys = this.#keys;
    let low = 0;
    let high = keys.size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      let comparison = keys.hashAt(middle) - hash;
      if (comparison === 0) comparison = this.#recordLog.compareKey(keys.offsetAt(middle), key);
      if (comparison === 0) return middle;
      if (comparison < 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  hashAt(index: number): number {
    return this.#keys.hashAt(index);
  }

  /** Returns the index of the first key whose hash is at least `hash`. */
  indexOf(hash: number): number {
    const position = this.find(hash, emptyKey);
    return position < 0 ? ~position : position;
  }

  keyAt(index: number): ByteSpan {
    return this.#recordLog.key(this.#keys.offsetAt(index));
  }

  item(index: number): StoredValue {
    return this.#recordLog.item(this.#keys.offsetAt(index));
  }

  put(hash: number, key: ByteSpan, value: Value, version: number, expiresAt: number): void {
    const offset = this.#recordLog.append(this.#keys, key, value, version, expiresAt);
    const position = this.#keys.isAfterLast(hash) ? ~this.size : this.find(hash, key);
    if (position >= 0) {
      this.#markDead(this.#keys.offsetAt(position), value);
      this.#keys.setOffset(position, offset);
    } else {
      this.#keys.insert(~position, hash, offset);
    }
    this.#trackExpiry(expiresAt);
  }

  #trackExpiry(expiresAt: number): void {
    if (expiresAt === noExpiry) return;
    this.expiringCount++;
    if (expiresAt > this.earliestExpiry) return;
    this.earliestExpiry = expiresAt;
    this.isExpiryExact = true;
  }

  /**
   * Inserts as many records as one bulk copy allows, starting at index `from` and stopping before
   * the hash `end`. Returns the index of the first record that was not inserted, which may be
   * `from`.
   */
  putRecords(records: MigratedRecords, from: number, end: number): number {
    const keys = this.#keys;
    const capacity = {
      end,
      keys: structureLimits.leafKeysMax - keys.size,
      bytes: structureLimits.leafBytesMax - this.#recordLog.liveBytes,
    };
    const to = keys.isAfterLast(records.hashAt(from)) ? records.endOfRun(from, capacity) : from;
    if (to === from) return from;
    const offset = this.#recordLog.appendAll(keys, records.bytesOf(from, to), records.version);
    const shift = offset - records.offsetAt(from);
    keys.reserve(to - from);
    for (let current = from; current < to; current++) {
      keys.insert(keys.size, records.hashAt(current), records.offsetAt(current) + shift);
      if (records.hasExpiry)
        this.#trackExpiry(this.#recordLog.expiresAt(records.offsetAt(current) + shift));
    }
    return to;
  }

  /** Removes the keys at indexes `[index, end)`. */
  remove(index: number, end = index + 1): void {
    for (let current = index; current < end; current++)
      this.#markDead(this.#keys.offsetAt(current));
    this.#keys.remove(index, end);
    this.#recordLog.compactIfSparse(this.#keys);
  }

  /**
   * Removes the keys that have expired by `now`, in ms, and makes `earliestExpiry` exact.
   * `onRemove` receives each of them first.
   */
  removeExpired(now: number, onRemove?: (key: ByteSpan, item: StoredValue) => void): void {
    let earliest = noExpiry;
    this.#keys.retain((offset) => {
      const expiresAt = this.#recordLog.expiresAt(offset);
      if (expiresAt <= now) {
        onRemove?.(this.#recordLog.key(offset), this.#recordLog.item(offset));
        this.#recordLog.markDead(offset);
        this.expiringCount--;
        return false;
      }
      earliest = Math.min(earliest, expiresAt);
      return true;
    });
    this.earliestExpiry = earliest;
    this.isExpiryExact = true;
    this.#recordLog.compactIfSparse(this.#keys);
  }

  /** Marks the record at `offset` as overwritten or removed, and updates `earliestExpiry`. */
  #markDead(offset: number, successor?: Value): void {
    const expiresAt = this.expiringCount === 0 ? noExpiry : this.#recordLog.expiresAt(offset);
    this.#recordLog.markDead(offset, successor);
    if (expiresAt === noExpiry) return;
    this.expiringCount--;
    if (this.expiringCount === 0) {
      this.earliestExpiry = noExpiry;
      this.isExpiryExact = true;
    } else if (expiresAt === this.earliestExpiry) {
      this.isExpiryExact = false;
    }
  }

  /** Recomputes `expiringCount` and the exact `earliestExpiry`. */
  recomputeExpiry(): void {
    this.earliestExpiry = noExpiry;
    this.expiringCount = 0;
    for (let index = 0; index < this.size; index++) {
      const expiresAt = this.#recordLog.expiresAt(this.#keys.offsetAt(index));
      if (expiresAt !== noExpiry) this.expiringCount++;
      if (expiresAt < this.earliestExpiry) this.earliestExpiry = expiresAt;
    }
    this.isExpiryExact = true;
  }

  /** Returns a copy that may be modified in `generation`. The copy is not in the expiry queue. */
  copy(generation: number): Leaf {
    const copy = new Leaf(this.regionIndex, generation);
    copy.earliestExpiry = this.earliestExpiry;
    copy.isExpiryExact = this.isExpiryExact;
    copy.expiringCount = this.expiringCount;
    copy.#recordLog = this.#recordLog.copy();
    copy.#keys = this.#keys.copy();
    return copy;
  }

  /**
   * Moves the upper half of the keys to a new leaf, and returns that leaf. Keys with equal hashes
   * must stay together. Returns undefined if all keys have the same hash.
   */
  split(): Leaf | undefined {
    const splitIndex = this.#splitIndex();
    if (splitIndex === 0) return undefined;
    const upperLeaf = new Leaf(this.regionIndex, this.generation);
    upperLeaf.#keys = this.#keys.splitAt(splitIndex);
    upperLeaf.#recordLog = this.#recordLog.extract(upperLeaf.#keys);
    this.#recordLog = this.#recordLog.extract(this.#keys);
    if (this.expiringCount > 0) {
      upperLeaf.recomputeExpiry();
      this.recomputeExpiry();
    }
    return upperLeaf;
  }

  /**
   * Returns the first index from the middle on at which the hash changes, or else the last such
   * index before the middle. Returns 0 if all hashes are equal.
   */
  #splitIndex(): number {
    const keys = this.#keys;
    const { size } = keys;
    const hasSameHashAsPrevious = (index: number) => keys.hashAt(index) === keys.hashAt(index - 1);
    const middle = size >>> 1;
    let index = middle;
    while (index < size && hasSameHashAsPrevious(index)) index++;
    if (index < size) return index;
    for (index = middle; index > 0 && hasSameHashAsPrevious(index);) index--;
    return index;
  }

  /** Size of the record at `index` in a snapshot, in bytes. */
  recordSize(index: number): number {
    return this.#recordLog.sizeOf(this.#keys.offsetAt(index));
  }

  /** Writes the record at `index`, which has `size` bytes, to `target`. Returns the end offset. */
  putRecord(index: number, size: number, target: Uint8Array, targetOffset: number): number {
    return this.#recordLog.write(this.#keys.offsetAt(index), size, target, targetOffset);
  }

  /**
   * Returns the value of the record at `index` if it is stored out of line, that is, in a buffer or
   * tree of its own.
   */
  outOfLineValue(index: number): Value | undefined {
    return this.#recordLog.outOfLineValue(this.#keys.offsetAt(index));
  }

  /**
   * Like `putRecord`, but for a record with an out-of-line value. Omits the value's bytes. The
   * caller must write them next.
   */
  putRecordHeader(index: number, target: Uint8Array, targetOffset: number): number {
    return this.#recordLog.writeHeader(this.#keys.offsetAt(index), target, targetOffset);
  }
}
