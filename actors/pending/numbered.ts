/**
 * What waits, by numbers that mostly ascend: whoever came first mostly leaves first.
 *
 * A Map would do, but for V8's collector. A Map that things pass through moves on from table to
 * table, and each table points to the next. Once one of them counts as old, all that passes after
 * it is kept, and copied, until the next full collection: that took a quarter of a server's time.
 */
import { PassingMap } from './passingMap.js';

const placesMin = 64;
/** More places than this are given up when nothing is left in them. */
const placesKeptMax = 4_096;

export class Numbered<T extends object> {
  /** A power of two of them, for as many numbers from `#first` on: each at its lowest bits. */
  #places = emptyPlaces<T>(placesMin);
  /** The lowest number in a place, and behind the highest. */
  #first = 0;
  #end = 0;
  /** How many places are taken. */
  #count = 0;
  /** Those before `#first`: who waits for hours must not hold a place for all that come later. */
  #late = new PassingMap<number, T>();

  get size(): number {
    return this.#count + this.#late.size;
  }

  get(number: number): T | undefined {
    if (number < this.#first) return this.#late.get(number);
    return number < this.#end ? this.#places[number & (this.#places.length - 1)] : undefined;
  }

  /** Puts it in the place of what has this number, if anything has. */
  set(number: number, what: T): void {
    const isFree = this.#count === 0 && (number >= this.#first || this.#late.size === 0);
    if (isFree) this.#first = this.#end = number;
    if (number < this.#first) return this.#late.set(number, what);
    if (number >= this.#end) this.#reach(number);
    const place = number & (this.#places.length - 1);
    if (this.#places[place] === undefined) this.#count++;
    this.#places[place] = what;
  }

  /** Takes out what has this number, if anything has. */
  take(number: number): T | undefined {
    const what = this.get(number);
    if (what === undefined) return undefined;
    if (number < this.#first) this.#late.delete(number);
    else this.#empty(number);
    return what;
  }

  /** All, in the order of their numbers. */
  all(): T[] {
    const late = [...this.#late.all].sort(([one], [other]) => one - other);
    const all = late.map(([, what]) => what);
    for (let number = this.#first; number < this.#end; number++) {
      const what = this.get(number);
      if (what !== undefined) all.push(what);
    }
    return all;
  }

  /** Takes out all, in the order of their numbers. */
  takeAll(): T[] {
    const all = this.all();
    this.#places = emptyPlaces(placesMin);
    this.#first = this.#end;
    this.#count = 0;
    this.#late = new PassingMap();
    return all;
  }

  /** Has a place for a number behind all others: one more, or that of whoever waits longest. */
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
