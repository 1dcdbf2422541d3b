/** The random choices of one schedule. `minimize` shrinks schedules, so the choices need not. */
import * as fc from 'fast-check';
import { sample } from '../../properties/search/fastCheckRuns.js';
import { serverRandom } from '../../sim/random.js';

export class Dice {
  readonly #random: ReturnType<typeof serverRandom>;

  constructor(seed: number) {
    this.#random = serverRandom(seed, 0);
  }

  /** Returns a whole number from `min` to `max`, both included. */
  between(min: number, max: number): number {
    return min + this.#random.integer(max - min + 1, 'schedule');
  }

  oneIn(count: number): boolean {
    return this.between(1, count) === 1;
  }

  pick<const T>(items: readonly T[]): T {
    return items[this.between(0, items.length - 1)]!;
  }

  /** Returns a list of `min` to `max` items. */
  list<T>(min: number, max: number, create: (position: number) => T): T[] {
    return Array.from({ length: this.between(min, max) }, (_, position) => create(position));
  }

  /** Returns `min` to `max` of the items, without replacement, in random order. */
  subset<const T>(min: number, max: number, items: readonly T[]): T[] {
    const rest = [...items];
    return this.list(min, max, () => rest.splice(this.between(0, rest.length - 1), 1)[0]!);
  }

  sample<T>(arbitrary: fc.Arbitrary<T>): T {
    return sample(fc.noBias(arbitrary), { seed: this.between(0, 2 ** 30), numRuns: 1 })[0]!;
  }
}
