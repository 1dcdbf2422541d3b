/**
 * A Map for short-lived entries. It periodically replaces its storage with a copy, because V8's
 * garbage collector is slow on a long-lived Map with many insertions and deletions (see
 * `sequenceMap.ts`).
 */

const insertsPerCopyMin = 1_024;

export class ShortLivedMap<K, V> {
  #map: Map<K, V>;
  /** Number of insertions left until the underlying Map is replaced with a fresh copy. */
  #insertsUntilCopy = insertsPerCopyMin;

  constructor(entries: ReadonlyMap<K, V> = new Map()) {
    this.#map = new Map(entries);
  }

  /** The entries in insertion order. The view is valid until the next change. */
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
    if (--this.#insertsUntilCopy > 0) return;
    this.#map = new Map(this.#map);
    this.#insertsUntilCopy = Math.max(insertsPerCopyMin, 2 * this.#map.size);
  }

  delete(key: K): boolean {
    return this.#map.delete(key);
  }
}
