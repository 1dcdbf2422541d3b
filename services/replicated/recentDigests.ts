/** A ring buffer of state digests by log index. */
import type { StateDigest } from './instance.js';

/** A ring buffer of state digests by log index, for comparison with the leader's earlier digest. */
export class RecentDigests {
  readonly #indexes: Float64Array;
  readonly #halves: Int32Array;
  #lastIndex = 0;

  /** `size` is the number of log indexes to remember. */
  constructor(size = 4_096) {
    this.#indexes = new Float64Array(size);
    this.#halves = new Int32Array(2 * size);
  }

  /** The index of the latest command; 0 before the first. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  record(index: number, { low, high }: StateDigest): void {
    const slot = index % this.#indexes.length;
    this.#indexes[slot] = index;
    this.#halves[2 * slot] = low;
    this.#halves[2 * slot + 1] = high;
    this.#lastIndex = index;
  }

  /** Returns undefined if the index is too old, precedes a snapshot, or is not a command. */
  get(index: number): StateDigest | undefined {
    const slot = index % this.#indexes.length;
    if (index === 0 || this.#indexes[slot] !== index) return undefined;
    return { low: this.#halves[2 * slot]!, high: this.#halves[2 * slot + 1]! };
  }

  /** Called when a snapshot replaces the state. */
  clear(): void {
    this.#indexes.fill(0);
    this.#lastIndex = 0;
  }
}
