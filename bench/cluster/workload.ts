/** The keys, values and operations that all benchmarks use. */

export type Kind = 'set' | 'get';

export const keyCount = 10_000;
export const valueBytes = 100;
/** The content does not matter, since neither system compresses values. */
export const value = 'x'.repeat(valueBytes);

/** Uses twelve digits, like the key names of redis-benchmark. */
export function keyName(number: number): string {
  return `key:${number.toString().padStart(12, '0')}`;
}

/** All keys, in numeric order. */
export const allKeys: readonly string[] = Array.from({ length: keyCount }, (_, i) => keyName(i));

/**
 * Pre-encoded requests of equal length, one per key, in a fixed scrambled order. Consecutive
 * requests are returned as one view, without copying. All connections of a load share one block.
 */
export class RequestBlock {
  readonly #bytes: Uint8Array;
  readonly #length: number;
  readonly #count: number;
  #next = 0;

  /** `encode` returns the request for one key. */
  constructor(encode: (key: string) => Uint8Array, keys = allKeys) {
    this.#length = encode(keys[0]!).length;
    this.#count = keys.length;
    this.#bytes = new Uint8Array(this.#length * keys.length);
    for (let place = 0; place < keys.length; place++) {
      this.#bytes.set(encode(keys[(place * stride) % keys.length]!), place * this.#length);
    }
  }

  /** Length of one request. */
  get requestBytes(): number {
    return this.#length;
  }

  /** Returns a view of the next `count` requests, or fewer at the end of the block. */
  take(count: number): Uint8Array {
    const from = this.#next;
    const taken = Math.min(count, this.#count - from);
    this.#next = (from + taken) % this.#count;
    return this.#bytes.subarray(from * this.#length, (from + taken) * this.#length);
  }
}

/** A prime, so it is coprime to every key count used here and each key is visited. */
const stride = 7919;
