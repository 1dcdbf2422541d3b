/**
 * The keyspace: keys with their values, versions and expiries, as of log time. It knows neither
 * commands nor clocks.
 *
 * Its keys are in the order of their places, divided into regions of sixteen slots each, and these
 * into leaves. A frozen view is a copy of the list of regions, made in constant time; it begins a
 * new generation, and what is of an earlier one is copied, a leaf at a time, before it is changed.
 * A view that nobody holds any more is the collector's.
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
  /** What only frozen views hold, while somebody reads them. */
  #viewBytes = 0;
  #readers = 0;

  /** Log time, ms. */
  get now(): number {
    return this.#now;
  }

  /** How many keys there are. */
  get size(): number {
    return this.#size;
  }

  /** How many of them expire. */
  get expiringSize(): number {
    return this.#expiringSize;
  }

  /**
   * Bytes of memory that keys and values take, with room to spare, and with what was replaced but
   * is still held by a view that is read: at most so many, since a value may have moved on whole.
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

  /** Sets a key; one that would already have expired is removed instead. */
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

  /** Sets the keys of records. Those that come in order are put a leaf at a time. */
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
    // Some may have expired on their way.
    this.advance(this.#now);
  }

  /** Whether there was such a key. */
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

  /** Removes the keys of all places from `begin` on, and before `end`. */
  removePlaces(begin: number, end: number): void {
    for (let number = regionOf(begin); regionBegin(number) < end; number++) {
      // From the last leaf on: what is empty leaves the region.
      for (let at = (this.#regions[number]?.leaves.length ?? 0) - 1; at >= 0; at--) {
        const leaf = this.#regions[number]!.leaves[at]!;
        const [first, behind] = [leaf.indexOf(begin), leaf.indexOf(end)];
        if (behind - first === leaf.size) this.#removeLeaf(number, at);
        else if (first < behind) this.#shrink(number, at, (own) => own.remove(first, behind));
      }
    }
  }

  /**
   * Gives `take` the keys from a place on, in order, for as long as it answers true; nothing may be
   * changed meanwhile. Answers the place of the key at which it stopped, or undefined at the end.
   */
  visit(from: number, take: (key: Span, place: number) => boolean): number | undefined {
    return this.visitRecords(from, (leaf, index, place) => take(leaf.keyAt(index), place));
  }

  /** The same with their records, as they are in leaves. */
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
   * Gives `take` the leaves from a place on, each with where its keys begin to count, until it
   * answers something.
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
   * Log time comes to `at`, and what is due goes: `expired` is given the places between which it
   * was. Log time never goes back.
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

  /** The keyspace as it is now, whatever becomes of it. Constant time. */
  freeze(): FrozenKeyspace {
    this.#generation++;
    return { now: this.#now, size: this.#size, regions: this.#regions.slice() };
  }

  /** Somebody begins to read a view, and holds it until `endReading`. */
  beginReading(): void {
    this.#readers++;
  }

  endReading(): void {
    this.#readers--;
    if (this.#readers === 0) this.#viewBytes = 0;
  }

  /** Becomes what `other` is, which must not be used any more. Constant time. */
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

  /** After something was put into a leaf: its keys count again, and a full one is split. */
  #countOrSplit(region: Region, at: number, leaf: Leaf): void {
    const upper = leaf.isFull ? leaf.split() : undefined;
    this.#count(leaf);
    if (upper === undefined) return;
    region.addUpper(at, upper);
    this.#count(upper);
  }

  /** Has something removed from a leaf, and lets go of what is empty then. */
  #shrink(number: number, at: number, change: (leaf: Leaf) => void): void {
    const region = this.#ownRegion(number);
    const leaf = this.#ownLeaf(region, at);
    this.#uncount(leaf);
    change(leaf);
    this.#count(leaf);
    if (leaf.size === 0) this.#removeLeaf(number, at);
  }

  /** Removes a leaf with all that is in it. */
  #removeLeaf(number: number, at: number): void {
    const region = this.#ownRegion(number);
    const leaf = region.leaves[at]!;
    this.#uncount(leaf);
    this.#leave(leaf.heldBytes);
    this.#expiring.remove(leaf);
    region.remove(at);
    if (region.leaves.length === 0) this.#regions[number] = undefined;
  }

  /** The region, of this generation. */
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

  /** A leaf of `region`, of this generation as the region is. */
  #ownLeaf(region: Region, at: number): Leaf {
    const leaf = region.leaves[at]!;
    if (leaf.generation === this.#generation) return leaf;
    const own = leaf.copy(this.#generation);
    this.#leafBytes += own.heldBytes - leaf.heldBytes;
    region.replace(at, own);
    this.#expiring.replace(leaf, own);
    return own;
  }

  /** Before a leaf is changed: its keys do not count. */
  #uncount(leaf: Leaf): void {
    this.#size -= leaf.size;
    this.#expiringSize -= leaf.expiringSize;
    this.#leafBytes -= leaf.heldBytes;
  }

  /** After a leaf was changed: its keys count again, and are queued to expire. */
  #count(leaf: Leaf): void {
    this.#size += leaf.size;
    this.#expiringSize += leaf.expiringSize;
    this.#leafBytes += leaf.heldBytes;
    this.#leave(leaf.takeLeftBytes());
    this.#expiring.note(leaf);
  }

  /** So much is let go of here, and is held by a view if one is read. */
  #leave(bytes: number): void {
    if (this.#readers > 0) this.#viewBytes += bytes;
  }
}

const placeOf = (key: Span) => keyPlace(key.bytes, key.start, key.end);
