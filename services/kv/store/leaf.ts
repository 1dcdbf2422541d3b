/**
 * A leaf of the keyspace: a sorted run of keys with their values.
 *
 * A leaf consists of an append-only log of records, and an index with each key's hash and the
 * offset of its latest record. The garbage collector therefore sees a few objects per leaf instead
 * of several per key, and copy-on-write only has to copy the index.
 */
import type { Expiring } from './expiryQueue.js';
import { LeafKeys } from './leafKeys.js';
import type { PlacedRecords } from './placedRecords.js';
import { type Item, never, type Span, type Value } from './record.js';
import { RecordLog } from './recordLog.js';

/**
 * A leaf is split when it exceeds either limit. Large leaves mean fewer cache misses: setting a
 * million keys takes 25% less time than with 128 keys per leaf.
 */
const keysMax = 512;
const bytesMax = 64 * 1024;

/** Sorts before every other key with the same hash. */
const emptyKey: Span = { bytes: new Uint8Array(0), start: 0, end: 0 };

export class Leaf implements Expiring {
  /** Index of the region that contains this leaf. */
  readonly region: number;
  /** The only generation in which this leaf may be modified. Frozen views share it afterwards. */
  readonly generation: number;
  /** Priority in the expiry queue, maintained by `ExpiringLeaves`; `noExpiry` if not queued. */
  expiresAt = never;
  place = 0;
  /** Lower bound on the expiry times of the keys; `noExpiry` if no key expires. */
  earliest = never;
  /** Whether some key expires exactly at `earliestExpiry`. */
  isExact = true;
  /** Number of keys with an expiry. */
  expiringSize = 0;
  #log = new RecordLog();
  #keys = new LeafKeys();

  constructor(region: number, generation: number) {
    this.region = region;
    this.generation = generation;
  }

  /** Number of keys. */
  get size(): number {
    return this.#keys.size;
  }

  get isFull(): boolean {
    return this.size > keysMax || (this.#log.livingBytes > bytesMax && this.size > 1);
  }

  /** Approximate size of the records in a snapshot, in bytes. */
  get contentBytes(): number {
    return this.#log.contentBytes;
  }

  /** Memory used, in bytes. */
  get heldBytes(): number {
    return this.#log.heldBytes + this.#keys.heldBytes;
  }

  /** Returns and resets the number of released bytes that a frozen leaf still retains. */
  takeLeftBytes(): number {
    return this.#log.takeLeftBytes();
  }

  /** Hash of the first key. */
  get begin(): number {
    return this.#keys.placeAt(0);
  }

  /** Binary search. Returns the key's index or, if it is absent, `~` of its insertion point. */
  find(place: number, key: Span): number {
    const keys = this.#keys;
    let low = 0;
    let high = keys.size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      let order = keys.placeAt(middle) - place;
      if (order === 0) order = this.#log.keyOrder(keys.offsetAt(middle), key);
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  placeAt(index: number): number {
    return this.#keys.placeAt(index);
  }

  /** Returns the index of the first key whose hash is at least `hash`. */
  indexOf(place: number): number {
    const found = this.find(place, emptyKey);
    return found < 0 ? ~found : found;
  }

  keyAt(index: number): Span {
    return this.#log.key(this.#keys.offsetAt(index));
  }

  item(index: number): Item {
    return this.#log.item(this.#keys.offsetAt(index));
  }

  put(place: number, key: Span, value: Value, version: number, expiresAt: number): void {
    const offset = this.#log.append(this.#keys, key, value, version, expiresAt);
    const found = this.#keys.isBehindAll(place) ? ~this.size : this.find(place, key);
    if (found >= 0) {
      this.#bury(this.#keys.offsetAt(found));
      this.#keys.setOffset(found, offset);
    } else {
      this.#keys.insert(~found, place, offset);
    }
    this.#noteExpiry(expiresAt);
  }

  #noteExpiry(expiresAt: number): void {
    if (expiresAt === never) return;
    this.expiringSize++;
    if (expiresAt > this.earliest) return;
    this.earliest = expiresAt;
    this.isExact = true;
  }

  /**
   * Inserts records from index `from` on whose hashes are below `end`, as many as one bulk copy
   * allows. Returns the index of the first record that was not inserted.
   */
  putRecords(records: PlacedRecords, from: number, end: number): number {
    const keys = this.#keys;
    const room = { end, keys: keysMax - keys.size, bytes: bytesMax - this.#log.livingBytes };
    const to = keys.isBehindAll(records.placeAt(from)) ? records.endOfRun(from, room) : from;
    if (to === from) {
      const { key, value } = records.read(from);
      this.put(records.placeAt(from), key, value, records.version, value.expiresAt);
      return from + 1;
    }
    const offset = this.#log.appendAll(keys, records.bytesOf(from, to), records.version);
    const shift = offset - records.offsetAt(from);
    keys.makeRoom(to - from);
    for (let at = from; at < to; at++) {
      keys.insert(keys.size, records.placeAt(at), records.offsetAt(at) + shift);
      if (records.isExpiring) this.#noteExpiry(this.#log.expiresAt(records.offsetAt(at) + shift));
    }
    return to;
  }

  /** Removes the keys at indexes `[index, end)`. */
  remove(index: number, end = index + 1): void {
    for (let at = index; at < end; at++) this.#bury(this.#keys.offsetAt(at));
    this.#keys.remove(index, end);
    this.#log.reclaim(this.#keys);
  }

  /** Removes the keys that have expired by `now`, in ms, and makes `earliestExpiry` exact. */
  removeDue(now: number): void {
    let earliest = never;
    this.#keys.keep((offset) => {
      const expiresAt = this.#log.expiresAt(offset);
      if (expiresAt <= now) {
        this.#log.bury(offset);
        this.expiringSize--;
        return false;
      }
      earliest = Math.min(earliest, expiresAt);
      return true;
    });
    this.earliest = earliest;
    this.isExact = true;
    this.#log.reclaim(this.#keys);
  }

  /** Marks the record at `offset` as overwritten or removed, and updates the expiry bound. */
  #bury(offset: number): void {
    const expiresAt = this.expiringSize === 0 ? never : this.#log.expiresAt(offset);
    this.#log.bury(offset);
    if (expiresAt === never) return;
    this.expiringSize--;
    if (this.expiringSize === 0) {
      this.earliest = never;
      this.isExact = true;
    } else if (expiresAt === this.earliest) {
      this.isExact = false;
    }
  }

  /** Recomputes `expiringCount` and the exact `earliestExpiry`. */
  settle(): void {
    this.earliest = never;
    this.expiringSize = 0;
    for (let index = 0; index < this.size; index++) {
      const expiresAt = this.#log.expiresAt(this.#keys.offsetAt(index));
      if (expiresAt !== never) this.expiringSize++;
      if (expiresAt < this.earliest) this.earliest = expiresAt;
    }
    this.isExact = true;
  }

  /** Returns a copy that may be modified in `generation`. The copy is not in the expiry queue. */
  copy(generation: number): Leaf {
    const copy = new Leaf(this.region, generation);
    copy.earliest = this.earliest;
    copy.isExact = this.isExact;
    copy.expiringSize = this.expiringSize;
    copy.#log = this.#log.copy();
    copy.#keys = this.#keys.copy();
    return copy;
  }

  /**
   * Moves the upper half of the keys to a new leaf and returns it. Keys with equal hashes stay
   * together, so it returns undefined if all keys have the same hash.
   */
  split(): Leaf | undefined {
    const half = this.#splitIndex();
    if (half === 0) return undefined;
    const upper = new Leaf(this.region, this.generation);
    upper.#keys = this.#keys.splitAt(half);
    upper.#log = this.#log.part(upper.#keys);
    this.#log = this.#log.part(this.#keys);
    if (this.expiringSize > 0) {
      upper.settle();
      this.settle();
    }
    return upper;
  }

  /** Returns the first hash boundary from the middle on, else the last one before it, else 0. */
  #splitIndex(): number {
    const keys = this.#keys;
    const { size } = keys;
    const isInside = (index: number) => keys.placeAt(index) === keys.placeAt(index - 1);
    const middle = size >>> 1;
    let index = middle;
    while (index < size && isInside(index)) index++;
    if (index < size) return index;
    for (index = middle; index > 0 && isInside(index); ) index--;
    return index;
  }

  /** Size of the record at `index` in a snapshot, in bytes. */
  recordSize(index: number): number {
    return this.#log.sizeOf(this.#keys.offsetAt(index));
  }

  /** Writes the record at `index`, which has `size` bytes, to `target`. Returns the end offset. */
  putRecord(index: number, size: number, target: Uint8Array, at: number): number {
    return this.#log.write(this.#keys.offsetAt(index), size, target, at);
  }

  /** The value of the record at `index`, if it is stored out of line. */
  valueApart(index: number): Span | undefined {
    return this.#log.valueApart(this.#keys.offsetAt(index));
  }

  /** Like `putRecord` for an out-of-line value, but omits the value's bytes, which must follow. */
  putRecordHead(index: number, target: Uint8Array, at: number): number {
    return this.#log.writeHead(this.#keys.offsetAt(index), target, at);
  }
}
