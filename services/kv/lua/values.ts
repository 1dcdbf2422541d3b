/** Lua's values. Nil is `undefined`, and a string has one character for each byte. */
import { allocate, charge } from './meter.js';

export type Value = undefined | boolean | number | string | Table | LuaFunction | Userdata;
/** What a call returns: exactly one value, or a list of any length. */
export type Results = Value | Value[];

export abstract class LuaFunction {
  /** Calls the function. It may keep and modify the `args` array. */
  abstract call(args: Value[]): Results;
}

/** An opaque value. The only one is `cjson.null`. */
export class Userdata {
  readonly isUserdata = true;
}

/** Returns a list of `length` nils. It is allocated once, unlike a list that grows. */
// oxlint-disable-next-line unicorn/no-new-array
export const nils = (length: number): Value[] => new Array<Value>(length);

export const isTrue = (value: Value): boolean => value !== undefined && value !== false;
export const firstOf = (results: Results): Value => (Array.isArray(results) ? results[0] : results);
export const listOf = (results: Results): Value[] => (Array.isArray(results) ? results : [results]);

export function typeOf(value: Value): string {
  if (value === undefined) return 'nil';
  if (typeof value !== 'object') return typeof value;
  if (value instanceof Table) return 'table';
  return value instanceof LuaFunction ? 'function' : 'userdata';
}

/** The longest string that V8 hashes by content. Longer strings of equal length all collide. */
const hashedLengthMax = 16_383;

/**
 * A Lua table. The keys 1 to n are kept in an array, and all others in a list in insertion order.
 * Traversal follows that order, so it is the same on every server.
 */
export class Table {
  metatable: Table | undefined = undefined;
  isReadOnly = false;
  /** The capacity that the array part would have in Lua's C implementation. `length` needs it. */
  #capacity: number;
  /** Maps a key to its offset in `#entries`. */
  #offsets: Map<Value, number> | undefined = undefined;
  /** Alternating keys and values. A removed key stays with value nil, so `next` still finds it. */
  #entries: Value[] | undefined = undefined;
  #removedCount = 0;
  #longKeyCount = 0;

  /** `array` holds the values of the keys 1 to n, and may have holes. */
  constructor(readonly array: Value[] = []) {
    allocate(128 + 16 * array.length);
    this.#capacity = array.length;
  }

  static of(fields: Readonly<Record<string, Value>>): Table {
    const table = new Table();
    for (const key in fields) table.set(key, fields[key]);
    return table;
  }

  /** The keys and values outside the array part, alternating. */
  get entries(): readonly Value[] | undefined {
    return this.#entries;
  }

  get(key: Value): Value {
    if (typeof key === 'number' && key >= 1 && key <= this.array.length && (key | 0) === key) {
      return this.array[key - 1];
    }
    const offset = this.#offsetOf(key);
    return offset === undefined ? undefined : this.#entries![offset + 1];
  }

  /** Sets a field without metamethods. The key must be neither nil nor NaN. */
  set(key: Value, value: Value): void {
    const { array } = this;
    if (typeof key === 'number' && key >= 1 && (key | 0) === key) {
      if (key <= array.length) return void (array[key - 1] = value);
      // Append only a new key. Moving an existing key would disturb a traversal in progress.
      if (key === array.length + 1 && value !== undefined && this.get(key) === undefined) {
        return this.#append(value);
      }
    }
    const offset = this.#offsetOf(key);
    if (offset === undefined) return value === undefined ? undefined : this.#insert(key, value);
    const entries = this.#entries!;
    if (entries[offset + 1] === undefined) this.#removedCount--;
    if (value === undefined) this.#removedCount++;
    entries[offset + 1] = value;
  }

  /**
   * The operator `#`. If the array has holes, Lua allows any border (a non-nil index before a nil).
   * This search follows the reference implementation, and usually finds the same border.
   */
  get length(): number {
    const { array } = this;
    let low = array.length;
    if (low < this.#capacity || (low > 0 && array[low - 1] === undefined)) {
      charge(4);
      low = 0;
      for (let high = this.#capacity; high - low > 1;) {
        const middle = (low + high) >>> 1;
        if (middle > array.length || array[middle - 1] === undefined) high = middle;
        else low = middle;
      }
    }
    if (this.#offsets !== undefined) while (this.get(low + 1) !== undefined) low++;
    return low;
  }

  /** Returns the first traversal position at or after `position` that holds a value, or -1. */
  seek(position: number): number {
    const end = this.array.length + (this.#entries?.length ?? 0) / 2;
    let found = position;
    while (found < end && this.valueAt(found) === undefined) found++;
    charge(2 + found - position);
    return found < end ? found : -1;
  }

  /** Returns a key's position in traversal order, or -1 if the key is not in the table. */
  positionOf(key: Value): number {
    const { length } = this.array;
    if (typeof key === 'number' && key >= 1 && key <= length && (key | 0) === key) return key - 1;
    const offset = this.#offsetOf(key);
    return offset === undefined ? -1 : length + offset / 2;
  }

  keyAt(position: number): Value {
    const { length } = this.array;
    return position < length ? position + 1 : this.#entries![2 * (position - length)];
  }

  valueAt(position: number): Value {
    const { array } = this;
    if (position < array.length) return array[position];
    return this.#entries![2 * (position - array.length) + 1];
  }

  #offsetOf(key: Value): number | undefined {
    if (this.#offsets === undefined) return undefined;
    if (typeof key !== 'string') charge(4);
    else if (key.length > hashedLengthMax) charge((key.length >> 5) * (1 + this.#longKeyCount));
    else charge(2 + (key.length >> 3));
    return this.#offsets.get(key);
  }

  #append(value: Value): void {
    const { array } = this;
    for (let next = value; next !== undefined;) {
      allocate(16);
      array.push(next);
      next = this.get(array.length + 1);
      if (next !== undefined) this.set(array.length + 1, undefined);
    }
    if (array.length > this.#capacity) this.#capacity = 1 << (32 - Math.clz32(array.length - 1));
  }

  #insert(key: Value, value: Value): void {
    allocate(this.#offsets === undefined ? 384 : 96);
    charge(16);
    const offsets = (this.#offsets ??= new Map());
    const entries = (this.#entries ??= []);
    if (this.#removedCount > 8 && this.#removedCount > entries.length / 4) this.#compact();
    if (typeof key === 'string' && key.length > hashedLengthMax) this.#longKeyCount++;
    offsets.set(key, entries.length);
    entries.push(key, value);
  }

  #compact(): void {
    const entries = this.#entries!;
    let keptCount = 0;
    for (let offset = 0; offset < entries.length; offset += 2) {
      const key = entries[offset];
      // This lookup is made only to charge the meter for the key.
      this.#offsetOf(key);
      if (entries[offset + 1] === undefined) {
        this.#offsets!.delete(key);
        continue;
      }
      this.#offsets!.set(key, keptCount);
      entries[keptCount++] = key;
      entries[keptCount++] = entries[offset + 1];
    }
    entries.length = keptCount;
    this.#removedCount = 0;
  }
}
