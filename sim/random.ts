/**
 * Stateless pseudo-random numbers. Each draw is a hash of the seed and a key, not the next value of
 * a sequence. A key is, for example, a link plus the number of a message on it, or a server plus
 * the number of a timer. Adding or removing a fault therefore leaves unrelated draws unchanged, so
 * schedules can be shrunk, forked and compared.
 */
import type { Random } from '../actors/basics/random.js';

/** An id for each purpose of a random draw. Hashing it in makes the purposes independent. */
export const purposes = {
  latency: 1,
  loss: 2,
  duplicate: 3,
  delay: 4,
  disk: 5,
  sector: 6,
  client: 7,
  server: 8,
  connection: 9,
  replay: 10,
  corruption: 11,
  harm: 12,
  group: 13,
  socket: 14,
  activity: 15,
  abstractLog: 16,
} as const;

/** A salt that is mixed into the seed of every draw; 0 leaves the seed unchanged. */
let seedSalt = 0;

/**
 * Calls `run`, and meanwhile mixes `salt` into the seed of every draw. The salt is an unsigned
 * 32-bit integer, where 0 keeps the current salt. A salt lets a fork diverge from its original run,
 * although the fork's components keep the original seed.
 */
export function withSeedSalt<T>(salt: number, run: () => T): T {
  const previousSalt = seedSalt;
  if (salt !== 0) seedSalt = salt;
  try {
    return run();
  } finally {
    seedSalt = previousSalt;
  }
}

/** Returns an integer from 0 to 2^32 - 1 that depends only on the arguments and the seed salt. */
export function draw(seed: number, purpose: number, a: number, b: number, c = 0): number {
  let x =
    Math.imul(seed ^ Math.imul(seedSalt, 0x2c1b3c6d) ^ 0x9e3779b9, 0x85ebca6b) ^
    Math.imul(purpose + 0x7f4a7c15, 0xc2b2ae35);
  x = mixBits(x ^ Math.imul(a + 0x165667b1, 0x27d4eb2f));
  x = mixBits(x ^ Math.imul(b + 0x9e3779b1, 0x85ebca77));
  return mixBits(x ^ Math.imul(c + 0x61c88647, 0xc2b2ae3d)) >>> 0;
}

/** Turns a random draw into a decision that is true with a probability of `percent` percent. */
export function isWithinPercent(percent: number, randomBits: number): boolean {
  return randomBits % 10_000 < percent * 100;
}

/** The random source of one server. Each purpose has its own sequence of draws. */
export function serverRandom(seed: number, server: number): Random {
  const counts = new Map<string, number>();
  return {
    integer(below, purpose) {
      const count = (counts.get(purpose) ?? 0) + 1;
      counts.set(purpose, count);
      return draw(seed, purposes.server, server, textHash(purpose), count) % below;
    },
  };
}

const hashCache = new Map<string, number>();

/** Returns a 32-bit hash of `text`, for use as a key of `draw`. */
export function textHash(text: string): number {
  let hash = hashCache.get(text);
  if (hash === undefined) {
    hash = 0;
    for (const character of text) hash = mixBits(Math.imul(hash, 31) + character.charCodeAt(0));
    hashCache.set(text, hash);
  }
  return hash;
}

function mixBits(x: number): number {
  let y = Math.imul(x ^ (x >>> 16), 0x21f0aaad);
  y = Math.imul(y ^ (y >>> 15), 0x735a2d97);
  return y ^ (y >>> 15);
}
