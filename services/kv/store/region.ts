/**
 * A region of the keyspace: the sorted leaves for a fixed range of hashes. The number of leaves
 * grows with the number of keys, even if a hash tag puts them all in one slot.
 */
import { placeCount } from './keyPlace.js';
import type { Leaf } from './leaf.js';

export const regionCount = 1024;
const regionSize = placeCount / regionCount;

/** Converts a hash to its region's index, and a region's index to its first hash. */
export const regionOf = (place: number) => Math.floor(place / regionSize);
export const regionBegin = (number: number) => number * regionSize;

export const noRegions = () => Array.from<Region | undefined>({ length: regionCount });

export class Region {
  /** The only generation in which this region may be modified. Frozen views share it afterwards. */
  readonly generation: number;
  readonly #leaves: Leaf[];
  /** The lowest hash of each leaf, stored contiguously so that a search is cache-friendly. */
  readonly #begins: number[];

  constructor(generation: number, leaves: Leaf[], begins: number[]) {
    this.generation = generation;
    this.#leaves = leaves;
    this.#begins = begins;
  }

  /** No leaf is empty, except the first leaf of a new region. */
  get leaves(): readonly Leaf[] {
    return this.#leaves;
  }

  /** Returns the index of the leaf that covers `hash`. */
  indexOf(place: number): number {
    let low = 0;
    let high = this.#begins.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#begins[middle]! <= place) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** The lowest hash that the leaf at `index` covers; undefined past the last leaf. */
  beginOf(index: number): number | undefined {
    return this.#begins[index];
  }

  /** Returns a shallow copy that may be modified in `generation`. */
  copy(generation: number): Region {
    return new Region(generation, this.#leaves.slice(), this.#begins.slice());
  }

  replace(index: number, leaf: Leaf): void {
    this.#leaves[index] = leaf;
  }

  /** Inserts the upper half that was split from the leaf at `index`. */
  addUpper(index: number, upper: Leaf): void {
    this.#leaves.splice(index + 1, 0, upper);
    this.#begins.splice(index + 1, 0, upper.begin);
  }

  remove(index: number): void {
    this.#leaves.splice(index, 1);
    this.#begins.splice(index, 1);
  }
}
