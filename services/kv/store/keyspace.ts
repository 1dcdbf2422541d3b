/**
 * The keyspace: keys with their values, versions and expiry times, as of the current log time. It
 * is independent of commands and clocks.
 *
 * Keys are sorted by hash and divided into regions of 16 slots, which are divided into leaves.
 * Snapshots use copy-on-write. `freeze` returns a read-only view: it copies the fixed-size list of
 * regions and starts a new generation. A region or leaf of an older generation is copied before it
 * is modified. Unused views are garbage-collected.
 */

import { keyHash } from '../../platform/redis/protocol/keySlot.js';
import {
  charge,
  chargeAllocation,
  chargeCopy,
  chargeScan,
} from '../../platform/redis/protocol/workMeter.js';
import { joinRecord, PartialCollection } from './collections/fragments.js';
import { ExpiryQueue } from './expiryQueue.js';
import { emptyGroupState, type GroupState, heldBytesOf } from './groupState/groupState.js';
import type { KeyCreations } from './keyCreations.js';
import { Leaf } from './leaf.js';
import type { MigratedRecords } from './migratedRecords.js';
import {
  type ByteSpan,
  noExpiry,
  outOfLineBytesMin,
  type RecordReader,
  StoredValue,
  type Value,
} from './record.js';
import { emptyRegions, Region, regionCount, regionFirstHash, regionOf } from './region.js';
import type { UndoLog } from './undoLog.js';

/** The metered cost of finding a key, of changing one, and of removing all of them. */
const lookupSteps = 16;
const changeSteps = 48;
const clearSteps = 2_000;
/** The memory of a key besides its name and its value, in bytes. */
const keyOverheadBytes = 32;

export class Keyspace {
  /** Records when keys were created, for WATCH. Undefined until `trackCreations` is applied. */
  creations: KeyCreations | undefined;
  /** The group's scripts and subscriptions. The value is immutable, so a change replaces it. */
  groupState = emptyGroupState;
  /** If set, receives a reversal for each change of a key. A checkpoint unsets it. */
  undoLog: UndoLog | undefined = undefined;
  /** Receives the hashes `[begin, end)` of keys that a write, an expiry or a move changes. */
  onChange: ((begin: number, end: number) => void) | undefined = undefined;
  #regions: (Region | undefined)[];
  #expiringLeaves = new ExpiringLeaves();
  #generation = 0;
  #nowMs = 0;
  #size = 0;
  #expiringCount = 0;
  #leafBytes = 0;
  #contentBytes = 0;
  #keyBytesMax = 0;
  /** The bytes that the keyspace has released but a snapshot that is being read still retains. */
  #viewBytes = 0;
  #readerCount = 0;
  /** Set only in a view, which has no expiry queue: the earliest expiry when the view was taken. */
  #viewDueMs: number | undefined;
  /** The collection that `joinRecord` is assembling from fragments. It is stored once complete. */
  #partialCollection: PartialCollection | undefined;

  constructor(regions = emptyRegions()) {
    this.#regions = regions;
  }

  /** The current log time, in ms. */
  get now(): number {
    return this.#nowMs;
  }

  /** Whether the results of feature level 6 apply. */
  get hasLevel6(): boolean {
    return this.groupState.settings !== undefined;
  }

  /** The current copy-on-write generation. Only its regions and leaves may be modified in place. */
  get generation(): number {
    return this.#generation;
  }

  /** Whether the latest record given to `joinRecord` is a fragment that needs a continuation. */
  get hasPartialCollection(): boolean {
    return this.#partialCollection !== undefined;
  }

  get size(): number {
    return this.#size;
  }

  get expiringCount(): number {
    return this.#expiringCount;
  }

  /**
   * Memory used by keys and values, in bytes. Includes spare capacity. While a view from `freeze`
   * is being read, also includes the replaced data that the view keeps alive. The result is an
   * upper bound, because a value may be shared with a view.
   */
  get heldBytes(): number {
    return this.#leafBytes + this.#viewBytes + heldBytesOf(this.groupState);
  }

  /** The size of keys and values, in bytes. Unlike `heldBytes`, it is the same on every server. */
  get contentBytes(): number {
    return this.#contentBytes;
  }

  /** The length of the longest key that this server has stored one by one. It is an estimate. */
  get keyBytesMax(): number {
    return this.#keyBytesMax;
  }

  /** The earliest expiry time of any key, in ms, or undefined if no key expires. */
  get dueMs(): number | undefined {
    return this.#viewDueMs ?? this.#expiringLeaves.first()?.earliestExpiry;
  }

  /** Whether at least `count` leaves may have keys that expire by `timeMs`. */
  hasDueLeaves(timeMs: number, count: number): boolean {
    const leaves = this.#expiringLeaves;
    return leaves.mayBeDue(timeMs) && leaves.countDue(timeMs, count) >= count;
  }

  get(key: ByteSpan): StoredValue | undefined {
    const hash = chargedHashOf(key);
    const region = this.#regions[regionOf(hash)];
    if (region === undefined) return undefined;
    const leaf = region.leaves[region.indexOf(hash)]!;
    const index = leaf.find(hash, key);
    return index < 0 ? undefined : leaf.item(index);
  }

  /** Sets a key. If the expiry has already passed, removes the key instead. */
  put(key: ByteSpan, value: Value, version: number, expiresAt = noExpiry): void {
    if (expiresAt <= this.#nowMs) {
      this.remove(key);
      return;
    }
    if (this.undoLog?.isFull) this.#logCheckpoint();
    const contentBytesBefore = this.#contentBytes;
    const isNew = this.#insert(chargedHashOf(key), key, value, version, expiresAt);
    chargeWrite(value, this.#contentBytes - contentBytesBefore);
    if (!isNew) return;
    chargeAllocation(keyOverheadBytes + key.end - key.start);
    const { creations, undoLog } = this;
    if (creations === undefined) return;
    if (undoLog?.restoresCreations) undoLog.add(creations.reversalOf(key));
    creations.recordKey(key);
  }

  /**
   * Starts to record changes in `log`, until `undoLog` is unset. Returns the mark for `rollBack`.
   * The reversals cover keys, log time and the group's state.
   */
  beginUndo(log: UndoLog): number {
    const mark = log.mark();
    const [groupState, nowMs] = [this.groupState, this.#nowMs];
    log.add(() => {
      this.groupState = groupState;
      this.#nowMs = nowMs;
    });
    this.undoLog = log;
    return mark;
  }

  rollBack(log: UndoLog, mark = 0): void {
    this.undoLog = undefined;
    log.rollBack(mark);
  }

  /** Returns whether the key is new. */
  #insert(hash: number, key: ByteSpan, value: Value, version: number, expiresAt: number): boolean {
    this.onChange?.(hash, hash + 1);
    const region = this.#writableRegion(regionOf(hash));
    const leafIndex = region.indexOf(hash);
    const leaf = this.#writableLeaf(region, leafIndex);
    if (this.undoLog !== undefined) {
      const index = leaf.find(hash, key);
      this.#logReversal(key, index < 0 ? undefined : leaf.item(index), value);
    }
    if (key.end - key.start > this.#keyBytesMax) this.#keyBytesMax = key.end - key.start;
    this.#subtractFromTotals(leaf);
    const previousSize = leaf.size;
    leaf.put(hash, key, value, version, expiresAt);
    const isNew = leaf.size > previousSize;
    this.#addToTotalsAndSplit(region, leafIndex, leaf);
    return isNew;
  }

  /** Logs how to restore a key that is about to change. `item` is undefined if it is missing. */
  #logReversal(
    { bytes, start, end }: ByteSpan,
    item: StoredValue | undefined,
    successor?: Value,
  ): void {
    // The key's bytes belong to a command or a record, so they do not change.
    const key = { bytes, start, end };
    const isInPlace = item?.isOutOfLine === true && item.bytes.buffer === successor?.bytes.buffer;
    const retainedBytes =
      end - start + (item === undefined || isInPlace ? 0 : item.end - item.start);
    this.undoLog!.add(() => {
      if (item === undefined) this.remove(key);
      else this.#insert(hashOf(key), key, item, item.version, item.expiresAt);
    }, retainedBytes);
  }

  /** Logs how to restore all keys. Later changes then need no reversals. */
  #logCheckpoint(): void {
    const { undoLog } = this;
    if (undoLog === undefined) return;
    const view = this.view();
    if (undoLog.restoresCreations) this.creations = this.creations?.copy();
    undoLog.add(() => this.revertTo(view));
    this.undoLog = undefined;
  }

  /**
   * Returns the value of a record from a snapshot or slot move, or undefined if the record is a
   * fragment that the next one continues. Log time must not advance between the fragments of a key.
   * Throws `MalformedDataError`.
   */
  joinRecord(key: ByteSpan, record: RecordReader): Value | undefined {
    const joined = joinRecord(this.#partialCollection, key, record, this.#generation);
    this.#partialCollection = joined instanceof PartialCollection ? joined : undefined;
    return joined instanceof PartialCollection ? undefined : joined;
  }

  /**
   * Inserts records that migrated from another group. Consecutive records that are already sorted
   * are copied into a leaf in bulk.
   */
  putRecords(records: MigratedRecords): void {
    for (let from = 0; from < records.size;) {
      const isCopyable = this.#partialCollection === undefined && records.isInline(from);
      const to = isCopyable ? this.#copyRun(records, from) : from;
      if (to === from) {
        const { key, value: record } = records.read(from);
        const value = this.joinRecord(key, record);
        if (value !== undefined)
          this.#insert(records.hashAt(from), key, value, records.version, record.expiresAt);
      }
      from = Math.max(to, from + 1);
    }
    // Some records may have expired during the migration.
    this.advance(this.#nowMs);
  }

  /** Copies records into one leaf, and returns the index of the first record not copied. */
  #copyRun(records: MigratedRecords, from: number): number {
    const hash = records.hashAt(from);
    const regionIndex = regionOf(hash);
    const region = this.#writableRegion(regionIndex);
    const leafIndex = region.indexOf(hash);
    const end = region.firstHashOf(leafIndex + 1) ?? regionFirstHash(regionIndex + 1);
    const leaf = this.#writableLeaf(region, leafIndex);
    this.#subtractFromTotals(leaf);
    this.onChange?.(hash, end);
    const to = leaf.putRecords(records, from, end);
    this.#addToTotalsAndSplit(region, leafIndex, leaf);
    return to;
  }

  /** Removes a key. Returns whether it existed. */
  remove(key: ByteSpan): boolean {
    if (this.undoLog?.isFull) this.#logCheckpoint();
    const hash = chargedHashOf(key);
    const regionIndex = regionOf(hash);
    const region = this.#regions[regionIndex];
    if (region === undefined) return false;
    const leafIndex = region.indexOf(hash);
    const leaf = region.leaves[leafIndex]!;
    const index = leaf.find(hash, key);
    if (index < 0) return false;
    charge(changeSteps);
    this.onChange?.(hash, hash + 1);
    if (this.undoLog !== undefined) this.#logReversal(key, leaf.item(index));
    this.#removeFromLeaf(regionIndex, leafIndex, (writable) => writable.remove(index));
    return true;
  }

  /** Removes all keys with a hash in `[begin, end)`. */
  removeHashRange(begin: number, end: number): void {
    this.onChange?.(begin, end);
    this.#logCheckpoint();
    for (let regionIndex = regionOf(begin); regionFirstHash(regionIndex) < end; regionIndex++) {
      // Iterate backwards, because emptied leaves are removed from the region.
      for (
        let leafIndex = (this.#regions[regionIndex]?.leaves.length ?? 0) - 1;
        leafIndex >= 0;
        leafIndex--
      ) {
        const leaf = this.#regions[regionIndex]!.leaves[leafIndex]!;
        const [first, last] = [leaf.indexOf(begin), leaf.indexOf(end)];
        if (last - first === leaf.size) this.#removeLeaf(regionIndex, leafIndex);
        else if (first < last)
          this.#removeFromLeaf(regionIndex, leafIndex, (writable) => writable.remove(first, last));
      }
    }
  }

  /** Yields the keys from hash `from` on, in order. The keyspace must not change meanwhile. */
  *keysFrom(from: number): Generator<readonly [key: ByteSpan, hash: number]> {
    for (let regionIndex = regionOf(from); regionIndex < regionCount; regionIndex++) {
      const region = this.#regions[regionIndex];
      charge(1);
      if (region === undefined) continue;
      for (let leafIndex = region.indexOf(from); leafIndex < region.leaves.length; leafIndex++) {
        const leaf = region.leaves[leafIndex]!;
        for (let index = leaf.indexOf(from); index < leaf.size; index++) {
          charge(lookupSteps);
          yield [leaf.keyAt(index), leaf.hashAt(index)];
        }
      }
    }
  }

  /**
   * Calls `visitor` for each key from hash `from` on, in order, until the visitor returns false.
   * The visitor receives the key's leaf and the key's index in that leaf, and must not modify the
   * keyspace. Returns the hash at which the visit stopped, or undefined if it reached the end.
   */
  visitRecords(
    from: number,
    visitor: (leaf: Leaf, index: number, hash: number) => boolean,
  ): number | undefined {
    return this.visitLeaves(from, (leaf, first) => {
      for (let index = first; index < leaf.size; index++) {
        const hash = leaf.hashAt(index);
        if (!visitor(leaf, index, hash)) return hash;
      }
      return undefined;
    });
  }

  /**
   * Calls `visitor` for each leaf from hash `from` on, with the index of the leaf's first key at or
   * after that hash. Returns the visitor's first result that is not undefined.
   */
  visitLeaves<T>(
    from: number,
    visitor: (leaf: Leaf, first: number) => T | undefined,
  ): T | undefined {
    for (let regionIndex = regionOf(from); regionIndex < regionCount; regionIndex++) {
      const region = this.#regions[regionIndex];
      if (region === undefined) continue;
      for (let leafIndex = region.indexOf(from); leafIndex < region.leaves.length; leafIndex++) {
        const leaf = region.leaves[leafIndex]!;
        const result = visitor(leaf, leaf.indexOf(from));
        if (result !== undefined) return result;
      }
    }
    return undefined;
  }

  clear(): void {
    charge(clearSteps);
    this.onChange?.(0, regionFirstHash(regionCount));
    this.#logCheckpoint();
    this.countReleasedBytes(this.#leafBytes);
    this.#leafBytes = 0;
    this.#contentBytes = 0;
    this.#regions = emptyRegions();
    this.#expiringLeaves = new ExpiringLeaves();
    this.#size = 0;
    this.#expiringCount = 0;
  }

  /**
   * Advances log time, which never goes back, and removes expired keys. `onExpired` receives each
   * hash range that lost keys. Stops after `leavesMax` leaves and returns false; call it again
   * then.
   */
  advance(
    timeMs: number,
    onExpired?: (begin: number, end: number) => void,
    leavesMax = Number.POSITIVE_INFINITY,
  ): boolean {
    if (timeMs > this.#nowMs) {
      this.#nowMs = timeMs;
      this.#partialCollection = undefined;
    }
    for (let leafCount = 0; this.#expiringLeaves.mayBeDue(this.#nowMs); leafCount++) {
      if (leafCount >= leavesMax) return false;
      const leaf = this.#expiringLeaves.first();
      if (leaf === undefined || leaf.expiresAt > this.#nowMs) break;
      const leafIndex = this.#regions[leaf.regionIndex]!.leaves.indexOf(leaf);
      this.#removeFromLeaf(leaf.regionIndex, leafIndex, (writable) =>
        writable.removeExpired(
          this.#nowMs,
          this.undoLog && ((key, item) => this.#logReversal(key, item)),
        ),
      );
      this.onChange?.(regionFirstHash(leaf.regionIndex), regionFirstHash(leaf.regionIndex + 1));
      onExpired?.(regionFirstHash(leaf.regionIndex), regionFirstHash(leaf.regionIndex + 1));
    }
    return true;
  }

  /**
   * Returns the current keys as a keyspace that must only be read. Later writes do not affect it,
   * except that it shares `creations`. Takes constant time.
   */
  view(): Keyspace {
    this.#generation++;
    const view = new Keyspace(this.#regions.slice());
    view.#copyTotals(this);
    view.#viewDueMs = this.dueMs;
    return view;
  }

  /** Undoes all changes since `view` was taken. Views taken after it become invalid. */
  revertTo(view: Keyspace): void {
    this.#generation++;
    this.#regions = view.#regions.slice();
    this.#copyTotals(view);
    this.#expiringLeaves = new ExpiringLeaves();
    this.visitLeaves(0, (leaf) => {
      leaf.expiresAt = noExpiry;
      this.#expiringLeaves.update(leaf);
    });
  }

  /** Returns a read-only view of the keyspace in constant time. Later writes do not affect it. */
  freeze(): FrozenKeyspace {
    this.#generation++;
    const creations = this.creations?.copy();
    const { now, size, groupState } = this;
    return { now, size, regions: this.#regions.slice(), creations, groupState };
  }

  /** Notes that a frozen view is being read, so that its memory is counted until `endReading`. */
  beginReading(): void {
    this.#readerCount++;
  }

  endReading(): void {
    this.#readerCount--;
    if (this.#readerCount === 0) this.#viewBytes = 0;
  }

  /** Takes over the contents of `other`, which must not be used again. Takes constant time. */
  replaceWith(other: Keyspace): void {
    this.countReleasedBytes(this.#leafBytes);
    this.#regions = other.#regions;
    this.#expiringLeaves = other.#expiringLeaves;
    this.#generation = other.#generation;
    this.#copyTotals(other);
  }

  #copyTotals(other: Keyspace): void {
    this.#leafBytes = other.#leafBytes;
    this.#contentBytes = other.#contentBytes;
    this.#keyBytesMax = other.#keyBytesMax;
    this.#nowMs = other.#nowMs;
    this.#size = other.#size;
    this.#expiringCount = other.#expiringCount;
    this.#partialCollection = other.#partialCollection;
    this.creations = other.creations;
    this.groupState = other.groupState;
  }

  /** Adds a leaf to the keyspace's totals after an insertion, and splits the leaf if it is full. */
  #addToTotalsAndSplit(region: Region, leafIndex: number, leaf: Leaf): void {
    const upperHalf = leaf.isFull ? leaf.split() : undefined;
    this.#addToTotals(leaf);
    if (upperHalf === undefined) return;
    region.insertAfter(leafIndex, upperHalf);
    this.#addToTotals(upperHalf);
  }

  /** Applies a removal to a leaf, and drops the leaf if it becomes empty. */
  #removeFromLeaf(regionIndex: number, leafIndex: number, change: (leaf: Leaf) => void): void {
    const region = this.#writableRegion(regionIndex);
    const leaf = this.#writableLeaf(region, leafIndex);
    this.#subtractFromTotals(leaf);
    change(leaf);
    this.#addToTotals(leaf);
    if (leaf.size === 0) this.#removeLeaf(regionIndex, leafIndex);
  }

  #removeLeaf(regionIndex: number, leafIndex: number): void {
    const region = this.#writableRegion(regionIndex);
    const leaf = region.leaves[leafIndex]!;
    this.#subtractFromTotals(leaf);
    this.countReleasedBytes(leaf.heldBytes);
    this.#expiringLeaves.remove(leaf);
    region.remove(leafIndex);
    if (region.leaves.length === 0) this.#regions[regionIndex] = undefined;
  }

  /** Returns the region, copying it first if it belongs to an older generation. */
  #writableRegion(regionIndex: number): Region {
    const region = this.#regions[regionIndex];
    if (region?.generation === this.#generation) return region;
    const writable = region?.copy(this.#generation) ?? this.#newRegion(regionIndex);
    this.#regions[regionIndex] = writable;
    return writable;
  }

  #newRegion(regionIndex: number): Region {
    const leaf = new Leaf(regionIndex, this.#generation);
    this.#leafBytes += leaf.heldBytes;
    return new Region(this.#generation, [leaf], [0]);
  }

  /** Returns a leaf of a writable region, copying it first if it belongs to an older generation. */
  #writableLeaf(region: Region, leafIndex: number): Leaf {
    const leaf = region.leaves[leafIndex]!;
    if (leaf.generation === this.#generation) return leaf;
    const writable = leaf.copy(this.#generation);
    this.#leafBytes += writable.heldBytes - leaf.heldBytes;
    region.replace(leafIndex, writable);
    this.#expiringLeaves.replace(leaf, writable);
    return writable;
  }

  /** Subtracts a leaf's key count and size from the totals, before the leaf is modified. */
  #subtractFromTotals(leaf: Leaf): void {
    this.#size -= leaf.size;
    this.#expiringCount -= leaf.expiringCount;
    this.#contentBytes -= leaf.contentBytes;
    this.#leafBytes -= leaf.heldBytes;
  }

  /** Adds a modified leaf's key count and size back to the totals, and updates the expiry queue. */
  #addToTotals(leaf: Leaf): void {
    this.#size += leaf.size;
    this.#expiringCount += leaf.expiringCount;
    this.#contentBytes += leaf.contentBytes;
    this.#leafBytes += leaf.heldBytes;
    this.countReleasedBytes(leaf.takeReleasedBytes());
    this.#expiringLeaves.update(leaf);
  }

  /** If a snapshot is being read, keeps counting released memory, since the snapshot retains it. */
  countReleasedBytes(bytes: number): void {
    if (this.#readerCount > 0) this.#viewBytes += bytes;
  }
}

const hashOf = (key: ByteSpan) => keyHash(key.bytes, key.start, key.end);

function chargedHashOf(key: ByteSpan): number {
  charge(lookupSteps);
  chargeScan(3 * (key.end - key.start));
  return hashOf(key);
}

/** Charges for storing a value. The command that has built a tree or a long buffer paid for it. */
function chargeWrite(value: Value, growthBytes: number): void {
  const length = value.end - value.start;
  charge(changeSteps);
  if (value.tree !== undefined) return;
  if (length < outOfLineBytesMin) {
    chargeCopy(2 * length);
    if (growthBytes > 0) chargeAllocation(growthBytes);
  } else if (!(value instanceof StoredValue) && value.isOutOfLine !== true)
    chargeAllocation(length);
}

/** An immutable point-in-time view of a keyspace, from which snapshots are written. */
export interface FrozenKeyspace {
  /** The log time at which the view was taken, in ms. */
  readonly now: number;
  readonly size: number;
  /** The regions, in hash order. Empty regions are undefined. */
  readonly regions: readonly (Region | undefined)[];
  readonly creations: KeyCreations | undefined;
  readonly groupState: GroupState;
}

/**
 * The leaves that have expiring keys, ordered by a lower bound on their earliest expiry. A bound is
 * made exact only when its leaf reaches the front of the queue, so overwriting a key is cheap.
 */
class ExpiringLeaves {
  readonly #queue = new ExpiryQueue<Leaf>();

  /** Whether a key may have expired by `now`, in ms. */
  mayBeDue(now: number): boolean {
    return (this.#queue.earliest?.expiresAt ?? noExpiry) <= now;
  }

  countDue(now: number, countMax: number): number {
    return this.#queue.countExpired(now, countMax);
  }

  /** The leaf with the earliest expiry. */
  first(): Leaf | undefined {
    for (;;) {
      const leaf = this.#queue.earliest;
      if (leaf === undefined || leaf.isExpiryExact) return leaf;
      leaf.recomputeExpiry();
      this.update(leaf);
    }
  }

  /** Requeues a leaf whose earliest expiry may have changed. */
  update(leaf: Leaf): void {
    if (leaf.expiresAt === leaf.earliestExpiry) return;
    this.remove(leaf);
    leaf.expiresAt = leaf.earliestExpiry;
    if (leaf.expiresAt !== noExpiry) this.#queue.add(leaf);
  }

  remove(leaf: Leaf): void {
    if (leaf.expiresAt !== noExpiry) this.#queue.remove(leaf);
  }

  /** Replaces a leaf with its copy. Must be called before the copy is modified. */
  replace(leaf: Leaf, copy: Leaf): void {
    if (leaf.expiresAt !== noExpiry) this.#queue.replace(leaf, copy);
    copy.expiresAt = leaf.expiresAt;
  }
}
