/**
 * 64-bit fingerprints of cluster states, equal for states that differ only by a permutation of the
 * servers.
 *
 * A state's hash is the sum of the hashes of its facts. There is one sum for each permutation, and
 * the fingerprint is the smallest. To try fewer permutations, servers are sorted by a signature
 * that does not depend on their names, and only servers with equal signatures are permuted.
 *
 * Each server and message caches its own sums, so a fingerprint takes only additions. The two
 * 32-bit halves are computed independently.
 */

import { fnvOfText } from '../../actors/wire/fnv.js';
import type { ServerId } from '../../machines/state/entry.js';
import { exploredServersMax } from './bounds.js';
import type { Fact } from './stateFacts.js';

export class Fingerprints {
  /** The length of an array of hash sums, which has two 32-bit halves for each permutation. */
  readonly width: number;
  /** For each permutation, maps each server id to its position, from 1. Undefined maps to 0. */
  readonly #permutations: readonly ReadonlyMap<ServerId | undefined, number>[];
  readonly #ids: readonly ServerId[];
  /** Caches the results of `permutationsFor`, keyed by the relative order of the signatures. */
  readonly #permutationCache = new Map<number, readonly number[]>();

  constructor(ids: readonly ServerId[], symmetry: boolean) {
    if (ids.length > exploredServersMax) {
      throw new RangeError(`${ids.length} servers: at most ${exploredServersMax} can be explored`);
    }
    this.#ids = ids;
    const orders = symmetry ? permutationsOf(ids) : [ids];
    this.#permutations = orders.map((order) => {
      const positionById = order.map((id, i): [ServerId | undefined, number] => [id, i + 1]);
      return new Map([...positionById, [undefined, 0]]);
    });
    this.width = 2 * this.#permutations.length;
  }

  /** Sums the hashes of `facts` under each permutation. Each sum is stored as two 32-bit halves. */
  sumsOf(facts: readonly Fact[]): Int32Array {
    const sums = new Int32Array(this.width);
    for (const { text, subject, object } of facts) {
      const high = textHash(text, 0x9e3779b9);
      const low = textHash(text, 0x85ebca6b);
      for (const [i, positionById] of this.#permutations.entries()) {
        const serverPair = 8 * positionById.get(subject)! + positionById.get(object)! + 1;
        sums[2 * i]! += mixBits(high ^ Math.imul(serverPair, 0x27d4eb2f));
        sums[2 * i + 1]! += mixBits(low ^ Math.imul(serverPair, 0x165667b1));
      }
    }
    return sums;
  }

  /**
   * Returns the indexes of the permutations that sort the servers by signature (see {@link
   * signatureOf}). `signatures` is in the order of the server ids.
   */
  permutationsFor(signatures: readonly number[]): readonly number[] {
    let rankKey = 0;
    const ranks = signatures.map((signature) => {
      let rank = 0;
      for (const other of signatures) if (other < signature) rank++;
      rankKey = 8 * rankKey + rank;
      return rank;
    });
    let permutations = this.#permutationCache.get(rankKey);
    if (permutations === undefined) {
      const allPermutations = [...this.#permutations.keys()];
      permutations =
        allPermutations.length === 1
          ? allPermutations
          : allPermutations.filter((permutation) => this.#sortsRanks(ranks, permutation));
      this.#permutationCache.set(rankKey, permutations);
    }
    return permutations;
  }

  #sortsRanks(ranks: readonly number[], permutation: number): boolean {
    const positionById = this.#permutations[permutation]!;
    const ranked = ranks.map((rank, i) => ({ rank, number: positionById.get(this.#ids[i])! }));
    ranked.sort((a, b) => a.number - b.number);
    return ranked.every(({ rank }, i) => i === 0 || ranked[i - 1]!.rank <= rank);
  }
}

/** Returns a server's signature: a hash of its state that does not depend on server ids. */
export function signatureOf(facts: readonly Fact[]): number {
  let sum = 0;
  for (const { text, subject, object } of facts) {
    const objectKind = object === undefined ? 1 : object === subject ? 2 : 3;
    sum = (sum + mixBits(textHash(text, objectKind))) | 0;
  }
  return sum;
}

export function permutationsOf<T>(ids: readonly T[]): T[][] {
  if (ids.length <= 1) return [[...ids]];
  return ids.flatMap((first, i) =>
    permutationsOf(ids.filter((_, other) => other !== i)).map((rest) => [first, ...rest]),
  );
}

function textHash(text: string, seed: number): number {
  return mixBits(fnvOfText(text, seed));
}

/** The MurmurHash3 finalizer. */
function mixBits(hash: number): number {
  let x = hash;
  x = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return x ^ (x >>> 16);
}
