/**
 * A map for mostly ascending integer keys that are mostly removed in order, backed by a ring
 * buffer.
 *
 * A plain Map is slow here because of V8's garbage collector. Under churn a Map is repeatedly
 * rehashed, and each old table points to the next. Once one table is promoted to the old
 * generation, all later ones survive until a full collection. That can cost a quarter of a server's
 * CPU time.
 */
import { filledArray } from '../../machines/basics/arrays.js';
import { ShortLivedMap } from '../basics/shortLivedMap.js';

const slotsMin = 64;
/** A ring buffer with more slots than this is released as soon as it is empty. */
const emptyRingSlotsMax = 4_096;

export class SequenceMap<T extends object> {
  /** The ring buffer. Its length is a power of two, and a key's low bits select its slot. */
  #slots = emptySlots<T>(slotsMin);
  /** The ring buffer holds keys from `#first` up to, but excluding, `#end`. */
  #first = 0;
  #end = 0;
  #occupiedSlotCount = 0;
  /** Entries with keys below `#first`. They are kept here so that the ring buffer stays small. */
  #overflowEntries = new ShortLivedMap<number, T>();

  get size(): number {
    return this.#occupiedSlotCount + this.#overflowEntries.size;
  }

  get(key: number): T | undefined {
    if (key < this.#first) return this.#overflowEntries.get(key);
    return key < this.#end ? this.#slots[key & (this.#slots.length - 1)] : undefined;
  }

  set(key: number, value: T): void {
    const canMoveWindow =
      this.#occupiedSlotCount === 0 && (key >= this.#first || this.#overflowEntries.size === 0);
    if (canMoveWindow) this.#first = this.#end = key;
    if (key < this.#first) return this.#overflowEntries.set(key, value);
    if (key >= this.#end) this.#extendTo(key);
    const slot = key & (this.#slots.length - 1);
    if (this.#slots[slot] === undefined) this.#occupiedSlotCount++;
    this.#slots[slot] = value;
  }

  take(key: number): T | undefined {
    const value = this.get(key);
    if (value === undefined) return undefined;
    if (key < this.#first) this.#overflowEntries.delete(key);
    else this.#clearSlot(key);
    return value;
  }

  /** Returns all values in key order. */
  all(): T[] {
    const overflowEntries = [...this.#overflowEntries.all].sort(([a], [b]) => a - b);
    const values = overflowEntries.map(([, value]) => value);
    for (let key = this.#first; key < this.#end; key++) {
      const value = this.get(key);
      if (value !== undefined) values.push(value);
    }
    return values;
  }

  takeAll(): T[] {
    const values = this.all();
    this.#slots = emptySlots(slotsMin);
    this.#first = this.#end;
    this.#occupiedSlotCount = 0;
    this.#overflowEntries = new ShortLivedMap();
    return values;
  }

  /** Makes space for a new highest key: grows the ring, or moves old keys to the overflow map. */
  #extendTo(key: number): void {
    while (this.#occupiedSlotCount > 0 && key - this.#first >= this.#slots.length) {
      if (2 * this.#occupiedSlotCount >= this.#slots.length) this.#grow();
      else {
        const [first, value] = [this.#first, this.get(this.#first)!];
        this.#clearSlot(first);
        this.#overflowEntries.set(first, value);
      }
    }
    if (this.#occupiedSlotCount === 0) this.#first = key;
    this.#end = key + 1;
  }

  #clearSlot(key: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    slots[key & mask] = undefined;
    this.#occupiedSlotCount--;
    if (this.#occupiedSlotCount > 0) while (slots[this.#first & mask] === undefined) this.#first++;
    else {
      this.#first = this.#end;
      if (mask >= emptyRingSlotsMax) this.#slots = emptySlots(slotsMin);
    }
  }

  #grow(): void {
    const length = 2 * this.#slots.length;
    const slots = emptySlots<T>(length);
    for (let key = this.#first; key < this.#end; key++) {
      slots[key & (length - 1)] = this.get(key);
    }
    this.#slots = slots;
  }
}

function emptySlots<T>(length: number): (T | undefined)[] {
  return filledArray(length, undefined);
}
