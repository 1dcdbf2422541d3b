/** The seeded generator that replaces `Math.random` and `crypto` in a step. It is predictable. */

export interface SeedSource {
  /** The timestamp of the log entry that is being applied, in ms since the Unix epoch. */
  readonly at: number;
  readonly seed: number;
  /** Distinguishes steps that have the same time and seed. */
  readonly salt: string;
}

/**
 * The sfc32 random number generator. It is seeded with the time and the salt as well as the 32-bit
 * seed. With the seed alone, two steps would generate the same UUID after about 65,000 steps.
 */
export class SeededBits {
  readonly #source: SeedSource;
  /** The generator's state. It is created lazily, because most steps use no random numbers. */
  #state: Uint32Array | undefined;

  constructor(source: SeedSource) {
    this.#source = source;
  }

  /** Returns an integer in [0, 2^32). */
  next(): number {
    return advance((this.#state ??= initialState(this.#source)));
  }
}

function initialState({ at, seed, salt }: SeedSource): Uint32Array {
  let hash = Math.floor(at / 2 ** 32);
  for (let index = 0; index < salt.length; index++) {
    hash = Math.imul(hash ^ salt.charCodeAt(index), 0x5bd1e995);
    hash ^= hash >>> 15;
  }
  const state = Uint32Array.of(seed, at, hash, 1);
  for (let round = 0; round < 15; round++) advance(state);
  return state;
}

function advance(state: Uint32Array): number {
  const [a, b, c, counter] = [state[0]!, state[1]!, state[2]!, state[3]!];
  const result = (a + b + counter) >>> 0;
  state[0] = b ^ (b >>> 9);
  state[1] = c + (c << 3);
  state[2] = ((c << 21) | (c >>> 11)) + result;
  state[3] = counter + 1;
  return result;
}
