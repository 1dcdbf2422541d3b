/**
 * The keyspace: keys with their values, versions and expiry times, as of the current log time. It
 * is independent of commands and clocks.
 *
 * Keys are sorted by hash and divided into regions of 16 slots, which are divided into leaves.
 * Snapshots use copy-on-write: `freeze` copies the fixed-size list of regions and starts a new
 * generation, and a region or leaf of an older generation is copied before it is modified. Unused
 * views are garbage-collected.
 */
import { ExpiringLeaves } from './expiringLeaves.js';
import type { FrozenKeyspace } from './frozenKeyspace.js';
import { keyPlace } from './keyPlace.js';
import { Leaf } from './leaf.js';
import type { PlacedRecords } from './placedRecords.js';
import { type Item, never, type Span, type Value } from './record.js';
import { noRegions, Region, regionBegin, regionCount, regionOf } from './region.js';

export class Keyspace {
  #regions = noRegions();
  #expiring = new ExpiringLeaves();
  #generation = 0;
  #now = 0;
  #size = 0;
  #expiringSize = 0;
  #leafBytes = 0;
  /** Memory that only frozen views retain. Counted while a view is being read. */
  #viewBytes = 0;
  #readers = 0;

  /** Log time, ms. */
  get now(): number {
    return this.#now;
  }

  /** Number of keys. */
  get size(): number {
    return this.#size;
  }

  /** Number of keys with an expiry. */
  get expiringSize(): number {
    return this.#expiringSize;
  }

  /**
   * Memory used by keys and values, in bytes. Includes spare capacity, and replaced data that a
   * view being read still retains. It is an upper bound, because a value may be shared with a view.
   */
  get heldBytes(): number {
    return this.#leafBytes + this.#viewBytes;
  }

  /** The earliest expiry, if any. */
  get dueMs(): number | undefined {
    return this.#expiring.first()?.earliest;
  }

  get(key: Span): Item | undefined {
    const place = placeOf(key);
    const region = this.#regions[regionOf(place)];
    if (region === undefined) return undefined;
    const leaf = region.leaves[region.indexOf(place)]!;
    const index = leaf.find(place, key);
    return index < 0 ? undefined : leaf.item(index);
  }

  /** Sets a key. If the expiry has already passed, removes the key instead. */
  put(key: Span, value: Value, version: number, expiresAt = never): void {
    if (expiresAt <= this.#now) {
      this.remove(key);
      return;
    }
    const place = placeOf(key);
    const region = this.#ownRegion(regionOf(place));
    const at = region.indexOf(place);
    const leaf = this.#ownLeaf(region, at);
    this.#uncount(leaf);
    leaf.put(place, key, value, version, expiresAt);
    this.#countOrSplit(region, at, leaf);
  }

  /** Inserts migrated records. Sorted runs are copied into each leaf in bulk. */
  putRecords(records: PlacedRecords): void {
    for (let from = 0; from < records.size; ) {
      const place = records.placeAt(from);
      const number = regionOf(place);
      const region = this.#ownRegion(number);
      const at = region.indexOf(place);
      const end = region.beginOf(at + 1) ?? regionBegin(number + 1);
      const leaf = this.#ownLeaf(region, at);
      this.#uncount(leaf);
      from = leaf.putRecords(records, from, end);
      this.#countOrSplit(region, at, leaf);
    }
    // Some records may have expired during the migration.
    this.advance(this.#now);
  }

  /** Removes a key. Returns whether it existed. */
  remove(key: Span): boolean {
    const place = placeOf(key);
    const number = regionOf(place);
    const region = this.#regions[number];
    if (region === undefined) return false;
    const at = region.indexOf(place);
    const index = region.leaves[at]!.find(place, key);
    if (index < 0) return false;
    this.#shrink(number, at, (leaf) => leaf.remove(index));
    return true;
  }

  /** Removes all keys with a hash in `[begin, end)`. */
  removePlaces(begin: number, end: number): void {
    for (let number = regionOf(begin); regionBegin(number) < end; number++) {
      // Iterate backwards, because emptied leaves are removed from the region.
      for (let at = (this.#regions[number]?.leaves.length ?? 0) - 1; at >= 0; at--) {
        const leaf = this.#regions[number]!.leaves[at]!;
        const [first, behind] = [leaf.indexOf(begin), leaf.indexOf(end)];
        if (behind - first === leaf.size) this.#removeLeaf(number, at);
        else if (first < behind) this.#shrink(number, at, (own) => own.remove(first, behind));
      }
    }
  }

  /**
   * Calls `visitor` for each key from hash `from` on, in order, until it returns false. The visitor
   * must not modify the keyspace. Returns the hash at which it stopped, or undefined at the end.
   */
  visit(from: number, take: (key: Span, place: number) => boolean): number | undefined {
    return this.visitRecords(from, (leaf, index, place) => take(leaf.keyAt(index), place));
  }

  /** Like `visit`, but passes the leaf and the index of each record. */
  visitRecords(
    from: number,
    take: (leaf: Leaf, index: number, place: number) => boolean,
  ): number | undefined {
    return this.visitLeaves(from, (leaf, first) => {
      for (let index = first; index < leaf.size; index++) {
        const place = leaf.placeAt(index);
        if (!take(leaf, index, place)) return place;
      }
      return undefined;
    });
  }

  /**
   * Calls `visitor` for each leaf from hash `from` on, with the index of the leaf's first key at or
   * after that hash. Returns the visitor's first result that is not undefined.
   */
  visitLeaves<T>(from: number, take: (leaf: Leaf, first: number) => T | undefined): T | undefined {
    for (let number = regionOf(from); number < regionCount; number++) {
      const region = this.#regions[number];
      if (region === undefined) continue;
      for (let at = region.indexOf(from); at < region.leaves.length; at++) {
        const leaf = region.leaves[at]!;
        const answer = take(leaf, leaf.indexOf(from));
        if (answer !== undefined) return answer;
      }
    }
    return undefined;
  }

  clear(): void {
    this.#leave(this.#leafBytes);
    this.#leafBytes = 0;
    this.#regions = noRegions();
    this.#expiring = new ExpiringLeaves();
    this.#size = 0;
    this.#expiringSize = 0;
  }

  /**
   * Advances log time to `timeMs` and removes expired keys. `onExpired` receives each hash range
   * that lost keys. Log time never goes back.
   */
  advance(at: number, expired?: (begin: number, end: number) => void): void {
    if (at > this.#now) this.#now = at;
    while (this.#expiring.mayBeDue(this.#now)) {
      const leaf = this.#expiring.first();
      if (leaf === undefined || leaf.expiresAt > this.#now) return;
      const at = this.#regions[leaf.region]!.leaves.indexOf(leaf);
      this.#shrink(leaf.region, at, (own) => own.removeDue(this.#now));
      expired?.(regionBegin(leaf.region), regionBegin(leaf.region + 1));
    }
  }

  /** Returns a view that later writes do not affect. Takes constant time. */
  freeze(): FrozenKeyspace {
    this.#generation++;
    return { now: this.#now, size: this.#size, regions: this.#regions.slice() };
  }

  /** Registers a reader of a frozen view until `endReading`, for memory accounting. */
  beginReading(): void {
    this.#readers++;
  }

  endReading(): void {
    this.#readers--;
    if (this.#readers === 0) this.#viewBytes = 0;
  }

  /** Takes over the contents of `other`, which must not be used again. Takes constant time. */
  become(other: Keyspace): void {
    this.#leave(this.#leafBytes);
    this.#leafBytes = other.#leafBytes;
    this.#regions = other.#regions;
    this.#expiring = other.#expiring;
    this.#generation = other.#generation;
    this.#now = other.#now;
    this.#size = other.#size;
    this.#expiringSize = other.#expiringSize;
  }

  /** Adds a leaf back to the totals after an insertion, and splits it if it is full. */
  #countOrSplit(region: Region, at: number, leaf: Leaf): void {
    const upper = leaf.isFull ? leaf.split() : undefined;
    this.#count(leaf);
    if (upper === undefined) return;
    region.addUpper(at, upper);
    this.#count(upper);
  }

  /** Applies a removal to a leaf, and drops the leaf if it becomes empty. */
  #shrink(number: number, at: number, change: (leaf: Leaf) => void): void {
    const region = this.#ownRegion(number);
    const leaf = this.#ownLeaf(region, at);
    this.#uncount(leaf);
    change(leaf);
    this.#count(leaf);
    if (leaf.size === 0) this.#removeLeaf(number, at);
  }

  /** Removes a leaf and all its keys. */
  #removeLeaf(number: number, at: number): void {
    const region = this.#ownRegion(number);
    const leaf = region.leaves[at]!;
    this.#uncount(leaf);
    this.#leave(leaf.heldBytes);
    this.#expiring.remove(leaf);
    region.remove(at);
    if (region.leaves.length === 0) this.#regions[number] = undefined;
  }

  /** Returns the region, copying it first if it belongs to an older generation. */
  #ownRegion(number: number): Region {
    const region = this.#regions[number];
    if (region?.generation === this.#generation) return region;
    const own = region?.copy(this.#generation) ?? this.#newRegion(number);
    this.#regions[number] = own;
    return own;
  }

  #newRegion(number: number): Region {
    const leaf = new Leaf(number, this.#generation);
    this.#leafBytes += leaf.heldBytes;
    return new Region(this.#generation, [leaf], [0]);
  }

  /** Returns a leaf of a writable region, copying it first if it belongs to an older generation. */
  #ownLeaf(region: Region, at: number): Leaf {
    const leaf = region.leaves[at]!;
    if (leaf.generation === this.#generation) return leaf;
    const own = leaf.copy(this.#generation);
    this.#leafBytes += own.heldBytes - leaf.heldBytes;
    region.replace(at, own);
    this.#expiring.replace(leaf, own);
    return own;
  }

  /** Subtracts a leaf from the totals. Called before the leaf is modified. */
  #uncount(leaf: Leaf): void {
    this.#size -= leaf.size;
    this.#expiringSize -= leaf.expiringSize;
    this.#leafBytes -= leaf.heldBytes;
  }

  /** Adds a modified leaf back to the totals and updates the expiry queue. */
  #count(leaf: Leaf): void {
    this.#size += leaf.size;
    this.#expiringSize += leaf.expiringSize;
    this.#leafBytes += leaf.heldBytes;
    this.#leave(leaf.takeLeftBytes());
    this.#expiring.note(leaf);
  }

  /** Counts released memory as retained by views, if any view is being read. */
  #leave(bytes: number): void {
    if (this.#readers > 0) this.#viewBytes += bytes;
  }
}

const placeOf = (key: Span) => keyPlace(key.bytes, key.start, key.end);
