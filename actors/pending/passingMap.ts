/**
 * A Map for what only passes through. The tables of one Map keep each other in memory, as
 * `numbered.ts` tells; so now and then what is left moves on to another Map.
 */

const passedMin = 1_024;

export class PassingMap<K, V> {
  #map: Map<K, V>;
  /** So many more come before it moves on. */
  #left = passedMin;

  constructor(all: ReadonlyMap<K, V> = new Map()) {
    this.#map = new Map(all);
  }

  /** All, in the order in which they came: a view until the next change. */
  get all(): ReadonlyMap<K, V> {
    return this.#map;
  }

  get size(): number {
    return this.#map.size;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  set(key: K, value: V): void {
    this.#map.set(key, value);
    if (--this.#left > 0) return;
    this.#map = new Map(this.#map);
    this.#left = Math.max(passedMin, 2 * this.#map.size);
  }

  delete(key: K): boolean {
    return this.#map.delete(key);
  }
}
