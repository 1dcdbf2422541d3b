/**
 * A region of the keyspace: the sorted leaves for a fixed range of hashes. The number of leaves
 * grows with the number of keys, even if a hash tag puts them all in one slot.
 */
import { hashCount } from '../../platform/redis/protocol/keySlot.js';
import type { Leaf } from './leaf.js';

export const regionCount = 1024;
const hashesPerRegion = hashCount / regionCount;

export const regionOf = (hash: number) => Math.floor(hash / hashesPerRegion);
export const regionFirstHash = (regionIndex: number) => regionIndex * hashesPerRegion;

export const emptyRegions = () => Array.from<Region | undefined>({ length: regionCount });

export class Region {
  /**
   * The keyspace generation that may modify this region. Each snapshot starts a new generation and
   * shares the existing regions, so a later generation must copy this region before modifying it.
   */
  readonly generation: number;
  readonly #leaves: Leaf[];
  /** The lowest hash of each leaf, stored contiguously so that a search is cache-friendly. */
  readonly #firstHashes: number[];

  constructor(generation: number, leaves: Leaf[], firstHashes: number[]) {
    this.generation = generation;
    this.#leaves = leaves;
    this.#firstHashes = firstHashes;
  }

  /** The leaves, in hash order. None is empty, except the first leaf of a new region. */
  get leaves(): readonly Leaf[] {
    return this.#leaves;
  }

  /** Returns the index of the leaf that covers `hash`. */
  indexOf(hash: number): number {
    let low = 0;
    let high = this.#firstHashes.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#firstHashes[middle]! <= hash) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** The lowest hash that the leaf at `index` covers; undefined past the last leaf. */
  firstHashOf(index: number): number | undefined {
    return this.#firstHashes[index];
  }

  /** Returns a shallow copy that may be modified in `generation`. */
  copy(generation: number): Region {
    return new Region(generation, this.#leaves.slice(), this.#firstHashes.slice());
  }

  replace(index: number, leaf: Leaf): void {
    this.#leaves[index] = leaf;
  }

  /** Inserts the leaf `upper`, which was split off from the leaf at `index`, right after it. */
  insertAfter(index: number, upper: Leaf): void {
    this.#leaves.splice(index + 1, 0, upper);
    this.#firstHashes.splice(index + 1, 0, upper.firstHash);
  }

  remove(index: number): void {
    this.#leaves.splice(index, 1);
    this.#firstHashes.splice(index, 1);
  }
}
