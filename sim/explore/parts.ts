/**
 * Interns the components of cluster states: values with equal facts get the same id. Millions of
 * states share a few thousand servers and messages, so a state is stored as a few ids.
 */
import type { Fact } from './fact.js';
import { type Fingerprints, signatureOf } from './fingerprint.js';

export class InternTable<T> {
  readonly values: T[] = [];
  /** For each value, a hash of its facts that does not depend on server names. */
  readonly signatures: number[] = [];
  readonly #ids = new Map<string, number>();
  readonly #sums: Int32Array[] = [];
  readonly #fingerprints: Fingerprints;
  readonly #factsOf: (value: T) => readonly Fact[];

  constructor(fingerprints: Fingerprints, factsOf: (value: T) => readonly Fact[]) {
    this.#fingerprints = fingerprints;
    this.#factsOf = factsOf;
  }

  /** Returns the id of this value, or of an earlier one with the same facts. */
  idOf(value: T): number {
    const facts = this.#factsOf(value);
    const key = facts
      .map(({ text, subject, object }) => `${text}|${subject}|${object}`)
      .sort()
      .join('\n');
    const existing = this.#ids.get(key);
    if (existing !== undefined) return existing;
    const id = this.values.push(value) - 1;
    this.#ids.set(key, id);
    this.#sums.push(this.#fingerprints.sumsOf(facts));
    this.signatures.push(signatureOf(facts));
    return id;
  }

  /** Returns the value's contribution to a fingerprint: two halves for each permutation. */
  sumsOf(id: number): Int32Array {
    return this.#sums[id]!;
  }
}
