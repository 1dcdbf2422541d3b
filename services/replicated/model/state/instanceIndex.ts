/**
 * The indexes behind listing and counting: the addresses in sorted order, and the number of
 * instances in each state. They are derived from the instances, and are not part of snapshots.
 */
import { partitionPoint } from '../../../../machines/basics/arrays.js';
import type { InstanceCondition } from '../../../platform/operations/admin/actorAdmin.js';
import { IdleInstance } from './idleInstances.js';
import { conditionOf, type Instance } from './instance.js';
import { type StateText, textIn } from './patchedText.js';
import type { Interval } from './sortKeys.js';

const leafLengthMax = 512;

interface Leaf {
  addresses: string[];
  isSorted: boolean;
}

/**
 * A sorted set of strings, stored as a list of arrays (leaves), like a two-level B-tree. A leaf is
 * sorted when it is first read, so that restoring a snapshot takes few comparisons.
 */
export class SortedAddresses {
  readonly #leaves: Leaf[] = [{ addresses: [], isSorted: false }];
  /** For each leaf but the last, an upper bound of its addresses, below all later ones. */
  readonly #bounds: string[] = [];

  /** Adds an address that is not in the set. */
  add(address: string): void {
    const leafIndex = positionIn(this.#bounds, address);
    const leaf = this.#leaves[leafIndex]!;
    const { addresses, isSorted } = leaf;
    if (isSorted) addresses.splice(positionIn(addresses, address), 0, address);
    else addresses.push(address);
    if (addresses.length <= leafLengthMax) return;
    const sample = addresses.filter((_, position) => position % 64 === 0).sort();
    const median = sample[sample.length >> 1]!;
    const [lower, upper]: [string[], string[]] = [[], []];
    for (const other of addresses) (other <= median ? lower : upper).push(other);
    leaf.addresses = lower;
    this.#leaves.splice(leafIndex + 1, 0, { addresses: upper, isSorted });
    this.#bounds.splice(leafIndex, 0, median);
  }

  /** Removes an address that is in the set. */
  remove(address: string): void {
    const leafIndex = positionIn(this.#bounds, address);
    const leaf = this.#sortedLeaf(leafIndex);
    leaf.splice(positionIn(leaf, address), 1);
    if (leaf.length > 0 || leafIndex === this.#bounds.length) return;
    this.#leaves.splice(leafIndex, 1);
    this.#bounds.splice(leafIndex, 1);
  }

  /** Iterates over the addresses from `first` on. The set must not change meanwhile. */
  *from(first: string): Generator<string> {
    const firstLeaf = positionIn(this.#bounds, first);
    for (let leafIndex = firstLeaf; leafIndex < this.#leaves.length; leafIndex++) {
      const leaf = this.#sortedLeaf(leafIndex);
      yield* leafIndex === firstLeaf ? leaf.slice(positionIn(leaf, first)) : leaf;
    }
  }

  /** Iterates over the addresses in an interval. The set must not change meanwhile. */
  *between([low, high]: Interval, isDescending = false): Generator<string> {
    const [first, last] = [positionIn(this.#bounds, low), positionIn(this.#bounds, high)];
    for (let offset = 0; offset <= last - first; offset++) {
      const leaf = this.#sortedLeaf(isDescending ? last - offset : first + offset);
      const part = leaf.slice(positionIn(leaf, low), positionIn(leaf, high));
      yield* isDescending ? part.toReversed() : part;
    }
  }

  #sortedLeaf(leafIndex: number): string[] {
    const leaf = this.#leaves[leafIndex]!;
    if (!leaf.isSorted) leaf.addresses.sort();
    leaf.isSorted = true;
    return leaf.addresses;
  }
}

function positionIn(leaf: readonly string[], address: string): number {
  return partitionPoint(leaf, (other) => other < address);
}

/** Counts the instances of one machine that share a state, a condition, a version and a layout. */
export interface StateBucket {
  readonly machine: string;
  readonly release: number;
  readonly layout: Instance['layout'];
  readonly condition: InstanceCondition;
  /** The status and state value that these instances share, as text from {@link labelOf}. */
  readonly label: string;
  count: number;
}

export class InstanceIndex {
  readonly addresses = new SortedAddresses();
  /** The addresses of the instances that need attention. */
  readonly byCondition: Partial<Record<InstanceCondition, SortedAddresses>> = {
    failed: new SortedAddresses(),
    retrying: new SortedAddresses(),
    paused: new SortedAddresses(),
  };
  /** The instance counts by machine and state label, with a bucket per version and condition. */
  readonly #buckets = new Map<string, Map<string, StateBucket[]>>();
  #newBucketCount = 0;
  #bucketCountAtCleanup = 0;

  buckets(): Readonly<StateBucket>[] {
    const allBuckets = [...this.#buckets.values()].flatMap((byLabel) =>
      [...byLabel.values()].flat(),
    );
    return allBuckets.filter(({ count }) => count > 0);
  }

  change(before: Instance | undefined, after: Instance | undefined): void {
    const { address } = (before ?? after)!;
    if (before === undefined) this.addresses.add(address);
    else if (after === undefined) this.addresses.remove(address);
    const labelBefore = before && labelOfInstance(before);
    const labelAfter = after && labelOfInstance(after);
    const conditionBefore = before && conditionOf(before);
    const conditionAfter = after && conditionOf(after);
    if (conditionBefore !== conditionAfter) {
      if (conditionBefore !== undefined) this.byCondition[conditionBefore]?.remove(address);
      if (conditionAfter !== undefined) this.byCondition[conditionAfter]?.add(address);
    } else if (
      labelBefore === labelAfter &&
      before?.release === after?.release &&
      before?.layout === after?.layout
    )
      return;
    const machine = address.slice(0, address.indexOf('/'));
    if (before !== undefined) this.#bucketOf(machine, labelBefore!, before).count--;
    if (after !== undefined) this.#bucketOf(machine, labelAfter!, after).count++;
  }

  /** Returns the label of an indexed instance, as a string that keeps no state in memory. */
  sharedLabelOf(instance: Instance): string {
    const machine = instance.address.slice(0, instance.address.indexOf('/'));
    return this.#bucketOf(machine, labelOfInstance(instance), instance).label;
  }

  #bucketOf(machine: string, label: string, instance: Instance): StateBucket {
    const { release: machinesVersion, layout } = instance;
    const condition = conditionOf(instance);
    const labelBuckets = this.#buckets.get(machine)?.get(label);
    for (const bucket of labelBuckets ?? [])
      if (
        bucket.release === machinesVersion &&
        bucket.layout === layout &&
        bucket.condition === condition
      )
        return bucket;
    const byLabel = this.#buckets.get(machine) ?? new Map<string, StateBucket[]>();
    this.#buckets.set(machine, byLabel);
    // Empty buckets are usually needed again soon, so they are removed only now and then.
    if (++this.#newBucketCount > this.#bucketCountAtCleanup + 1_024) this.#removeEmptyBuckets();
    // Copy the label, because a slice would keep the whole state in memory.
    const bucket = {
      machine,
      release: machinesVersion,
      layout,
      condition,
      label: JSON.parse(JSON.stringify(label)) as string,
      count: 0,
    };
    byLabel.set(bucket.label, [...(labelBuckets ?? []), bucket]);
    return bucket;
  }

  #removeEmptyBuckets(): void {
    this.#newBucketCount = 0;
    this.#bucketCountAtCleanup = 0;
    for (const byLabel of this.#buckets.values()) {
      for (const [label, buckets] of byLabel) {
        if (buckets.every(({ count }) => count === 0)) byLabel.delete(label);
      }
      this.#bucketCountAtCleanup += byLabel.size;
    }
  }
}

/** Like {@link labelOf}, but does not build the text of an idle or a patched state. */
export function labelOfInstance(instance: Pick<Instance, 'text'>): string {
  return instance instanceof IdleInstance ? instance.label : labelOf(textIn(instance));
}

/** The latest result of `labelOf`, because a step needs the label of its state several times. */
let latest = { text: '', label: '' };

/** Matches the label of a top-level state, and the comma after it. */
const simpleLabel = /\{"status":"\w+","value":"[^"\\]*",/uy;

/**
 * Returns the start of a state's JSON, up to the end of its fields `status` and `value`. Those are
 * the first two, so the context need not be parsed. Appending `}` makes the label valid JSON.
 */
export function labelOf(text: StateText): string {
  if (typeof text === 'string') {
    if (text !== latest.text) latest = { text, label: labelOfString(text) };
    return latest.label;
  }
  for (let start = text.prefix; ; start = text.slice(0, 4 * start.length)) {
    const label = labelOfString(start);
    if (label.length < start.length - 1 || start.length === text.length) return label;
  }
}

/** Returns all but the last character if the label does not end earlier. */
function labelOfString(text: string): string {
  simpleLabel.lastIndex = 0;
  if (simpleLabel.test(text)) return text.slice(0, simpleLabel.lastIndex - 1);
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
