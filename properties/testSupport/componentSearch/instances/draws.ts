/** Helpers that the workloads of this folder share. */

import { type LimitOverrides, overrideLimits } from '../../actorSearch/limitOverrides.js';
import { Dice } from '../../runs/dice.js';

/** Runs `count` random operations, and `verify` after each. */
export function interleave(
  dice: Dice,
  count: number,
  operations: readonly (() => unknown)[],
  verify: () => void,
): void {
  for (let step = 0; step < count; step++) {
    dice.pick(operations)();
    verify();
  }
}

export function withLimits(overrides: LimitOverrides, run: () => void): void {
  const restore = overrideLimits(overrides);
  try {
    run();
  } finally {
    restore();
  }
}

/** Returns what `run` throws, if anything. */
export function thrownBy(run: () => unknown): Error | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    return error as Error;
  }
}

export function sumOf<T>(items: Iterable<T>, amountOf: (item: T) => number): number {
  return [...items].reduce((sum, item) => sum + amountOf(item), 0);
}

/** Returns a limit, or one of its two neighbours. */
export function around(dice: Dice, limit: number): number {
  return limit + dice.between(-1, 1);
}

export function times<T>(length: number, create: (position: number) => T): T[] {
  return Array.from({ length }, (_, position) => create(position));
}
