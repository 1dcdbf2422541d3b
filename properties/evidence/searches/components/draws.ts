/** The random steps and inputs that fuzzers share. */

import { nonZeroBytes } from '../../../../actors/testSupport/walHistory.fixture.js';
import type { ForwardRequest } from '../../../../actors/transport/transport.js';
import { proposal } from '../../../../machines/state/entry.js';
import {
  type LimitOverrides,
  overrideLimits,
} from '../../../../testSupport/actorProbes/limitOverrides.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';

export const ignore = (): void => {};

export const errorWith = (code: string): Error => Object.assign(new Error(code), { code });

/** Draws `count` steps. Each run has its own weights, so that some runs are one-sided. */
export function drawSteps(
  dice: Dice,
  count: number,
  steps: Record<string, () => unknown>,
): (() => unknown)[] {
  const urn = Object.values(steps).flatMap((step) => dice.list(1, dice.pick([1, 8]), () => step));
  return dice.list(count, count, () => dice.pick(urn));
}

/** Takes `count` random steps, and calls `verify` after each. */
export function takeSteps(
  dice: Dice,
  count: number,
  verify: () => void,
  steps: Record<string, () => unknown>,
): void {
  for (const step of drawSteps(dice, count, steps)) {
    step();
    verify();
  }
}

/** Removes and returns a random item. */
export const takeAny = <T>(dice: Dice, items: T[]): T | undefined =>
  items.splice(dice.between(0, Math.max(0, items.length - 1)), 1)[0];

const pattern = nonZeroBytes(251);

export function drawBytes(dice: Dice, lengths: readonly number[]): Uint8Array {
  const bytes = Buffer.alloc(dice.pick(lengths), pattern.subarray(dice.between(0, 200)));
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Cuts bytes into copies of random lengths. */
export function drawChunks(dice: Dice, bytes: Uint8Array): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += chunks.at(-1)!.length)
    chunks.push(bytes.slice(at, at + dice.between(1, dice.pick([3, 60, bytes.length]))));
  return chunks;
}

export function requestOf(fields: Partial<ForwardRequest>): ForwardRequest {
  return { ...proposal('command'), kind: 'command', ...fields };
}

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

export function recordOf<T>(
  names: readonly string[],
  valueOf: (name: string) => T,
): Record<string, T> {
  return Object.fromEntries(names.map((name) => [name, valueOf(name)]));
}
