/** Detects ungrouped input to a streaming reducer: a key's lines must be adjacent. */
import { detachString } from './pairBuffer.js';

/** Seen keys are kept in two sets, old and new. This is each set's default limit, in characters. */
const lengthMaxDefault = 8 * 1024 * 1024;
/** The estimated overhead per key, in characters. */
const keyOverhead = 48;

export class SeenKeys {
  readonly #lengthMax: number;
  #latestKeys = new Set<string>();
  #earlierKeys = new Set<string>();
  #latestKeysLength = 0;

  constructor({ lengthMax = lengthMaxDefault }: { readonly lengthMax?: number } = {}) {
    this.#lengthMax = lengthMax;
  }

  /**
   * Records the start of a new key's lines. Throws if the key has occurred before. Only the last
   * few hundred thousand keys are remembered. That is enough to detect a locale-aware sort, which
   * can separate equal keys, but only by a short distance.
   */
  add(key: string): void {
    if (this.#latestKeys.has(key) || this.#earlierKeys.has(key)) throw repeatedKeyError(key);
    if (this.#latestKeysLength > this.#lengthMax) {
      this.#earlierKeys = this.#latestKeys;
      this.#latestKeys = new Set();
      this.#latestKeysLength = 0;
    }
    this.#latestKeys.add(detachString(key));
    this.#latestKeysLength += key.length + keyOverhead;
  }
}

function repeatedKeyError(key: string): Error {
  const remedy = 'its lines must be adjacent: sort with LC_ALL=C';
  return new Error(`the key ${key.slice(0, 80)} reappears after other keys; ${remedy}`);
}
