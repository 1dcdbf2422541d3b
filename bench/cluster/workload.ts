/** The keys, values and operations that all benchmarks use. */

export type OperationKind = 'set' | 'get';

export const benchKeyCount = 10_000;
export const valueBytes = 100;
/** The value that is written. Its content is irrelevant: neither system compresses values. */
export const benchValue = 'x'.repeat(valueBytes);

/** Returns the key for `index`, with twelve digits like the keys of redis-benchmark. */
export function keyName(index: number): string {
  return `key:${index.toString().padStart(12, '0')}`;
}

export const benchKeys: readonly string[] = Array.from({ length: benchKeyCount }, (_, i) =>
  keyName(i),
);

/**
 * Pre-encoded requests of equal length, one per key, in a fixed scrambled order. Consecutive
 * requests are returned as one view, without copying. All connections share one `RequestBlock`.
 */
export class RequestBlock {
  readonly #bytes: Uint8Array;
  readonly requestBytes: number;
  readonly #requestCount: number;
  #nextPosition = 0;

  /** `encode` returns the request for one key. */
  constructor(encode: (key: string) => Uint8Array, keys = benchKeys) {
    this.requestBytes = encode(keys[0]!).length;
    this.#requestCount = keys.length;
    this.#bytes = new Uint8Array(this.requestBytes * keys.length);
    for (let position = 0; position < keys.length; position++) {
      const key = keys[(position * keyStride) % keys.length]!;
      this.#bytes.set(encode(key), position * this.requestBytes);
    }
  }

  /** Returns a view of the next `count` requests, or fewer at the end of the block. */
  take(count: number): Uint8Array {
    const from = this.#nextPosition;
    const takenCount = Math.min(count, this.#requestCount - from);
    this.#nextPosition = (from + takenCount) % this.#requestCount;
    return this.#bytes.subarray(from * this.requestBytes, (from + takenCount) * this.requestBytes);
  }
}

/** The step from one key index to the next. As a large prime, it makes the walk visit every key. */
const keyStride = 7919;
