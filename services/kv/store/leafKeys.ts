/**
 * The sorted index of a leaf: the hash and the record offset of each key.
 *
 * The pairs are stored in one typed array, so searches and insertions touch few cache lines and the
 * garbage collector has nothing to scan.
 */

/** Minimum capacity, in keys. */
const capacityMin = 16;

const emptyPairs: Uint32Array = new Uint32Array(0);

/** Allocates an array for `size` keys plus 50% spare capacity. */
const allocatePairs = (size: number) =>
  new Uint32Array(2 * Math.max(capacityMin, size + (size >>> 1)));

export class LeafKeys {
  #hashOffsetPairs = emptyPairs;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Memory used, in bytes. */
  get heldBytes(): number {
    return this.#hashOffsetPairs.length * Uint32Array.BYTES_PER_ELEMENT;
  }

  hashAt(index: number): number {
    return this.#hashOffsetPairs[2 * index]!;
  }

  offsetAt(index: number): number {
    return this.#hashOffsetPairs[2 * index + 1]!;
  }

  setOffset(index: number, offset: number): void {
    this.#hashOffsetPairs[2 * index + 1] = offset;
  }

  /** Whether `hash` is greater than the hash of every key. */
  isAfterLast(hash: number): boolean {
    return this.#size === 0 || this.#hashOffsetPairs[2 * this.#size - 2]! < hash;
  }

  /** Ensures capacity for `count` more keys. */
  reserve(count: number): void {
    if (2 * (this.#size + count) > this.#hashOffsetPairs.length) this.#grow(count);
  }

  insert(index: number, hash: number, offset: number): void {
    this.reserve(1);
    const pairs = this.#hashOffsetPairs;
    if (index < this.#size) pairs.copyWithin(2 * index + 2, 2 * index, 2 * this.#size);
    pairs[2 * index] = hash;
    pairs[2 * index + 1] = offset;
    this.#size++;
  }

  /** Removes the keys at indexes `[index, end)`. */
  remove(index: number, end = index + 1): void {
    this.#hashOffsetPairs.copyWithin(2 * index, 2 * end, 2 * this.#size);
    this.#size -= end - index;
  }

  retain(isKept: (offset: number) => boolean): void {
    const pairs = this.#hashOffsetPairs;
    let keptCount = 0;
    for (let index = 0; index < this.#size; index++) {
      const hash = this.hashAt(index);
      const offset = this.offsetAt(index);
      if (!isKept(offset)) continue;
      pairs[2 * keptCount] = hash;
      pairs[2 * keptCount + 1] = offset;
      keptCount++;
    }
    this.#size = keptCount;
  }

  copy(): LeafKeys {
    return this.#slice(0, this.#size);
  }

  /** Moves the keys from `index` on to a new list and returns it. */
  splitAt(index: number): LeafKeys {
    const upperKeys = this.#slice(index, this.#size);
    this.#hashOffsetPairs = this.#slice(0, index).#hashOffsetPairs;
    this.#size = index;
    return upperKeys;
  }

  #slice(from: number, to: number): LeafKeys {
    const size = to - from;
    const slice = new LeafKeys();
    slice.#hashOffsetPairs = allocatePairs(size);
    slice.#hashOffsetPairs.set(this.#hashOffsetPairs.subarray(2 * from, 2 * to));
    slice.#size = size;
    return slice;
  }

  #grow(count: number): void {
    const pairs = allocatePairs(this.#size + count);
    pairs.set(this.#hashOffsetPairs);
    this.#hashOffsetPairs = pairs;
  }
}
