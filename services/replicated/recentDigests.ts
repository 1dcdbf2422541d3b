/** A ring buffer of state digests by log index. */
import type { Digest } from './instance.js';

/** A ring buffer of state digests by log index, for comparison with the leader's earlier digest. */
export class RecentDigests {
  readonly #indexes: Float64Array;
  readonly #halves: Int32Array;
  #last = 0;

  /** `size` is the number of log indexes to remember. */
  constructor(size = 4_096) {
    this.#indexes = new Float64Array(size);
    this.#halves = new Int32Array(2 * size);
  }

  /** The index of the latest command; 0 before the first. */
  get last(): number {
    return this.#last;
  }

  note(index: number, { low, high }: Digest): void {
    const place = index % this.#indexes.length;
    this.#indexes[place] = index;
    this.#halves[2 * place] = low;
    this.#halves[2 * place + 1] = high;
    this.#last = index;
  }

  /** Returns undefined if the index is too old, precedes a snapshot, or is not a command. */
  get(index: number): Digest | undefined {
    const place = index % this.#indexes.length;
    if (index === 0 || this.#indexes[place] !== index) return undefined;
    return { low: this.#halves[2 * place]!, high: this.#halves[2 * place + 1]! };
  }

  /** Called when a snapshot replaces the state. */
  clear(): void {
    this.#indexes.fill(0);
    this.#last = 0;
  }
}
