/**
 * A map for mostly ascending integer keys that are mostly removed in order, backed by a ring
 * buffer.
 *
 * A plain Map is slow here because of V8's garbage collector. Under churn a Map is repeatedly
 * rehashed, and each old table points to the next. Once one table is promoted to the old
 * generation, all later ones survive until a full collection. That can cost a quarter of a server's
 * CPU time.
 */
import { PassingMap } from './passingMap.js';

const placesMin = 64;
/** A ring larger than this is released when it becomes empty. */
const placesKeptMax = 4_096;

export class Numbered<T extends object> {
  /** The ring. Its length is a power of two, and a key's low bits select its slot. */
  #places = emptyPlaces<T>(placesMin);
  /** The ring holds keys from `#first` up to, but excluding, `#end`. */
  #first = 0;
  #end = 0;
  /** The number of occupied slots. */
  #count = 0;
  /**
   * Entries with keys below `#first`, moved out so that a long-lived one does not grow the ring.
   */
  #late = new PassingMap<number, T>();

  get size(): number {
    return this.#count + this.#late.size;
  }

  get(number: number): T | undefined {
    if (number < this.#first) return this.#late.get(number);
    return number < this.#end ? this.#places[number & (this.#places.length - 1)] : undefined;
  }

  /** Inserts or replaces the value for a key. */
  set(number: number, what: T): void {
    const isFree = this.#count === 0 && (number >= this.#first || this.#late.size === 0);
    if (isFree) this.#first = this.#end = number;
    if (number < this.#first) return this.#late.set(number, what);
    if (number >= this.#end) this.#reach(number);
    const place = number & (this.#places.length - 1);
    if (this.#places[place] === undefined) this.#count++;
    this.#places[place] = what;
  }

  /** Removes and returns the value for a key, if there is one. */
  take(number: number): T | undefined {
    const what = this.get(number);
    if (what === undefined) return undefined;
    if (number < this.#first) this.#late.delete(number);
    else this.#empty(number);
    return what;
  }

  /** Returns all values in key order. */
  all(): T[] {
    const late = [...this.#late.all].sort(([one], [other]) => one - other);
    const all = late.map(([, what]) => what);
    for (let number = this.#first; number < this.#end; number++) {
      const what = this.get(number);
      if (what !== undefined) all.push(what);
    }
    return all;
  }

  /** Removes and returns all values in key order. */
  takeAll(): T[] {
    const all = this.all();
    this.#places = emptyPlaces(placesMin);
    this.#first = this.#end;
    this.#count = 0;
    this.#late = new PassingMap();
    return all;
  }

  /** Extends the ring to a new highest key, by growing it or moving its oldest entries out. */
  #reach(number: number): void {
    while (this.#count > 0 && number - this.#first >= this.#places.length) {
      if (2 * this.#count >= this.#places.length) this.#grow();
      else {
        const [first, what] = [this.#first, this.get(this.#first)!];
        this.#empty(first);
        this.#late.set(first, what);
      }
    }
    if (this.#count === 0) this.#first = number;
    this.#end = number + 1;
  }

  #empty(number: number): void {
    const places = this.#places;
    const last = places.length - 1;
    places[number & last] = undefined;
    this.#count--;
    if (this.#count > 0) while (places[this.#first & last] === undefined) this.#first++;
    else {
      this.#first = this.#end;
      if (last >= placesKeptMax) this.#places = emptyPlaces(placesMin);
    }
  }

  #grow(): void {
    const length = 2 * this.#places.length;
    const places = emptyPlaces<T>(length);
    for (let number = this.#first; number < this.#end; number++) {
      places[number & (length - 1)] = this.get(number);
    }
    this.#places = places;
  }
}

function emptyPlaces<T>(length: number): (T | undefined)[] {
  return Array.from<T | undefined>({ length });
}
