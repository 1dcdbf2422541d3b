/**
 * The indexes behind listing and counting: the addresses in sorted order, and the number of
 * instances in each state. They are derived from the instances, and are not part of snapshots.
 */
import type { Instance } from '../state/instance.js';

const leafLengthMax = 512;

/** A sorted set of strings, stored as a list of sorted leaves. */
export class SortedAddresses {
  readonly #leaves: string[][] = [];

  /** Adds an address that is not in the set. */
  add(address: string): void {
    const leafIndex = Math.min(this.#leafIndexOf(address), this.#leaves.length - 1);
    const leaf = this.#leaves[leafIndex];
    if (leaf === undefined) return void this.#leaves.push([address]);
    leaf.splice(positionIn(leaf, address), 0, address);
    if (leaf.length <= leafLengthMax) return;
    this.#leaves.splice(leafIndex + 1, 0, leaf.splice(leafLengthMax / 2));
  }

  /** Removes an address that is in the set. */
  remove(address: string): void {
    const leafIndex = this.#leafIndexOf(address);
    const leaf = this.#leaves[leafIndex]!;
    leaf.splice(positionIn(leaf, address), 1);
    if (leaf.length === 0) this.#leaves.splice(leafIndex, 1);
  }

  /** Iterates over the addresses from `first` on. The set must not change meanwhile. */
  *from(first: string): Generator<string> {
    const firstLeaf = this.#leafIndexOf(first);
    for (let leafIndex = firstLeaf; leafIndex < this.#leaves.length; leafIndex++) {
      const leaf = this.#leaves[leafIndex]!;
      yield* leafIndex === firstLeaf ? leaf.slice(positionIn(leaf, first)) : leaf;
    }
  }

  /** Returns the index of the first leaf whose last address is not below `address`. */
  #leafIndexOf(address: string): number {
    let [low, high] = [0, this.#leaves.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const leaf = this.#leaves[middle]!;
      if (leaf[leaf.length - 1]! < address) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function positionIn(leaf: readonly string[], address: string): number {
  let [low, high] = [0, leaf.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (leaf[middle]! < address) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The instances of one machine that have the same status, state value and machine version. */
export interface StateBucket {
  readonly machine: string;
  readonly release: number;
  /** See {@link labelOf}. */
  readonly label: string;
  count: number;
}

export class InstanceIndex {
  readonly addresses = new SortedAddresses();
  readonly #buckets = new Map<string, StateBucket>();

  buckets(): Iterable<Readonly<StateBucket>> {
    return this.#buckets.values();
  }

  change(before: Instance | undefined, after: Instance | undefined): void {
    if (before === undefined) this.addresses.add(after!.address);
    else if (after === undefined) this.addresses.remove(before.address);
    const [labelBefore, labelAfter] = [
      before && labelOf(before.text),
      after && labelOf(after.text),
    ];
    if (labelBefore === labelAfter && before?.release === after?.release) return;
    if (before !== undefined) this.#count(before, labelBefore!, -1);
    if (after !== undefined) this.#count(after, labelAfter!, 1);
  }

  #count({ address, release }: Instance, label: string, difference: number): void {
    const machine = address.slice(0, address.indexOf('/'));
    const key = `${release} ${machine}/${label}`;
    const bucket = this.#buckets.get(key);
    if (bucket === undefined) this.#buckets.set(key, { machine, release, label, count: 1 });
    else bucket.count += difference;
    if (bucket?.count === 0) this.#buckets.delete(key);
  }
}

/**
 * Returns the start of a state's JSON, up to the end of its fields `status` and `value`. Those are
 * the first two, so the context need not be parsed. Appending `}` makes the label valid JSON.
 */
export function labelOf(text: string): string {
  let depth = 0;
  let commas = 0;
  let isInString = false;
  for (let position = 1; position < text.length - 1; position++) {
    const character = text[position];
    if (isInString) {
      if (character === '\\') position++;
      else isInString = character !== '"';
    } else if (character === '"') isInString = true;
    else if (character === '{' || character === '[') depth++;
    else if (character === '}' || character === ']') depth--;
    else if (character === ',' && depth === 0 && ++commas === 2) return text.slice(0, position);
  }
  return text.slice(0, -1);
}
