/**
 * The sorted index of a leaf: the hash and the record offset of each key.
 *
 * The pairs are stored in one typed array, so searches and insertions touch few cache lines and the
 * garbage collector has nothing to scan.
 */

/** Minimum capacity, in keys. */
const roomMin = 16;

const none: Uint32Array = new Uint32Array(0);

/** Allocates an array for `size` keys plus 50% spare capacity. */
const pairsFor = (size: number) => new Uint32Array(2 * Math.max(roomMin, size + (size >>> 1)));

export class LeafKeys {
  #pairs = none;
  #size = 0;

  /** Number of keys. */
  get size(): number {
    return this.#size;
  }

  /** Memory used, in bytes. */
  get heldBytes(): number {
    return this.#pairs.length * Uint32Array.BYTES_PER_ELEMENT;
  }

  placeAt(index: number): number {
    return this.#pairs[2 * index]!;
  }

  offsetAt(index: number): number {
    return this.#pairs[2 * index + 1]!;
  }

  setOffset(index: number, offset: number): void {
    this.#pairs[2 * index + 1] = offset;
  }

  /** Whether `hash` is greater than the hash of every key. */
  isBehindAll(place: number): boolean {
    return this.#size === 0 || this.#pairs[2 * this.#size - 2]! < place;
  }

  /** Ensures capacity for `count` more keys. */
  makeRoom(count: number): void {
    if (2 * (this.#size + count) > this.#pairs.length) this.#grow(count);
  }

  /** Inserts a key at `index`. */
  insert(index: number, place: number, offset: number): void {
    this.makeRoom(1);
    const pairs = this.#pairs;
    if (index < this.#size) pairs.copyWithin(2 * index + 2, 2 * index, 2 * this.#size);
    pairs[2 * index] = place;
    pairs[2 * index + 1] = offset;
    this.#size++;
  }

  /** Removes the keys at indexes `[index, end)`. */
  remove(index: number, end = index + 1): void {
    this.#pairs.copyWithin(2 * index, 2 * end, 2 * this.#size);
    this.#size -= end - index;
  }

  /** Keeps only the keys whose offset satisfies `isKept`. */
  keep(isKept: (offset: number) => boolean): void {
    const pairs = this.#pairs;
    let kept = 0;
    for (let index = 0; index < this.#size; index++) {
      const place = this.placeAt(index);
      const offset = this.offsetAt(index);
      if (!isKept(offset)) continue;
      pairs[2 * kept] = place;
      pairs[2 * kept + 1] = offset;
      kept++;
    }
    this.#size = kept;
  }

  /** Returns an independent copy. */
  copy(): LeafKeys {
    return this.#part(0, this.#size);
  }

  /** Moves the keys from `index` on to a new list and returns it. */
  splitAt(index: number): LeafKeys {
    const upper = this.#part(index, this.#size);
    this.#pairs = this.#part(0, index).#pairs;
    this.#size = index;
    return upper;
  }

  #part(from: number, to: number): LeafKeys {
    const size = to - from;
    const part = new LeafKeys();
    part.#pairs = pairsFor(size);
    part.#pairs.set(this.#pairs.subarray(2 * from, 2 * to));
    part.#size = size;
    return part;
  }

  #grow(count: number): void {
    const pairs = pairsFor(this.#size + count);
    pairs.set(this.#pairs);
    this.#pairs = pairs;
  }
}
